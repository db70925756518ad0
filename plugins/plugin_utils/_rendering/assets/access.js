// Traces a role's privileges through the direct memberships, as Memberships.find_chains does in the engine. Doing this
// in the browser keeps the file small: 5,000 logins in nested groups can have millions of membership chains.
"use strict";

const BEFORE = 0;
const AFTER = 1;
const RELATIONS = ["table", "view", "materialized_view"];
const WRITES = ["INSERT", "UPDATE", "DELETE", "TRUNCATE"];

// See html/search.py.
const data = JSON.parse(document.getElementById("search-data").textContent);
const sides = data.planned ? [BEFORE, AFTER] : [AFTER];
const currentSide = sides[0];

const roles = data.roles.map((role, id) => ({attributes: [], ...role, id, memberships: [], grants: []}));
const publicRole = roles[0];
const objects = data.objects.map(([kind, schema, name], id) => {
  return {id, kind, schema, name, fullName: schema === null ? name : `${schema}.${name}`, parents: []};
});
const schemas = new Map(objects.filter((item) => item.kind === "schema").map((item) => [item.name, item]));

for (const [member, group, inherit, set, reason, until] of data.memberships) {
  roles[member].memberships.push({member: roles[member], group: roles[group], inherit, set, reason, until});
}
data.grants.forEach((grant, id) => roles[grant.role].grants.push({plan: "unchanged", ...grant, id}));
for (const [child, parent, isPartition] of data.parents) {
  objects[child].parents.push({table: objects[parent], isPartition});
}

function memoize(getKey, compute) {
  const results = new Map();
  return (...args) => {
    const key = getKey(...args);
    if (!results.has(key)) {
      results.set(key, compute(...args));
    }
    return results.get(key);
  };
}

function addTo(map, key, value) {
  if (!map.has(key)) {
    map.set(key, []);
  }
  map.get(key).push(value);
}

const getListMembers = memoize((list) => list, (list) => new Set(data.lists[list]));

// Returns whether something exists on one side of the plan, given the plan's effect on it.
function exists(plan, side) {
  return Boolean(plan) && plan !== (side === BEFORE ? "gained" : "lost");
}

// Times sort as strings, and a missing one means that there is no expiry.
function findEarliest(...times) {
  return times.filter(Boolean).sort()[0];
}

function outlasts(time, other) {
  return Boolean(other) && (!time || time > other);
}

// A chain is a list of memberships, with its expiry and the role to which a session must first SET ROLE, if any.
const EMPTY_CHAIN = {steps: []};

function joinChains(first, second) {
  const steps = [...first.steps, ...second.steps];
  return {steps, until: findEarliest(first.until, second.until), setRole: first.setRole ?? second.setRole};
}

function startChain(membership) {
  return {steps: [membership], until: membership.until};
}

// Returns the chain to each role that memberships with an option lead to. Of several, it is the one that lasts longest.
const follow = memoize((role, option, side) => `${role.id} ${option} ${side}`, (role, option, side) => {
  const chains = new Map([[role, EMPTY_CHAIN]]);
  const pending = [role];
  for (const member of pending) {
    for (const membership of member.memberships.filter((item) => exists(item[option], side))) {
      const chain = joinChains(chains.get(member), startChain(membership));
      const known = chains.get(membership.group);
      if (!known || outlasts(chain.until, known.until)) {
        chains.set(membership.group, chain);
        pending.push(membership.group);
      }
    }
  }
  return chains;
});

// Returns each role whose privileges the members of a group can use, with the chain from that group.
const listHolders = memoize((group, ...rest) => `${group.id} ${rest}`, (group, inherits, canSet, side) => {
  const inherited = inherits ? follow(group, "inherit", side) : new Map();
  const switched = new Map();
  for (const [target, toTarget] of canSet ? follow(group, "set", side) : []) {
    for (const [holder, rest] of follow(target, "inherit", side)) {
      const chain = joinChains({...toTarget, setRole: target}, rest);
      const known = switched.get(holder) ?? inherited.get(holder);
      // SUPERUSER is not inherited, but SET ROLE provides it.
      const becomesSuperuser = holder === target && holder.grants.some((grant) => grant.kind === "*");
      if (!known || becomesSuperuser || outlasts(chain.until, known.until)) {
        switched.set(holder, chain);
      }
    }
  }
  return [...inherited, ...switched];
});

// Yields the grants that apply to a role, once for each of its direct memberships that leads to them.
// selectGrants(holder) returns the grants of interest among a role's own.
function* traceGrants(role, side, selectGrants) {
  if (!exists(role.plan ?? "unchanged", side)) {
    return;
  }
  const own = selectGrants(role).filter((grant) => exists(grant.plan, side));
  const asSuperuser = own.filter((grant) => grant.kind === "*");
  for (const grant of asSuperuser.length > 0 ? asSuperuser : own) {
    yield {grant, holder: role, chain: EMPTY_CHAIN};
  }
  if (asSuperuser.length > 0 || role === publicRole) {
    return;
  }
  for (const membership of role.memberships) {
    const holders = listHolders(membership.group, exists(membership.inherit, side), exists(membership.set, side), side);
    for (const [holder, rest] of holders) {
      for (const grant of selectGrants(holder)) {
        if (exists(grant.plan, side) && (grant.kind !== "*" || rest.setRole === holder)) {
          yield {grant, holder, chain: joinChains(startChain(membership), rest)};
        }
      }
    }
  }
  for (const grant of selectGrants(publicRole).filter((item) => exists(item.plan, side))) {
    yield {grant, holder: publicRole, chain: EMPTY_CHAIN};
  }
}

// Returns the result of traceGrants for both sides, each item with the plan's effect on it and its expiry.
function listSources(role, selectGrants) {
  const sources = new Map();
  for (const side of sides) {
    for (const source of traceGrants(role, side, selectGrants)) {
      const {grant, chain} = source;
      const key = `${grant.id} ${chain.steps[0]?.group.id} ${Boolean(chain.setRole)}`;
      let plan = "unchanged";
      if (data.planned && !sources.has(key)) {
        plan = side === BEFORE ? "lost" : "gained";
      }
      sources.set(key, {...source, role, plan, until: findEarliest(role.until, chain.until, grant.until)});
    }
  }
  return [...sources.values()];
}

function covers(grant, object) {
  if (grant.list === undefined) {
    return grant.kind === "*" || grant.kind === object.kind;
  }
  return getListMembers(grant.list).has(object.id);
}

// Returns the selectGrants function for an object.
const selectGrantsOn = memoize((object) => object, (object) => {
  return memoize((holder) => holder, (holder) => holder.grants.filter((grant) => covers(grant, object)));
});

const canUseSchema = memoize((role, name, side) => `${role.id} ${side} ${name}`, (role, name, side) => {
  // The data omits the initial privileges of PUBLIC on these schemas.
  if (name === "pg_catalog" || name === "information_schema" || !schemas.has(name)) {
    return true;
  }
  const sources = [...traceGrants(role, side, selectGrantsOn(schemas.get(name)))];
  return sources.some(({grant}) => grant.kind === "*" || grant.privileges.includes("USAGE"));
});

// Returns why a login cannot use its privileges in a schema, if there is a reason.
function findObstacle(role, schema, side) {
  if (!isLogin(role)) {
    return undefined;
  }
  if (!role.connects[side]) {
    return "cannot connect";
  }
  return schema && !canUseSchema(role, schema, side) ? `no USAGE on schema ${schema}` : undefined;
}

function isLogin(role) {
  return role.attributes.includes("LOGIN") || role.connects.some(Boolean);
}

// Returns a table's ancestors, each with the privileges on it that reach the table's rows.
function listAncestors(table) {
  const ancestors = new Map();
  const pending = [table];
  for (const child of pending) {
    for (const {table: parent, isPartition} of child.parents.filter((item) => !ancestors.has(item.table))) {
      ancestors.set(parent, ["OWNER", "SELECT", ...WRITES.filter((name) => isPartition || name !== "INSERT")]);
      pending.push(parent);
    }
  }
  return ancestors;
}

// Returns the sources of all roles' privileges on an object. "object" in each is that object or one of its ancestors.
function listObjectSources(object) {
  const sources = [];
  const ancestors = listAncestors(object);
  for (const role of roles) {
    for (const source of listSources(role, selectGrantsOn(object))) {
      sources.push({...source, object, privileges: source.grant.privileges});
    }
    for (const [ancestor, reaching] of ancestors) {
      for (const source of listSources(role, selectGrantsOn(ancestor))) {
        const privileges = source.grant.privileges.filter((name) => reaching.includes(name));
        if (source.grant.list !== undefined && privileges.length > 0) {
          sources.push({...source, object: ancestor, privileges});
        }
      }
    }
  }
  return sources;
}
