---
bugfixes:
  - >-
    Revoking expired privileges in many databases no longer fills the server's lock table. The transactions of a task together hold at most half
    of it, and a larger expiry is divided.
  - >-
    A task for several databases no longer takes a server's last connections. It works on as many databases as fit in a quarter of the free
    connections, and on at least one.
  - >-
    Every database gets a brief first attempt to revoke its expired privileges before a locked one is retried, and a login or a wait in PgBouncer
    that has timed out is not repeated.
  - The hint for a database that cannot be created through a pooler or a proxy, such as Neon's, first suggests running ``CREATE DATABASE`` by hand.
