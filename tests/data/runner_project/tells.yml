---
# A careless playbook that leaks secrets, to prove that the tests detect leaks.
- name: Leak secrets from the environment
  hosts: all
  gather_facts: false
  tasks:
    - name: Print one
      ansible.builtin.debug:
        msg: "{{ lookup('ansible.builtin.env', 'PGPASSWORD') }}"
    - name: Leave one as an artifact
      ansible.builtin.set_stats:
        data:
          told: "{{ lookup('ansible.builtin.env', 'PG_ROLE_RECONCILE_FINGERPRINT_KEY') }}"
    - name: Leave one as a file
      ansible.builtin.copy:
        content: "{{ lookup('ansible.builtin.env', 'SHOP_WEB_PASSWORD') }}"
        dest: "{{ lookup('ansible.builtin.env', 'HOME') }}/told"
        mode: "0600"
