// Optional enhancements for the access report: the role filter, graph highlighting, and expansion for links and
// printing. The report is complete without this script.
"use strict";

(() => {
  const input = document.getElementById("filter");
  const matchCount = document.getElementById("filtered");
  const filterable = [...document.querySelectorAll("[data-name]")];
  // PUBLIC is displayed like a role, but is not counted as one.
  const roles = filterable.filter((item) => item.matches(".role") && item.dataset.name !== "public");

  const graph = document.querySelector(".graph");
  const nodes = [...document.querySelectorAll("[data-node]")];
  const edges = [...document.querySelectorAll("[data-edge]")].map((element) => {
    const [group, member] = element.dataset.edge.split(" ");
    return {element, group, member};
  });

  function getQuery() {
    return input.value.trim().toLowerCase();
  }

  function findMatchingNodes() {
    const query = getQuery();
    return query ? nodes.filter((node) => node.dataset.names.includes(query)) : [];
  }

  // Returns the node and edge elements that can be reached by following edges in one direction.
  function findReachable(startNodes, from, to) {
    const reached = new Set(startNodes.map((node) => node.dataset.node));
    let previousSize;
    do {
      previousSize = reached.size;
      for (const edge of edges) {
        if (reached.has(edge[from])) {
          reached.add(edge[to]);
        }
      }
    } while (reached.size > previousSize);

    const reachedNodes = nodes.filter((node) => reached.has(node.dataset.node));
    const reachedEdges = edges.filter((edge) => reached.has(edge[from]));
    return [...reachedNodes, ...reachedEdges.map((edge) => edge.element)];
  }

  // Dims everything except the selected nodes, their groups and their members. An empty selection dims nothing.
  function highlight(selectedNodes) {
    const members = findReachable(selectedNodes, "group", "member");
    const groups = findReachable(selectedNodes, "member", "group");
    const highlighted = new Set([...members, ...groups]);
    for (const element of graph.children) {
      element.classList.toggle("highlighted", highlighted.has(element));
    }
    graph.classList.toggle("dimmed", highlighted.size > 0);
  }

  // Scrolls only the graph's container, so that the document stays where it is.
  function centerNode(node) {
    const {x, y, width, height} = node.getBBox();
    const container = graph.parentElement;
    container.scrollTo(x + (width - container.clientWidth) / 2, y + (height - container.clientHeight) / 2);
  }

  function applyFilter() {
    const query = getQuery();
    for (const item of filterable) {
      item.hidden = !item.dataset.name.includes(query);
    }
    const visibleRoles = roles.filter((role) => !role.hidden);
    matchCount.textContent = query ? `${visibleRoles.length} of ${roles.length} roles` : "";

    if (graph) {
      const matches = findMatchingNodes();
      highlight(matches);
      if (matches.length > 0) {
        centerNode(matches[0]);
      }
    }
  }

  // Expands the target of a link, and clears the filter if that hides the target.
  function revealLinkTarget() {
    const target = document.getElementById(location.hash.slice(1));
    if (!target || target.tagName !== "DETAILS") {
      return;
    }
    if (target.hidden) {
      input.value = "";
      applyFilter();
    }
    target.open = true;
    target.scrollIntoView();
  }

  function expandForPrinting() {
    const collapsed = [...document.querySelectorAll("details:not([open])")];
    const setOpen = (open) => collapsed.forEach((details) => { details.open = open; });
    setOpen(true);
    addEventListener("afterprint", () => setOpen(false), {once: true});
  }

  input.form.hidden = false;
  input.form.addEventListener("submit", (event) => event.preventDefault());
  input.addEventListener("input", applyFilter);
  for (const node of nodes) {
    for (const type of ["mouseenter", "focus"]) {
      node.addEventListener(type, () => highlight([node]));
    }
    for (const type of ["mouseleave", "blur"]) {
      node.addEventListener(type, () => highlight(findMatchingNodes()));
    }
  }
  addEventListener("hashchange", revealLinkTarget);
  addEventListener("beforeprint", expandForPrinting);

  applyFilter();
  revealLinkTarget();
})();
