---
name: Revoke expired access

"on":
  schedule:
    - cron: "*/15 * * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  expire:
    runs-on: self-hosted
    strategy:
      fail-fast: false
      matrix:
        cluster: [staging, production]
    environment: ${{ matrix.cluster }}-expire
    env:
      CLUSTER: ${{ matrix.cluster }}
      ANSIBLE_CONFIG: ansible.cfg
      PGSSLMODE: verify-full
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.13"
      - run: pip install -r requirements.txt && ansible-galaxy collection install -r requirements.yml
      - run: ansible-playbook expire.yml --limit "$CLUSTER"
        env:
          PGPASSWORD: ${{ secrets.ADMIN_PASSWORD }}
