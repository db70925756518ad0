---
name: Request temporary access

"on":
  workflow_dispatch:
    inputs:
      cluster:
        type: choice
        options: [staging, production]
      group:
        description: A group that allows temporary access
        required: true
      duration:
        description: For example, 30m or 2h
        default: 1h
      reason:
        description: For example, the number of an incident
        required: true

permissions:
  contents: read

jobs:
  on-call:
    runs-on: self-hosted
    environment: ${{ inputs.cluster }}-on-call
    env:
      CLUSTER: ${{ inputs.cluster }}
      ANSIBLE_CONFIG: ansible.cfg
      PGSSLMODE: verify-full
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
      - run: python3 -m venv "$RUNNER_TEMP/venv" && echo "$RUNNER_TEMP/venv/bin" >> "$GITHUB_PATH"
      - run: pip install -r requirements.txt && ansible-galaxy collection install -r requirements.yml
      - name: Fail if a later commit has replaced this one
        run: test "$(git ls-remote origin refs/heads/main | cut -f1)" = "$(git rev-parse HEAD)"
      - run: ansible-playbook on-call.yml --limit "$CLUSTER"
        env:
          PGPASSWORD: ${{ secrets.ADMIN_PASSWORD }}
          # Unlike github.actor, this changes if someone else runs the job again.
          REQUESTER: ${{ github.triggering_actor }}
          ACCESS_GROUP: ${{ inputs.group }}
          DURATION: ${{ inputs.duration }}
          REASON: ${{ inputs.reason }}
