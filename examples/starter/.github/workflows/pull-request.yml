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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
        with:
          fetch-depth: 0
      - run: python3 -m venv "$RUNNER_TEMP/venv" && echo "$RUNNER_TEMP/venv/bin" >> "$GITHUB_PATH"
      - run: pip install -r requirements.txt && ansible-galaxy collection install -r requirements.yml
      - run: git fetch origin "pull/$NUMBER/head"
      - name: Take the manifests from the result of the merge, because the branch may be behind main
        # Git's output is discarded, because the runner could take a file's name for a command.
        run: |
          merged=$(mktemp -d "$RUNNER_TEMP/merge.XXXXXX")
          git worktree add --detach "$merged" >/dev/null
          git -C "$merged" -c user.name=CI -c user.email=ci@example.com merge --no-edit "$(git rev-parse FETCH_HEAD)" >/dev/null 2>&1 ||
            { echo "The pull request cannot be merged. Resolve its conflicts with main."; exit 1; }
          git checkout --no-overlay "$(git -C "$merged" rev-parse HEAD)" -- access/
      - run: ansible-playbook plan.yml --limit "$CLUSTER"
        env:
          PGPASSWORD: ${{ secrets.READER_PASSWORD }}
      - name: Name the commit in the comment's heading
        if: always() && hashFiles('comment.md') != ''
        run: sed -i "1s/$/ for commit $(git rev-parse FETCH_HEAD)/" comment.md
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f  # v7.0.0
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
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131  # v7.0.0
      - run: find . -name comment.md -print0 | xargs -0 -r -n 1 gh pr comment "$NUMBER" --body-file
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
