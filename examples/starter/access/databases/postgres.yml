---
# A grant here can expose the whole cluster, so this database is covered too. If you have none, delete this file.
grants: []
