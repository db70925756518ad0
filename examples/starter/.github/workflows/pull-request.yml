---
name: Plan a pull request

# This runs the playbooks of the main branch. Only the manifests, which cannot run code, come from the pull request.
"on":
  pull_request_target:
    branches: [main]
    paths: ["access/**"]

env:
  NUMBER: ${{ github.event.number }}

permissions:
  contents: read

jobs:
  plan:
    if: github.event.pull_request.head.repo.full_name == github.repository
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
        with:
          fetch-depth: 0
      - uses: actions/setup-python@v5
        with:
          python-version: "3.13"
      - run: pip install -r requirements.txt && ansible-galaxy collection install -r requirements.yml
      - run: git fetch origin "pull/$NUMBER/head"
      # Plan the result of the merge, because the branch may be behind main.
      - run: git checkout --no-overlay "$(git merge-tree --write-tree HEAD FETCH_HEAD)" -- access/
      - run: ansible-playbook plan.yml --limit "$CLUSTER"
        env:
          PGPASSWORD: ${{ secrets.READER_PASSWORD }}
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: comment-${{ matrix.cluster }}
          path: comment.md

  comment:
    needs: plan
    if: always() && needs.plan.result != 'skipped'
    runs-on: ubuntu-latest
    permissions:
      pull-requests: write
    steps:
      - uses: actions/download-artifact@v4
      - run: find . -name comment.md -print0 | xargs -0 -n 1 gh pr comment "$NUMBER" --body-file
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
