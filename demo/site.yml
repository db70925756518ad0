---
- name: Manage access to the shop database
  hosts: localhost
  gather_facts: false
  vars:
    # Selects the legacy login's manifest: unreviewed, reviewed or enforced.
    stage: unreviewed
    output_dir: "{{ lookup('ansible.builtin.env', 'DEMO_OUTPUT_DIR', default=undef()) }}"
  tasks:
    - name: Reconcile roles and privileges
      pg_access.reconcile.pg_role_reconcile:
        login_db: shop
        manifest:
          - access/shop.yml
          - access/pgloader_pg/{{ stage }}.yml
        plan: "{{ output_dir }}/shop.plan"
        output_dir: "{{ output_dir }}"

    - name: Log the SQL that ran and the remaining backlog
      ansible.builtin.debug:
        msg: |
          {% for statement in ansible_facts.pg_role_reconcile.sql %}
          sql: {{ statement }}
          {% endfor %}
          {% for entry in ansible_facts.pg_role_reconcile.suppressed_revokes %}
          suppressed_revokes: {{ entry | to_json }}
          {% endfor %}
      when: not ansible_check_mode
