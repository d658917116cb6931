// The active site and its standby: how far that is behind, and the commands to change their roles.

import { h, fill, is, number, refusal, span, to } from "./dom.js";
import { commands } from "./overview.js";
import { recipe, roster, unknown } from "./parts.js";
import { renewed } from "./refresh.js";

const late = 5000; // milliseconds of lag that get a colour

/** @param {Element} page */
export function sites(page) {
  const body = h("div", { class: "stack airy" });
  let latest = null;
  const roles = renewed("/v1/sites", () => draw(latest));
  const draw = status => {
    latest = status;
    if (status.outdated) return fill(body, unknown("the sites"));
    const { answer, problem } = roles();
    fill(body, problem ? refusal(problem) : answer ? described(answer, status) : h("p", { class: "quiet" }, "Loading …"));
  };
  page.append(h("h1", { tabindex: -1 }, "Sites"), body);
  return { title: "Sites", draw };
}

function described(s, status) {
  const all = s.sites ?? [];
  return [
    h("div", null, s.fenced && h("p", { class: "problem", id: "fence" }, h("strong", null, `${status.node} is fenced.`), h("span", null, commands(s.fenced)))),
    h("div", { class: "columns site-cards" }, all.map(site => card(site, s))),
    h("section", null, s.pending?.length > 0 && [h("h2", null, "Pending steps"),
      h("div", { class: "warning" }, h("ul", { class: "pending" }, s.pending.map(step => h("li", null, commands(step)))))]),
    s.standby ? [h("section", null, h("h2", null, `What ${s.standby} lacks`), lagTable(s.groups ?? [])), changes(s, status)] : setUp(all, status),
  ];
}

function card({ name, nodes, away = [] }, s) {
  const part = name === s.active ? "active" : name === s.standby && "standby";
  return h("div", { class: "card stack" },
    h("div", { class: "head" }, h("h2", null, name || "Without a site"), part && h("span", { class: part === "active" ? "tag main" : "tag" }, part),
      away.length > 0 && is(2 * away.length >= nodes.length ? "unavailable" : "degraded", `${away.length} of ${nodes.length} away`)),
    h("ul", null, nodes.map(n => h("li", null, h("a", { href: to("nodes", n) }, n), away.includes(n) && [" ", is("unavailable", "away")]))));
}

function lagTable(groups) {
  if (!groups.length) return h("p", { class: "card empty" }, "You can see no groups.");
  const troubled = g => Number(!g.node || Boolean(g.reason)),
    worstFirst = groups.toSorted((a, b) => troubled(b) - troubled(a) || (b.lag_ms >= late) - (a.lag_ms >= late));
  return [roster(["Group", "Behind", "Revision", "Standby copies", "Best copy"], worstFirst.map(g =>
    [h("a", { href: to("groups", g.group) }, g.group), [lagOf(g), g.reason && h("small", null, g.reason)], number(g.revision), number(g.copies), g.node ?? "–"])),
  h("p", { class: "quiet" }, "The figures describe the best copy, which a failover would use.")];
}

function lagOf(g) {
  if (!g.node) return is("unavailable", "no copy");
  const words = g.lag ? `${span(g.lag_ms)}, ${number(g.lag)} ${g.lag === 1 ? "revision" : "revisions"}` : "nothing";
  if (g.reason) return is("degraded", g.lag ? words : "not known");
  return g.lag_ms >= late ? is("degraded", words) : words;
}

// A label may have any characters, and people paste these commands into a shell.
const word = text => /^[\w.:-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;

function changes(s, status) {
  const { nodes = [], away = [] } = s.sites.find(site => site.name === s.standby) ?? {};
  const there = status.nodes.find(n => nodes.includes(n.name) && !away.includes(n.name)),
    failover = `lockstep site failover ${word(s.standby)} --server ${word(there?.http ?? "ADDRESS")}`;
  return h("div", { class: "columns charts" },
    h("section", { class: "card stack guide" }, h("h2", null, `Switch to ${s.standby}`),
      recipe("For maintenance or a move, while both sites run. Nothing is lost, and no request fails.", `lockstep site switch ${word(s.standby)}`),
      away.length > 0 && h("p", { class: "warning" }, `A switch can't begin without ${away.join(", ")}.`)),
    h("section", { class: "card stack guide" }, h("h2", null, `Fail over to ${s.standby}`),
      recipe(`Only if ${s.active} is lost. This shows what each group would keep:`, failover + " --plan"),
      recipe([h("strong", null, `Make sure that ${s.active} is down and stays down.`), " Its last transactions may be lost, and revoked tokens may work again."], failover)));
}

function setUp(all, status) {
  const named = all.filter(site => site.name);
  return h("section", { class: "card stack guide" }, h("h2", null, "This cluster has no standby site"),
    h("p", null, "A standby keeps copies of everything in another place. Commits don't wait for it, and it can take over if the active site is lost."),
    status.nodes.some(n => !n.labels?.site) && recipe("Give every node the label site:", `lockstep node set ${status.nodes.find(n => !n.labels?.site).name} --label site=east`),
    named.length < 2 && recipe("Start the nodes of the second site:", "lockstep serve --join ADDRESS --labels site=west"),
    recipe("Name the standby:", `lockstep site standby ${named.length < 2 ? "west" : "SITE"}`));
}
