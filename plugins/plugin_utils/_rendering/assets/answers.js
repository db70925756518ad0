// Builds the answer to a search. Names reach the document only as text nodes, never as markup.

const VISIBLE_ROWS = 25;
const VISIBLE_NAMES = 6;

function create(tag, className, ...children) {
  const element = document.createElement(tag);
  if (className) {
    element.className = className;
  }
  for (const child of children.flat(Infinity).filter(Boolean)) {
    element.append(child);
  }
  return element;
}

function formatCount(number, noun) {
  return `${number.toLocaleString("en-US")} ${noun}${number === 1 ? "" : "s"}`;
}

function formatKind(kind) {
  return kind.replaceAll("_", " ");
}

function listDistinct(values) {
  return [...new Set(values)];
}

function separate(items, separator) {
  return items.map((item, index) => (index > 0 ? [separator, item] : item));
}

function createLink(target, text) {
  const link = create("a", "", create("bdi", "", text));
  link.href = `#${target}`;
  return link;
}

function linkRole(role) {
  return createLink(`role-${role.id}`, role.name);
}

function linkObject(object) {
  return createLink(`object-${object.id}`, object.fullName);
}

// Returns a disclosure that calls fill when it is first opened, or before printing.
function createExpander(className, label, fill) {
  const details = create("details", className, create("summary", "", label));
  details.fill = () => {
    details.fill = undefined;
    fill(details);
  };
  details.addEventListener("toggle", () => details.fill?.());
  return details;
}

function createList(items, format) {
  if (items.length <= VISIBLE_NAMES + 2) {
    return separate(items.map(format), ", ");
  }
  const fill = (details) => details.append(create("span", "", separate(items.slice(VISIBLE_NAMES).map(format), ", ")));
  const rest = createExpander("rest", `Show all ${items.length.toLocaleString("en-US")}`, fill);
  return [separate(items.slice(0, VISIBLE_NAMES).map(format), ", "), ", ", rest];
}

function createRows(label, headings, rows, createCells) {
  const body = create("tbody");
  const addRow = (row) => {
    const cells = createCells(row).map((content, index) => {
      const cell = create(index === 0 ? "th" : "td", "", content);
      cell.setAttribute(...(index === 0 ? ["scope", "row"] : ["data-label", headings[index]]));
      return cell;
    });
    body.append(create("tr", row.plan, cells));
  };
  rows.slice(0, VISIBLE_ROWS).forEach(addRow);

  const head = create("thead", "", create("tr", "", headings.map((heading) => create("th", "", heading))));
  const region = create("div", "scroll", create("table", "answer", head, body));
  Object.assign(region, {tabIndex: 0, role: "region", ariaLabel: label});
  const fill = () => rows.slice(VISIBLE_ROWS).forEach(addRow);
  const all = rows.length > VISIBLE_ROWS && createExpander("all", `Show all ${formatCount(rows.length, "row")}`, fill);
  return create("div", "rows", all, region);
}

// Returns a table. A long one has a filter, which matches the text that getText returns for a row.
function createTable(label, headings, rows, createCells, getText) {
  let table = createRows(label, headings, rows, createCells);
  if (rows.length <= VISIBLE_ROWS) {
    return table;
  }
  const filter = create("input", "filter");
  Object.assign(filter, {type: "search", placeholder: "Filter by name", ariaLabel: `Filter ${label}`});
  const notice = create("p", "small");
  filter.addEventListener("input", () => {
    const query = filter.value.trim().toLowerCase();
    const matching = rows.filter((row) => getText(row).toLowerCase().includes(query));
    notice.textContent = query && `Filtered by "${query}": ${matching.length} of ${formatCount(rows.length, "row")}`;
    const filtered = createRows(label, headings, matching, createCells);
    table.replaceWith(filtered);
    table = filtered;
  });
  return [filter, notice, table];
}

// Merges the sources that differ only in their privileges and their manifest entries. getKey identifies the objects.
function mergeSources(sources, getKey) {
  const groups = new Map();
  for (const source of sources) {
    const {role, holder, chain, grant, plan, until} = source;
    const path = [role.id, holder.id, chain.steps[0]?.group.id, chain.setRole?.id];
    const key = [...path, plan, until, grant.kind === "*", grant.columns, grant.grantOption && grant.source !== "owner"];
    addTo(groups, JSON.stringify([...key, getKey(source)]), source);
  }
  return [...groups.values()].map((same) => ({
    ...same[0],
    privileges: listDistinct(same.flatMap((source) => source.privileges)),
    reasons: listDistinct(same.map((source) => source.grant.reason)),
  }));
}

function listLevels({grant, privileges}) {
  if (grant.kind === "*") {
    return ["Superuser"];
  }
  if (privileges.includes("OWNER")) {
    return ["Owner"];
  }
  const isRelation = RELATIONS.includes(grant.kind);
  const levels = {
    Read: isRelation && privileges.includes("SELECT"),
    Write: isRelation && privileges.some((name) => WRITES.includes(name)),
    Connect: privileges.includes("CONNECT"),
    Execute: privileges.includes("EXECUTE"),
    Create: privileges.includes("CREATE"),
  };
  return Object.keys(levels).filter((level) => levels[level]);
}

function describeObstacles(row, schema) {
  const [now, later] = [currentSide, AFTER].map((side) => exists(row.plan, side) && findObstacle(row.role, schema, side));
  if (now) {
    const outlook = !later && row.plan === "unchanged" ? " until the plan is applied" : "";
    return create("div", "", create("span", "tag lost", "Blocked"), create("small", "", now, outlook));
  }
  return later && create("div", "", create("span", "tag lost", "Will be blocked"), create("small", "", later));
}

function describeAccess(row, schema) {
  const levels = listLevels(row);
  let privileges = row.privileges.join(", ");
  if (levels[0] === "Superuser" || levels[0] === "Owner") {
    privileges = "all privileges";
  } else if (row.grant.grantOption) {
    privileges += " WITH GRANT OPTION";
  }
  return [
    levels.map((level) => create("span", `level ${level.toLowerCase()}`, level)),
    row.plan === "gained" && create("span", "tag gained", "+ will gain"),
    row.plan === "lost" && create("span", "tag lost", "\u2212 will lose"),
    create(levels.length > 0 ? "small" : "div", "", privileges),
    row.grant.columns && create("small", "", "only columns ", createList(row.grant.columns, (name) => create("bdi", "", name))),
    describeObstacles(row, schema),
  ];
}

function describeSource({role, holder, chain, grant, reasons}) {
  const isExplained = ["owner", "superuser", "predefined"].includes(grant.source);
  const details = isExplained ? [] : reasons.map((reason) => create("small", "", `Grant: ${reason}`));
  if (chain.steps.length === 0) {
    const own = {owner: "Owns it", superuser: "Is a superuser", predefined: "Predefined role"}[grant.source];
    const isThroughPublic = holder === publicRole && role !== publicRole;
    return [isThroughPublic ? ["Granted to every role (", linkRole(holder), ")"] : own ?? "Granted directly", details];
  }
  const endings = {owner: ", which owns it", superuser: ", a superuser", predefined: ", a predefined role"};
  return [
    "Member of ",
    separate(chain.steps.map((step) => linkRole(step.group)), " \u2192 "),
    endings[grant.source],
    chain.setRole && create("small", "", "After SET ROLE ", create("bdi", "", chain.setRole.name)),
    listDistinct(chain.steps.map((step) => step.reason)).map((reason) => create("small", "", `Membership: ${reason}`)),
    details,
  ];
}

function describeExpiry({role, chain, until, plan}) {
  if (plan === "lost") {
    return "Until the plan is applied";
  }
  let cause = "the grant expires";
  if (until === role.until) {
    cause = "the login expires";
  } else if (until === chain?.until) {
    cause = "the membership expires";
  }
  const password = role.validUntil <= data.now ? "password expired" : "password valid until";
  return [
    until ? [create("time", "expiry", until), create("small", "", cause)] : create("span", "soft", "No expiry"),
    role.validUntil && role.validUntil !== until && create("small", "", `${password} ${role.validUntil}`),
  ];
}

function createTitle(kind, name) {
  const print = create("button", "print-answer", "Print this answer");
  print.type = "button";
  return create("div", "title", create("h3", "", `${kind[0].toUpperCase()}${kind.slice(1)} `, create("bdi", "", name)), print);
}

function countLogins(rows, side, levels) {
  const hasLevel = (row) => !levels || listLevels(row).some((level) => ["Superuser", "Owner", ...levels].includes(level));
  const usable = rows.filter((row) => exists(row.plan, side) && !findObstacle(row.role, row.object.schema, side));
  return new Set(usable.filter(hasLevel).map((row) => row.role)).size;
}

function summarizeObject(object, rows, side) {
  if (!RELATIONS.includes(object.kind)) {
    return `${formatCount(countLogins(rows, side), "login")} can use it.`;
  }
  const readers = formatCount(countLogins(rows, side, ["Read"]), "login");
  return `${readers} can read it, and ${countLogins(rows, side, ["Write"]).toLocaleString("en-US")} can write to it.`;
}

function answerObject(object) {
  const rows = mergeSources(listObjectSources(object), (source) => source.object.id);
  const logins = rows.filter((row) => isLogin(row.role));
  const groups = rows.filter((row) => !isLogin(row.role) && row.holder === row.role);
  const createCells = (row) => [
    [linkRole(row.role), row.role.comment && create("small", "", row.role.comment)],
    [describeAccess(row, row.object.schema), row.object !== object && create("small", "", "on its parent ", linkObject(row.object))],
    describeSource(row),
    describeExpiry(row),
  ];
  const getText = (row) => [row.role, ...row.chain.steps.map((step) => step.group)].map((role) => role.name).join("\n");
  const headings = ["Access", "Why", "Until"];

  const now = summarizeObject(object, logins, currentSide);
  const later = summarizeObject(object, logins, AFTER);
  const fillGroups = (details) => {
    details.append(create("div", "", createTable("Groups with access", ["Role", ...headings], groups, createCells, getText)));
  };
  return [
    createTitle(formatKind(object.kind), object.fullName),
    create("p", "verdict", create("b", "", now), later !== now && ` After the plan, ${later}`),
    data.rowSecurity.includes(object.id) && create("p", "", "Row-level security limits the rows that most logins can access."),
    createTable("Logins with access", ["Login", ...headings], logins, createCells, getText),
    groups.length > 0 && createExpander("", "Grants to groups and other roles that cannot log in", fillGroups),
    RELATIONS.includes(object.kind) && create("p", "note", "Views and functions can expose its data to further logins."),
  ];
}

function describeTargets({grant}) {
  if (grant.list === undefined) {
    return grant.kind === "*" ? "All objects" : `Every ${formatKind(grant.kind)}`;
  }
  const targets = listTargets(grant);
  const kind = targets.length > 1 ? formatCount(targets.length, formatKind(grant.kind)) : formatKind(grant.kind);
  return [createList(targets, linkObject), create("small", "", kind)];
}

function listTargets(grant) {
  return grant.list === undefined ? objects.filter((item) => covers(grant, item)) : data.lists[grant.list].map((id) => objects[id]);
}

function describeRole(role) {
  const current = (membership) => exists(membership.inherit ?? membership.set ?? "unchanged", currentSide);
  const groups = role.memberships.filter(current).map((membership) => membership.group);
  const members = roles.filter((other) => other.memberships.some((item) => item.group === role && current(item)));
  const facts = [
    ["Can connect", role !== publicRole && (role.connects[currentSide] ? "Yes" : "No")],
    ["Attributes", role.attributes.join(", ")],
    ["Until", isLogin(role) && describeExpiry({role, until: role.until})],
    ["Member of", groups.length > 0 && createList(groups, linkRole)],
    ["Members", role === publicRole ? "Every role" : members.length > 0 && createList(members, linkRole)],
    ["Comment", role.comment],
    ["Reason in the manifest", role.reason],
  ];
  const present = facts.filter(([, value]) => value);
  return create("dl", "facts", present.map(([term, value]) => create("div", "", create("dt", "", term), create("dd", "", value))));
}

function answerRole(role) {
  const sources = listSources(role, (holder) => holder.grants).map((item) => ({...item, privileges: item.grant.privileges}));
  const rank = ({grant}) => (grant.kind === "*" || RELATIONS.includes(grant.kind) ? 0 : 1);
  const rows = mergeSources(sources, ({grant}) => grant.list ?? grant.kind).sort((a, b) => rank(a) - rank(b));
  const createCells = (row) => {
    const targets = listTargets(row.grant);
    const schema = row.grant.list === undefined ? undefined : targets[0].schema;
    return [describeTargets(row), describeAccess(row, schema), describeSource(row), describeExpiry(row)];
  };
  const getText = (row) => listTargets(row.grant).map((object) => object.fullName).join("\n");
  return [
    createTitle(isLogin(role) ? "login" : "role", role.name),
    describeRole(role),
    createTable("Access of the role", ["Objects", "Access", "Why", "Until"], rows, createCells, getText),
  ];
}
