---
# Read by ansible-test. Controller code follows ansible-core; only the modules support older Pythons.
modules:
  python_requires: ">=3.9"
