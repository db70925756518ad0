---
name: Bug report
description: Report an incorrect plan, an unexpected change or an unhelpful error.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >-
        Please report vulnerabilities privately, as described in SECURITY.md. Remove passwords, keys and real host names from anything
        you paste here.
  - type: textarea
    id: what
    attributes:
      label: What happened, and what did you expect?
    validations:
      required: true
  - type: textarea
    id: manifest
    attributes:
      label: Minimal manifest or playbook
      render: yaml
    validations:
      required: true
  - type: textarea
    id: result
    attributes:
      label: Task output
      description: Run with `-v`. For a failure, include `msg`, `error_code` and `findings`; otherwise `sql`, `skipped_changes` and any warnings.
      render: text
    validations:
      required: true
  - type: textarea
    id: database
    attributes:
      label: Database state
      description: SQL that creates the affected roles and objects, or the output of `\du`, `\dp` and `\ddp` for them.
      render: sql
  - type: input
    id: versions
    attributes:
      label: Versions
      description: The collection, ansible-core, PostgreSQL (and the managed service, if any), and Python and psycopg on the host that runs the module.
    validations:
      required: true
