---
name: Apply

"on":
  workflow_dispatch:
    inputs:
      cluster:
        type: choice
        options: [staging, production]
      digest:
        description: The digest of the plan that you have read (sha256:…). Leave it empty to rotate passwords only.
      despite_guards:
        description: Apply that plan even if a guard stops it
        type: boolean
        default: false

permissions:
  contents: read

jobs:
  apply:
    runs-on: self-hosted
    environment: ${{ inputs.cluster }}-apply
    env:
      CLUSTER: ${{ inputs.cluster }}
      ANSIBLE_CONFIG: ansible.cfg
      PGSSLMODE: verify-full
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
      - run: python3 -m venv "$RUNNER_TEMP/venv" && echo "$RUNNER_TEMP/venv/bin" >> "$GITHUB_PATH"
      - run: pip install -r requirements.txt && ansible-galaxy collection install -r requirements.yml
      - name: Fail unless this is the latest commit of main
        run: test "$(git ls-remote origin refs/heads/main | cut -f1)" = "$(git rev-parse HEAD)"
      - name: Apply the plan with this digest, and no other
        run: |
          # Export the secrets whose names start with ROLE_PASSWORD_, so that a new login needs no change here.
          eval "$(jq -r 'to_entries[] | select(.key | startswith("ROLE_PASSWORD_")) | @sh "export \(.key)=\(.value)"' <<<"$SECRETS")"
          hex=${DIGEST##*:}
          digest=${hex:+sha256:${hex//[^a-f0-9]/}}
          if [ "$DESPITE_GUARDS" = true ]; then approve=$digest; else approve=; fi
          ansible-playbook site.yml --limit "$CLUSTER" -e "plan=${digest:-none}" -e "pg_access_approve=$approve"
        env:
          PGPASSWORD: ${{ secrets.ADMIN_PASSWORD }}
          FINGERPRINT_KEY: ${{ secrets.FINGERPRINT_KEY }}
          SECRETS: ${{ toJSON(secrets) }}
          DIGEST: ${{ inputs.digest }}
          DESPITE_GUARDS: ${{ inputs.despite_guards }}
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f  # v7.0.0
        if: always()
        with:
          name: undo-scripts-${{ inputs.cluster }}
          path: output
