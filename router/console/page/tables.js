// A group's tables: one view of one table, and the panel of a row. The address has all of their state.

import { addRows } from "./csvadd.js";
import { h, fill, is, number, plural, refusal, settings, to, choice } from "./dom.js";
import { write } from "./exact.js";
import { keepCurrent } from "./feed.js";
import { exportView } from "./rowexport.js";
import { rowGrid } from "./rowgrid.js";
import { rowPanel } from "./rowpanel.js";
import { tablesOf } from "./tableschema.js";
import { addressOf, filterPrefix, search, viewOf } from "./tableview.js";

const retryMs = 2000;

/** tables is the page. It starts again if the definitions of the tables change. */
export function tables(body, group, [wanted, part], state) {
  let shown, known, version, timer, left = false;
  async function load() {
    clearTimeout(timer);
    try {
      const all = await tablesOf(group);
      if (left || write(all) === known) return;
      if (shown?.editing()) return later();
      shown?.leave();
      known = write(all);
      shown = open(body, all, wanted, part, load);
    } catch (refused) {
      if (!refused.problem) throw refused;
      if (!known) fill(body, refusal(refused.problem));
      if (refused.problem.retryable && !left) later();
    }
  }
  const later = () => { timer = setTimeout(load, retryMs); };
  load();
  return {
    draw(g, status) {
      if (version !== undefined && version !== g.schema_version) load();
      version = g.schema_version;
      // Reading rows needs no right to the status.
      shown?.doubt(status.outdated ? state.problem.code !== "forbidden" : ["no_primary", "no_quorum", "held"].includes(g.status));
    },
    objects: () => shown?.objects(),
    leave() {
      left = true;
      clearTimeout(timer);
      shown?.leave();
    },
  };
}

function open(body, all, wanted, part, reload) {
  const table = wanted ? all.find(t => t.name === wanted) : all[0];
  if (table && part !== "add") return browse(body, all, table, reload);
  body.replaceChildren(table ? addRows(table) : h("p", { class: "card empty" },
    all.length ? [`There is no table ${wanted} that you may read. `, all.map(t => [h("a", { href: addressOf(t, {}) }, t.name), " "])]
      : ["The schema has no tables that you may read. ", h("code", null, "lockstep schema apply"), " adds tables."]));
  return null;
}

const syntax = [
  ["ann", "text that contains it, in upper or lower case (A to Z); other types equal it"], ["=Ann", "exactly this value; an index makes it fast"],
  ["!=0  >5  >=5  <5  <=5", "comparisons"], ["10..20", "both ends and all between; not for text"], ["2026-03-01", "for a timestamp, that whole day in UTC"],
  ["null  !=null", "no value, any value"], ['""  "null"', "exactly the text in the quotes"],
];

function toolbar(all, table, exported) {
  const save = h("button", { id: "export" }, "Export …"), explain = h("button", { "aria-expanded": "false" }, "Filter help");
  const help = h("dl", { class: "card facts syntax", hidden: true }, syntax.map(([text, means]) => [h("dt", null, h("code", null, text)), h("dd", null, means)]));
  explain.addEventListener("click", () => explain.setAttribute("aria-expanded", !help.toggleAttribute("hidden")));
  save.addEventListener("click", exported);
  return [h("div", { class: "row" }, choice("table", "Table", all.map(t => t.name), table.name, (name, select) => {
    select.value = table.name; // an unsaved edit may keep this page open
    location.hash = to("groups", table.group, "tables", name);
  }),
    h("div", { class: "buttons tools" }, explain, h("a", { class: "button", id: "add", "data-needs": "write", href: addressOf(table, {}) + "/add" }, "Add rows from CSV"), save)), help];
}

// browse shows a table. Changes of its settings keep the page, and with it the focus and an edit in progress.
function browse(body, all, table, reload) {
  const link = changes => addressOf(table, { ...Object.fromEntries(settings()), ...changes }), go = changes => visit(link(changes));
  const grid = rowGrid(table, link, go), state = h("div", { class: "line" }), notes = h("div", { class: "stack" }), pages = h("div", { class: "buttons" }), side = h("div");
  const page = h("div", { class: "browser" }, h("div", { class: "stack" }, state, grid.element, notes, pages), side);
  const now = { view: null, result: null, problem: null, feed: "live", doubted: false, pinned: false, behind: false, searching: false };
  let viewed, panel, work = new AbortController(), left = false;
  const resume = () => watch();

  function draw(flash) {
    grid.head(settings(), now.view, now.problem?.column);
    grid.rows(now.result?.rows ?? [], settings().get("row"), flash);
    fill(state, summary(now, table, settings().get("row")));
    fill(notes, remarks(now));
    const focused = pages.contains(document.activeElement);
    fill(pages, pager(now, link));
    if (focused && !pages.contains(document.activeElement)) (pages.querySelector("a") ?? grid.element).focus();
  }

  // read returns the revision from which changes matter. It doesn't repeat a search that needed the user to go on.
  async function read(signal, event, earlier) {
    if (event?.schema) reload();
    if (event) now.behind = now.pinned;
    const again = Boolean(now.result);
    try {
      const [result, revision] = await Promise.all([now.view && (!now.pinned || earlier) ? search(now.view, signal, earlier) : null, panel?.refresh(signal)]);
      if (signal.aborted) return null;
      if (result) Object.assign(now, { result, pinned: Boolean(earlier || result.next), searching: false });
      if (now.view) now.problem = null;
      draw(again && !earlier);
      const oldest = Math.min(now.behind ? Infinity : now.result?.revision ?? Infinity, revision ?? Infinity);
      return oldest === Infinity ? null : oldest;
    } catch (refused) {
      if (!refused.problem) throw refused;
      if (signal.aborted) return null;
      Object.assign(now, { problem: refused.problem, searching: false });
      if (!refused.problem.retryable) reload(); // the schema may have changed
      draw();
      return null;
    }
  }

  // watch pauses in a hidden tab, because a browser has only six connections to a node for all its tabs.
  function watch(earlier) {
    work.abort();
    if (left || document.hidden && now.result) return;
    const { signal } = work = new AbortController();
    const refresh = event => read(signal, event, earlier).finally(() => { earlier = null; });
    now.searching = Boolean(earlier);
    keepCurrent(table, refresh, feed => { now.feed = feed; draw(); }, signal);
  }

  function show() {
    const given = settings(), row = given.get("row"), closed = panel?.key;
    given.delete("row");
    if (String(given) !== viewed) {
      viewed = String(given);
      Object.assign(now, { view: null, result: null, problem: null, pinned: false, behind: false });
      try {
        now.view = viewOf(table, given);
      } catch (refused) {
        if (!refused.problem) throw refused;
        now.problem = refused.problem;
      }
    }
    if (row !== (closed ?? null)) {
      panel?.leave();
      panel = row === null ? null : rowPanel(all, table, row, { close: () => go({ row: null }), changed: resume });
      side.replaceChildren(...panel ? [panel.element] : []);
      if (panel) panel.focus();
      else grid.focus(closed);
    }
    draw();
    watch();
  }

  function visit(address) {
    if (new URLSearchParams(address.split("?")[1]).get("row") !== settings().get("row") && panel?.objects()) return;
    if (address !== location.hash) history.pushState(null, "", address);
    show();
  }

  page.addEventListener("click", e => {
    const here = e.target.closest("a[data-here]"), action = e.target.closest("button")?.id;
    if (here && !(e.ctrlKey || e.metaKey || e.shiftKey)) {
      e.preventDefault();
      visit(here.getAttribute("href"));
    } else if (action === "search-on" && !now.searching || action === "search-again") {
      if (action === "search-again") now.pinned = now.behind = false;
      watch(now.pinned && now.result);
      draw();
    }
  });
  document.addEventListener("visibilitychange", resume);
  body.replaceChildren(...toolbar(all, table, () => exportView(table, settings())), page);
  show();
  return {
    editing: () => panel?.editing(),
    objects: () => panel?.objects(),
    doubt(doubted) {
      if (doubted === now.doubted) return;
      now.doubted = doubted;
      draw();
      watch();
    },
    leave() {
      left = true;
      document.removeEventListener("visibilitychange", resume);
      work.abort();
      panel?.leave();
    },
  };
}

// summary says how many rows there are, and whether they are current.
function summary({ view, result, problem, feed, doubted, pinned, behind }, table, row) {
  const narrowed = problem && !view || [...settings().keys()].some(name => name.startsWith(filterPrefix));
  const state = problem || doubted ? is("warning", "Not current") : pinned ? is("notice", behind ? "The table has changed since" : "Not live")
    : feed === "live" ? is("available", "Live") : is("notice", "Read every few seconds");
  return [
    h("span", { class: "quiet", id: "count" }, result ? counted(result, view) : !problem && "Reading …"),
    h("span", { class: "buttons" }, narrowed && h("a", { href: addressOf(table, { row }), "data-here": true, id: "clear" }, "Clear the filters"),
      behind && h("button", { class: "small", id: "search-again" }, "Search again"), h("span", { id: "live", role: "status" }, result && state)),
  ];
}

// counted never lets the rows of one page pass for all.
function counted({ rows, next, more, revision }, view) {
  const isOnePage = more || view?.after || view?.before;
  const part = next ? " so far," : isOnePage ? " on this page," : "";
  return `${plural(rows.length, "row")}${part} at revision ${number(revision)}`;
}

function remarks({ view, result, problem, searching }) {
  const empty = () => view.after || view.before ? "There are no more rows." : view.conditions.length ? "No row matches the filters." : "The table has no rows yet.";
  return [
    problem && refusal(problem),
    result?.next && h("p", { class: "warning", role: "status" }, `The search is not finished: it has read ${plural(result.read, "row")}, and more may match. `,
      h("button", { class: "small", id: "search-on" }, searching ? "Searching …" : "Search on")),
    result && !result.next && !result.rows.length && !problem && h("p", { class: "card empty" }, empty()),
  ];
}

// pager links to pages by the position of a row, so a link stays right when rows come and go.
function pager({ view, result }, link) {
  if (!view) return null;
  const rows = result?.rows ?? [], paged = Boolean(view.after || view.before);
  const step = (id, words, changes) => h("a", { id, class: "button", "data-here": true, "aria-disabled": !changes && "true",
    href: changes ? link({ after: null, before: null, ...changes }) : location.hash }, words);
  if (result && !paged && !result.more) return null;
  return [
    step("first", "First", paged && {}),
    step("previous", "Previous", rows.length && (view.before ? result.more : paged) && { before: view.position(rows[0]) }),
    step("next", "Next", rows.length && (view.before || result.more) && { after: view.position(rows.at(-1)) }),
  ];
}
