# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The kinds of objects that are in a schema and have an owner of their own."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple


class OwnedKind(NamedTuple):
    """A kind of object for ALTER ... OWNER TO.

    Attributes:
        keyword: The words that follow ALTER.
        catalog: The system catalog.
    """

    keyword: str
    catalog: str


#: The kinds that have privileges keep their names from ``KINDS``. ALTER TABLE includes foreign tables, ALTER ROUTINE
#: includes procedures and aggregates, and ALTER TYPE includes domains.
OWNED_KINDS: Mapping[str, OwnedKind] = {
    "table": OwnedKind("TABLE", "pg_class"),
    "view": OwnedKind("VIEW", "pg_class"),
    "materialized_view": OwnedKind("MATERIALIZED VIEW", "pg_class"),
    "sequence": OwnedKind("SEQUENCE", "pg_class"),
    "function": OwnedKind("ROUTINE", "pg_proc"),
    "type": OwnedKind("TYPE", "pg_type"),
    "statistics_object": OwnedKind("STATISTICS", "pg_statistic_ext"),
    "collation": OwnedKind("COLLATION", "pg_collation"),
    "conversion": OwnedKind("CONVERSION", "pg_conversion"),
    "operator": OwnedKind("OPERATOR", "pg_operator"),
    "operator_class": OwnedKind("OPERATOR CLASS", "pg_opclass"),
    "operator_family": OwnedKind("OPERATOR FAMILY", "pg_opfamily"),
    "text_search_configuration": OwnedKind("TEXT SEARCH CONFIGURATION", "pg_ts_config"),
    "text_search_dictionary": OwnedKind("TEXT SEARCH DICTIONARY", "pg_ts_dict"),
}
