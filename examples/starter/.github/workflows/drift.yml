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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
      - run: python3 -m venv "$RUNNER_TEMP/venv" && echo "$RUNNER_TEMP/venv/bin" >> "$GITHUB_PATH"
      - run: pip install -r requirements.txt && ansible-galaxy collection install -r requirements.yml
      - run: ansible-playbook drift.yml --limit "$CLUSTER"
        env:
          PGPASSWORD: ${{ secrets.READER_PASSWORD }}
