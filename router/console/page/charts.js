// Charts. Lines are SVG, labels are HTML.

import { h, number, clock } from "./dom.js";
import { minutes, happened } from "./recent.js";

const width = 300, height = 100; // of the drawing, which is stretched

// nice is the next round number, for the top of a scale.
function nice(most) {
  const step = 10 ** Math.floor(Math.log10(most));
  return [1, 2, 2.5, 5, 10].map(n => n * step).find(n => n >= most);
}

const classes = ["one", "two", "three", "more"];

// plot draws series over the last minutes; null is a gap. least is the smallest top of the
// scale, so that small values look small.
export function plot(title, series, { unit = "", least = 1, empty = "nothing yet" } = {}) {
  const values = series.flatMap(s => s.values).filter(v => v !== null);
  const top = nice(Math.max(least, ...values)), told = series.map(s => `${s.name} ${s.now === null ? "unknown" : number(s.now) + unit}`);
  const label = `${title}, the last ${minutes} minutes. Now: ${told.join(", ")}. Maximum: ${number(Math.max(0, ...values))}${unit}.`;
  return h("figure", null,
    h("figcaption", null, h("b", null, title), series.map((s, i) =>
      h("span", { class: series.length > 1 && "key " + classes[Math.min(i, 3)] }, s.name, " ", h("strong", null, s.now === null ? "–" : number(s.now) + unit)))),
    h("div", { class: "plot" },
      h("svg", { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: "none", role: "img", "aria-label": label },
        h("path", { class: "grid", d: `M0 0.5H${width}M0 ${height / 2}H${width}` }),
        series.length === 1 && h("path", { class: "under", d: line(series[0].values, top, true) }),
        series.map((s, i) => h("path", { class: classes[Math.min(i, 3)], d: line(s.values, top, false) }))),
      values.length ? [h("span", { class: "top", "aria-hidden": true }, number(top) + unit), h("span", { class: "half", "aria-hidden": true }, number(top / 2) + unit)]
        : h("span", { class: "note" }, empty)),
    h("div", { class: "axis", "aria-hidden": true }, h("span", null, minutes + " min ago"), h("span", null, "now")));
}

// line returns the path through the values, or the area under it if closed is set.
function line(values, top, closed) {
  const x = i => (i * width / (values.length - 1)).toFixed(1), y = v => (height - v / top * (height - 2) - .5).toFixed(1);
  let d = "", from = null;
  const close = i => { if (closed && from !== null) d += `L${x(i)} ${height}L${x(from)} ${height}Z`; from = null; };
  values.forEach((v, i) => {
    if (v === null) return close(i - 1);
    d += (from === null ? "M" : "L") + x(i) + " " + y(v);
    from ??= i;
  });
  close(values.length - 1);
  return d;
}

// lag draws how current a copy is. The scale is logarithmic: a lag of 100 revisions is barely
// visible, and each factor of ten removes a quarter. A joining copy shows its progress.
export function lag(copy) {
  const p = copy.progress, share = p ? p.revision / Math.max(1, p.of) : Math.max(.04, 1 - Math.log10(1 + copy.lag / 100) / 4);
  const kind = copy.status !== "available" ? "away" : share > .5 && !p ? "good" : "warn";
  return h("svg", { class: "lag", viewBox: "0 0 100 6", preserveAspectRatio: "none", "aria-hidden": true },
    h("rect", { class: "idle", width: 100, height: 6 }), h("rect", { class: kind, width: (100 * share).toFixed(1), height: 6 }));
}

// beat draws a node's status at each poll. Times without data stay blank, unlike downtime.
export function beat(list) {
  const most = 40, tall = { available: 14, suspect: 8, unavailable: 3 };
  return h("svg", { class: "beats", viewBox: `0 0 ${most * 4} 14`, preserveAspectRatio: "none", "aria-hidden": true },
    Array.from({ length: most }, (_, i) => {
      const status = list[list.length - most + i], high = tall[status] ?? 8;
      return status && h("rect", { class: { available: "good", unavailable: "bad" }[status] ?? "warn", x: i * 4, y: 14 - high, width: 2.6, height: high });
    }));
}

const shown = 60; // events

// events lists the events with their reasons.
export function events(group, members) {
  const list = happened(group, members);
  if (!list.length) return h("p", { class: "empty" }, "No events yet.");
  return h("ol", { class: "events", tabindex: 0, "aria-label": "Events, the newest first" }, list.slice(0, shown).map(e =>
    h("li", null, clock(e.at), h("div", null, h("p", null, h("span", { class: "is " + e.kind }, ""), " ", e.what), e.why && h("small", null, e.why)))),
    list.length > shown && h("li", null, "Earlier ones are not shown."));
}
