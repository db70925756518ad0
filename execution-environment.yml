# Run `ansible-galaxy collection build --force`, then `ansible-builder build --context .build/context`.
# Replace the base image with your own, which must provide Python 3.11 or later.
version: 3
images:
  base_image:
    name: registry.example.com/ee-minimal:latest
dependencies:
  ansible_core: {package_pip: ansible-core>=2.16}
  ansible_runner: {package_pip: ansible-runner}
  galaxy:
    collections:
      - {name: archives/pg_access-reconcile-4.0.0.tar.gz, type: file}
additional_build_files:
  - {src: pg_access-reconcile-4.0.0.tar.gz, dest: archives}
