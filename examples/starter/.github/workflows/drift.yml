---
name: Check for drift

"on":
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  drift:
    runs-on: self-hosted
    strategy:
      fail-fast: false
      matrix:
        cluster: [staging, production]
    environment: ${{ matrix.cluster }}-plan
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
      - run: ansible-playbook drift.yml --limit "$CLUSTER"
        env:
          PGPASSWORD: ${{ secrets.READER_PASSWORD }}
