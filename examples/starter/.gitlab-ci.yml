---
# Mask every secret, and clear its "Expand variable reference". A job cannot tell that GitLab has expanded a "$" in a password.
stages: [plan, apply]

variables:
  # The Docker executor's checkout is world-writable, so Ansible would otherwise ignore this file.
  ANSIBLE_CONFIG: ansible.cfg
  PGSSLMODE: verify-full

.each-cluster:
  image: python:3.15
  parallel:
    matrix:
      - CLUSTER: [staging, production]
  before_script:
    - pip install -r requirements.txt && ansible-galaxy collection install -r requirements.yml

# A merge request can change this file, so its plan is only a preview. Take the digest from the pipeline of main.
plan:
  extends: .each-cluster
  stage: plan
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
    - if: $CI_PIPELINE_SOURCE != "schedule" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  environment: {name: $CLUSTER-plan, action: verify}
  script:
    - PGPASSWORD="$READER_PASSWORD" ansible-playbook plan.yml --limit "$CLUSTER"
  artifacts:
    when: always
    paths: [comment.md]

# Read the log of the plan job, and start this one with the variable DIGEST. Without it, only passwords are rotated.
# To apply that plan even if a guard stops it, also set DESPITE_GUARDS to true.
apply:
  extends: .each-cluster
  stage: apply
  needs: []
  rules:
    - if: $CI_PIPELINE_SOURCE != "schedule" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
      when: manual
  environment: {name: $CLUSTER-apply}
  resource_group: $CLUSTER
  script:
    - &require-latest-commit >-
      test "$(git ls-remote origin "refs/heads/$CI_DEFAULT_BRANCH" | cut -f1)" = "$(git rev-parse HEAD)"
      || { echo "A later commit has replaced this one. Use its pipeline."; exit 1; }
    - |
      hex=${DIGEST##*:}
      digest=${hex:+sha256:${hex//[^a-f0-9]/}}
      if [ "$DESPITE_GUARDS" = true ]; then approve=$digest; else approve=; fi
      PGPASSWORD="$ADMIN_PASSWORD" ansible-playbook site.yml --limit "$CLUSTER" -e "plan=${digest:-none}" -e "pg_access_approve=$approve"
  artifacts:
    when: always
    paths: [output]

drift:
  extends: .each-cluster
  stage: plan
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" && $JOB == "drift"
  environment: {name: $CLUSTER-plan, action: verify}
  script:
    - PGPASSWORD="$READER_PASSWORD" ansible-playbook drift.yml --limit "$CLUSTER"

expire:
  extends: .each-cluster
  stage: apply
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" && $JOB == "expire"
  environment: {name: $CLUSTER-expire, action: access}
  script:
    - PGPASSWORD="$ADMIN_PASSWORD" ansible-playbook expire.yml --limit "$CLUSTER"

# This uses inputs, because whoever can set a variable can replace any other, even the user's name.
# The values become part of the script, so the patterns must not allow quotation marks or "$".
on-call:
  extends: .each-cluster
  stage: apply
  needs: []
  rules:
    # This includes the scheduled pipelines, one of which is usually the latest.
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
      when: manual
      allow_failure: true
  environment: {name: $CLUSTER-on-call, action: access}
  inputs:
    group: {description: A group that allows temporary access, default: "", regex: '^[\w.-]*$'}
    duration: {description: "For example, 30m or 2h", default: 1h, regex: '^\d+[mhd]$'}
    reason: {description: "For example, the number of an incident", default: "", regex: '^[\w .,:/#()-]*$'}
  script:
    - *require-latest-commit
    - >-
      PGPASSWORD="$ADMIN_PASSWORD" REQUESTER="$GITLAB_USER_LOGIN" ACCESS_GROUP='${{ job.inputs.group }}'
      DURATION='${{ job.inputs.duration }}' REASON='${{ job.inputs.reason }}'
      ansible-playbook on-call.yml --limit "$CLUSTER"
