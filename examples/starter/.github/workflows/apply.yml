---
name: Apply

"on":
  push:
    branches: [main]
  workflow_dispatch:
    inputs:
      approve:
        description: The digest of a plan to apply despite its guards

# Do not add a concurrency group: a run that waits for its approval would hold up all later ones.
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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97  # v7.0.0
        with:
          python-version: "3.13"
      - run: pip install -r requirements.txt && ansible-galaxy collection install -r requirements.yml
      - run: ansible-playbook plan.yml --limit "$CLUSTER"
        env:
          PGPASSWORD: ${{ secrets.READER_PASSWORD }}
      - run: cat comment.md >> "$GITHUB_STEP_SUMMARY"
        if: ${{ !cancelled() }}
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f  # v7.0.0
        if: ${{ !cancelled() }}
        with:
          name: plan-${{ matrix.cluster }}
          path: access.plan

  # The required reviewers of the environment approve the plan in the summary above.
  apply:
    needs: plan
    # One cluster's failure must not block the other. A cluster that has no plan fails at the download.
    if: ${{ !cancelled() }}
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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97  # v7.0.0
        with:
          python-version: "3.13"
      - run: pip install -r requirements.txt && ansible-galaxy collection install -r requirements.yml
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131  # v7.0.0
        with:
          name: plan-${{ matrix.cluster }}
      - name: Fail if a later commit has replaced this one
        run: test "$(git ls-remote origin refs/heads/main | cut -f1)" = "$(git rev-parse HEAD)"
      - run: ansible-playbook site.yml --limit "$CLUSTER" -e "pg_access_approve=${APPROVE//[^a-z0-9:,]/}"
        env:
          PGPASSWORD: ${{ secrets.ADMIN_PASSWORD }}
          FINGERPRINT_KEY: ${{ secrets.FINGERPRINT_KEY }}
          # site.yml uses only those that start with ROLE_PASSWORD_.
          SECRETS_JSON: ${{ toJSON(secrets) }}
          APPROVE: ${{ inputs.approve }}
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f  # v7.0.0
        if: always()
        with:
          name: undo-scripts-${{ matrix.cluster }}
          path: output
