# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the ACLs that a plan's statements are predicted to leave."""

from __future__ import annotations

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.acl_lookup import AclLookup
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import Grant, Target
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.prediction.predict import predict
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World


def test_group_that_gains_a_grant_option_is_the_grantor_for_its_member():
    world = World()
    world.member("ann", "team")
    target = Target("table", "s", (world.table("s", "t", "owner"),), world.ref("owner"))
    select = frozenset({"SELECT"})
    changes = [
        Grant(target, world.ref("team"), select, with_grant_option=True),
        Grant(target, world.ref("bi"), select, run_as=world.ref("ann")),
    ]
    acl = AclLookup(predict(world.state, changes)).of("table", target.objects[0].oid)
    assert acl.of(world.oid("bi")) == {"SELECT": {world.oid("team"): False}}
