---
DOCUMENTATION:
  name: broken_guarantees
  short_description: Judge the assertions of a manifest without a server
  version_added: 1.0.0
  description:
    - Says which lines of a manifest open a way around its own C(assertions). The playbook
      C(pg_access.reconcile.check_guarantees) uses it, for example for each merge request.
    - A manifest alone does not show what else there is in a database, such as other privileges, owners, functions, views
      and foreign keys. M(pg_access.reconcile.pg_role_reconcile) judges all that before each plan.
  author:
    - The pg_access.reconcile authors (!UNKNOWN)
  options:
    _input:
      description: The texts of the manifest's files, by their paths.
      type: dict
      required: true

EXAMPLES: |
  - name: Check the assertions
    ansible.builtin.assert:
      that: broken | length == 0
      fail_msg: "{{ broken }}"
    vars:
      manifest: "{{ lookup('ansible.builtin.file', 'access/shop.yml') }}"
      broken: "{{ {'shop.yml': manifest} | pg_access.reconcile.broken_guarantees }}"

RETURN:
  _value:
    description: The violations. Together, the messages name every role and object.
    type: list
    elements: str
    sample:
      - 'shop.yml: assertions[0] (line 31): assertion failed: role "etl" has UPDATE on billing.invoices, see shop.yml:
        grants[3] (line 12); expected: only billing_writer may write in schema billing'
