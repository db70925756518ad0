---
DOCUMENTATION:
  name: failed_assertions
  short_description: Evaluate the assertions of a manifest without a server
  version_added: 1.0.0
  description:
    - Reports the entries of a manifest that violate its own C(assertions). The C(pg_access.reconcile.check_assertions)
      playbook does the same for use in CI.
    - Undeclared privileges, table owners, functions, views and foreign keys are known only to the server, so this filter
      does not consider them. M(pg_access.reconcile.pg_role_reconcile) does when it evaluates the assertions for a plan.
  author:
    - The pg_access.reconcile authors (!UNKNOWN)
  options:
    _input:
      description: The contents of the manifest files, keyed by path.
      type: dict
      required: true

EXAMPLES: |
  - name: Check the assertions
    ansible.builtin.assert:
      that: failures | length == 0
      fail_msg: "{{ failures }}"
    vars:
      manifest: "{{ lookup('ansible.builtin.file', 'access/shop.yml') }}"
      failures: "{{ {'shop.yml': manifest} | pg_access.reconcile.failed_assertions }}"

RETURN:
  _value:
    description: The failure messages, which together name every affected role and object. Empty if all assertions pass.
    type: list
    elements: str
    sample:
      - 'shop.yml: assertions[0] (line 31): assertion failed: role "etl" has UPDATE on billing.invoices, see shop.yml:
        grants[3] (line 12); expected: only billing_writer may write in schema billing'
