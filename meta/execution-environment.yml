---
# Dependencies that ansible-builder installs with this collection. Paths are relative to the collection's root.
version: 1
dependencies:
  python: requirements.txt
  system: bindep.txt
