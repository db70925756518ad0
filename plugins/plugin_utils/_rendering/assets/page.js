// Connects the search, the links, the membership graph and printing. Without scripts, only the search is missing.

const VISIBLE_MATCHES = 12;

const query = document.getElementById("query");
const answer = document.getElementById("answer");

// Tables and logins come first, because most questions are about them.
const searchable = [
  ...objects.map((item) => {
    const rank = RELATIONS.includes(item.kind) ? 0 : 3;
    return {target: `object-${item.id}`, name: item.fullName, shortName: item.name, kind: formatKind(item.kind), rank};
  }),
  ...roles.map((role) => {
    const [kind, rank] = isLogin(role) ? ["login", 1] : ["role", 2];
    return {target: `role-${role.id}`, name: role.name, shortName: role.name, kind, rank};
  }),
].map((item) => ({...item, text: item.name.toLowerCase()}));
searchable.sort((a, b) => a.rank - b.rank || (a.text < b.text ? -1 : Number(a.text > b.text)));

// Returns the items whose names contain the text. Exact matches come first, with or without the schema.
function findMatches(text) {
  const matches = searchable.filter((item) => item.text.includes(text));
  const isExact = (item) => item.text === text || item.shortName.toLowerCase() === text;
  return [...matches.filter(isExact), ...matches.filter((item) => !isExact(item))];
}

function createMatches(items) {
  return create("div", "matches", items.map((item) => {
    const link = createLink(item.target, item.name);
    link.append(" ", create("span", "soft", item.kind));
    return link;
  }));
}

function listMatches() {
  const text = query.value.trim().toLowerCase();
  const matches = findMatches(text);
  const fill = (details) => details.append(createMatches(matches.slice(VISIBLE_MATCHES)));
  const rest = matches.length > VISIBLE_MATCHES && createExpander("rest", `Show all ${matches.length.toLocaleString("en-US")}`, fill);
  const list = matches.length !== 1 && create("div", "", createMatches(matches.slice(0, VISIBLE_MATCHES)), rest);
  document.getElementById("matches").replaceChildren(list || "");
  document.getElementById("match-count").textContent = text && matches.length !== 1 ? formatCount(matches.length, "result") : "";
  return matches;
}

// Shows the answer for a link target such as "role-3", and returns the name in question, if it is such a target.
function showAnswer(target) {
  const [, type, number] = /^(role|object)-(\d+)$/.exec(target) ?? [];
  const subject = {role: roles, object: objects}[type]?.[number];
  if (!subject) {
    return undefined;
  }
  answer.replaceChildren(create("div", "", type === "role" ? answerRole(subject) : answerObject(subject)));
  return subject.fullName ?? subject.name;
}

// Answers at once if the text identifies one table or role. Otherwise, the reader chooses among the matches.
function search() {
  const text = query.value.trim().toLowerCase();
  const matches = listMatches();
  const [first] = matches;
  if (text && first && (matches.length === 1 || first.text === text)) {
    showAnswer(first.target);
  } else {
    answer.replaceChildren();
  }
}

function followLink() {
  const target = location.hash.slice(1);
  const name = showAnswer(target);
  if (name !== undefined) {
    query.value = name;
    listMatches();
    answer.focus({preventScroll: true});
    document.getElementById("search").scrollIntoView();
    return;
  }
  const element = document.getElementById(target);
  if (element?.tagName === "DETAILS") {
    element.closest(".rows")?.querySelector(".all")?.setAttribute("open", "");
    for (let details = element; details; details = details.parentElement.closest("details")) {
      details.open = true;
    }
    element.scrollIntoView({block: "center"});
  }
}

function handleClick(event) {
  if (event.target.closest(".print-answer")) {
    document.body.classList.add("answer-only");
    print();
  } else if (event.target.closest("a")?.getAttribute("href") === location.hash) {
    // The location stays the same, so there is no hashchange event.
    event.preventDefault();
    document.getElementById(location.hash.slice(1))?.scrollIntoView();
    followLink();
  }
}

function expandForPrinting() {
  const opened = [];
  const scope = document.body.matches(".answer-only") ? "#answer" : "main";
  const findCollapsed = () => document.querySelectorAll(`${scope} details:not([open], form *)`);
  // Expanding a table adds rows that have lists of their own.
  for (let collapsed = findCollapsed(); collapsed.length > 0; collapsed = findCollapsed()) {
    for (const details of collapsed) {
      details.fill?.();
      details.open = true;
      opened.push(details);
    }
  }
  addEventListener("afterprint", () => {
    opened.forEach((details) => { details.open = false; });
    document.body.classList.remove("answer-only");
  }, {once: true});
}

// While a node has the pointer or the focus, dims everything except it, its groups and its members.
function enableHighlighting(graph) {
  const edges = [...graph.querySelectorAll("[data-edge]")].map((element) => {
    const [group, member] = element.dataset.edge.split(" ");
    return {element, group, member};
  });
  const nodes = [...graph.querySelectorAll("[data-node]")];

  function findReachable(start, from, to) {
    const reached = new Set([start.dataset.node]);
    const elements = [];
    for (const number of reached) {
      elements.push(nodes[number]);
      for (const edge of edges.filter((item) => item[from] === number)) {
        elements.push(edge.element);
        reached.add(edge[to]);
      }
    }
    return elements;
  }

  function highlight(node) {
    const related = new Set([...findReachable(node, "group", "member"), ...findReachable(node, "member", "group")]);
    for (const element of graph.children) {
      element.classList.toggle("highlighted", related.has(element));
    }
    graph.classList.add("dimmed");
  }

  for (const node of nodes) {
    ["mouseenter", "focus"].forEach((type) => node.addEventListener(type, () => highlight(node)));
    ["mouseleave", "blur"].forEach((type) => node.addEventListener(type, () => graph.classList.remove("dimmed")));
  }
}

document.getElementById("without-script").remove();
query.form.hidden = false;
query.addEventListener("input", search);
query.form.addEventListener("submit", (event) => {
  event.preventDefault();
  const [first] = findMatches(query.value.trim().toLowerCase());
  if (first) {
    location.hash = first.target;
    followLink();
  }
});
document.querySelectorAll(".graph").forEach(enableHighlighting);
document.addEventListener("click", handleClick);
addEventListener("hashchange", followLink);
addEventListener("beforeprint", expandForPrinting);

listMatches();
followLink();
