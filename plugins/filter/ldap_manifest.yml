# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

DOCUMENTATION:
  name: ldap_manifest
  short_description: Build a manifest from LDAP users and groups
  version_added: 1.0.0
  author: The pg_access.reconcile authors (!UNKNOWN)
  description:
    - Declares a login for each direct or nested member of the directory groups in O(groups), and makes it a member of the
      corresponding PostgreSQL groups.
    - The login is the C(sAMAccountName) or C(uid) in lowercase. Disabled accounts are omitted.
    - C(member) and C(uniqueMember) match only DNs, and C(memberUid) matches only logins. Only the first C(uid) is a login.
    - A user's C(primaryGroupID) matches the C(objectSid) of a group in the same Active Directory domain. The search must
      list C(objectSid) in C(base64_attributes). A POSIX C(gidNumber) is not read.
    - A login that several entries share, or that is not a valid role name, is omitted with a warning.
    - An account's expiry becomes C(until), which is compared with the PostgreSQL server's clock.
    - The filter fails if the results contain no active users, lack one of the groups, or show only some of its members.
  positional: groups, users_group
  options:
    _input:
      description:
        - The RV(community.general.ldap_search#module:results) of one or more searches for users and groups.
      type: list
      elements: dict
      required: true
    groups:
      description: Maps the name or DN of each directory group to a PostgreSQL group.
      type: dict
      required: true
    users_group:
      description:
        - The PostgreSQL group that contains all of these users. Logins are created for new users, and disabled for users
          who are no longer in any of the directory groups.
      type: str
      required: true
    ignore:
      description:
        - Logins to omit, for example because an application role has the same name. A role that an earlier run managed as a
          directory user keeps LOGIN when you add it here.
        - A string is split at its commas, and the spaces around each login are ignored.
      type: list
      elements: str
      default: []
    terminate_sessions:
      description: Whether to terminate the sessions of removed users.
      type: bool
      default: false

EXAMPLES: |
  - name: Search for users and groups
    community.general.ldap_search:
      server_uri: ldaps://ldap.example.com
      dn: dc=example,dc=com
      scope: children
      filter: (|(objectClass=person)(objectClass=groupOfNames))
      base64_attributes: [objectSid]
      page_size: 500
      referrals_chasing: disabled
    register: directory

  - name: Reconcile roles and privileges
    pg_access.reconcile.pg_role_reconcile:
      login_db: shop
      manifest:
        - access/shop.yml
        - "{{ directory.results | pg_access.reconcile.ldap_manifest({'shop-editors': 'shop_editor'}, 'staff') }}"

RETURN:
  _value:
    description: A manifest with C(roles) and C(memberships).
    type: dict
