---
name: Apply

"on":
  push:
    branches: [main]
  workflow_dispatch:
    inputs:
      override:
        description: The digest of a plan to apply despite its guards

concurrency: apply

permissions:
  contents: read

jobs:
  plan:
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
      - run: ansible-playbook plan.yml --limit "$CLUSTER"
        env:
          PGPASSWORD: ${{ secrets.READER_PASSWORD }}
      - run: cat comment.md >> "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v4
        with:
          name: plan-${{ matrix.cluster }}
          path: access.plan

  # The required reviewers of the environment approve the plan in the summary above.
  apply:
    needs: plan
    runs-on: self-hosted
    strategy:
      fail-fast: false
      matrix:
        cluster: [staging, production]
    environment: ${{ matrix.cluster }}-apply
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
      - uses: actions/download-artifact@v4
        with:
          name: plan-${{ matrix.cluster }}
      - run: ansible-playbook site.yml --limit "$CLUSTER" -e "pg_access_approve=${OVERRIDE//[^a-z0-9:,]/}"
        env:
          PGPASSWORD: ${{ secrets.ADMIN_PASSWORD }}
          FINGERPRINT_KEY: ${{ secrets.FINGERPRINT_KEY }}
          # site.yml uses only those that start with ROLE_PASSWORD_.
          SECRETS_JSON: ${{ toJSON(secrets) }}
          OVERRIDE: ${{ inputs.override }}
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: undo-scripts-${{ matrix.cluster }}
          path: output
