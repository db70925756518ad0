# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

DOCUMENTATION:
  name: ldap_people
  short_description: Make a manifest of people and groups in an LDAP directory
  version_added: 1.0.0
  author: The pg_access.reconcile authors (!UNKNOWN)
  description:
    - Gives each person a login, and makes the person a member of PostgreSQL's groups, also through nested groups.
    - The login is the C(sAMAccountName) or C(uid) in lower case. Disabled accounts are left out.
    - C(member) and C(uniqueMember) match only DNs, and C(memberUid) matches only logins. Only the first C(uid) is a login.
    - A login that several entries share, or that is not a valid role name, is omitted with a warning.
    - An account that expires gets C(until), so the clock of the PostgreSQL server decides.
    - An answer without people, or without one of the groups, is an error.
  positional: _input, groups, everybody
  options:
    _input:
      description:
        - The RV(community.general.ldap_search#module:results) of one or several searches for people and groups.
      type: list
      elements: dict
      required: true
    groups:
      description: PostgreSQL's group, by the name or the DN of each group in the directory.
      type: dict
      required: true
    everybody:
      description: A group for all these people. The run creates their logins, and locks who is no longer in the directory.
      type: str
      required: true
    ignore:
      description:
        - Logins to leave out, for example because an application has the same name. One that a run has taken for a person
          keeps its login.
      type: list
      elements: str
      default: []
    terminate_sessions:
      description: Whether the sessions of people who have left end, too.
      type: bool
      default: false

EXAMPLES: |
  - name: Ask the directory
    community.general.ldap_search:
      server_uri: ldaps://ldap.example.com
      dn: dc=example,dc=com
      scope: children
      filter: (|(objectClass=person)(objectClass=groupOfNames))
      page_size: 500
      referrals_chasing: disabled
    register: directory

  - name: Manage access
    pg_access.reconcile.pg_role_reconcile:
      login_db: shop
      manifest:
        - access/shop.yml
        - "{{ directory.results | pg_access.reconcile.ldap_people({'shop-editors': 'shop_editor'}, 'staff') }}"

RETURN:
  _value:
    description: A manifest with C(roles) and C(memberships).
    type: dict
