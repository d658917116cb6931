// A chart of a result: a line over time or over many numbers, or bars for a few categories.

import { numeric } from "./cells.js";
import { h, fill, number } from "./dom.js";
import { cell } from "./values.js";

const maxBars = 30, maxPoints = 5000;
const date = /^\d{4}-\d\d(-\d\d([T ]\d\d:\d\d(:[\d.]+)?Z?)?)?$/;

// SQLite's times have no zone, but are in UTC.
const instant = text => date.test(text) ? Date.parse(text.length > 10 ? text.replace(" ", "T").replace(/Z?$/, "Z") : text) : NaN;
const amount = v => typeof v === "string" ? v.replace(/\d+/, whole => BigInt(whole).toLocaleString("en")) : (v < 0 ? "-" : "") + number(Math.abs(v));

// chart returns null unless the first column identifies the rows and another one has quantities.
export function chart(columns, rows) {
  if (rows.length < 2 || rows.length > maxPoints || columns[0].type === "json" || new Set(rows.map(r => r[0])).size < rows.length) return null;
  const measures = [...columns.keys()].filter(i => i > 0 && numeric(columns[i]) && !/(^|_)id$|^_revision$/.test(columns[i].name) && rows.some(r => r[i] !== null));
  const xs = rows.map(([x]) => numeric(columns[0]) && rows.length > maxBars ? Number(x ?? NaN) : typeof x === "string" ? instant(x) : NaN);
  const continuous = xs.every(Number.isFinite) && new Set(xs).size > 1;
  if (!measures.length || !continuous && rows.length > maxBars) return null;

  const title = h("b"), drawing = h("div"), choice = h("select", { "aria-label": "Column of the chart" }, measures.map(i => h("option", { value: i }, columns[i].name)));
  const draw = () => {
    const points = rows.map((r, i) => ({ label: r[0], x: xs[i], value: r[choice.value] })), values = points.map(p => Number(p.value));
    const low = Math.min(0, ...values), high = Math.max(low < 0 || values.some(Boolean) ? 0 : 1, ...values);
    const scale = { low, high, percent: v => (Number(v) - low) / (high - low) * 100 };
    fill(title, `${columns[choice.value].name} by ${columns[0].name}`);
    fill(drawing, continuous ? line(points, scale, title.textContent) : bars(points, scale));
  };
  choice.addEventListener("change", draw);
  draw();
  return h("figure", { class: "card" }, h("figcaption", null, title, measures.length > 1 && choice), drawing);
}

function bars(points, { percent }) {
  return h("div", { class: "bars" }, points.map(({ label, value }) => [cell(label),
    h("svg", { viewBox: "0 0 100 1", preserveAspectRatio: "none", "aria-hidden": true },
      h("rect", { x: Math.min(percent(0), percent(value)), width: Math.abs(percent(value) - percent(0)), height: 1 })),
    h("small", null, value === null ? "null" : amount(value))]));
}

// line leaves a gap for null. "h0" makes a point between two gaps visible.
function line(points, { low, high, percent }, title) {
  points.sort((a, b) => a.x - b.x);
  const first = points[0], last = points.at(-1), at = p => `${(p.x - first.x) / (last.x - first.x) * 100} ${100 - percent(p.value)}`;
  const d = points.map((p, i) => p.value === null ? "" : i > 0 && points[i - 1].value !== null ? "L" + at(p) : `M${at(p)}h0`).join("");
  return h("div", { class: "curve" }, h("div", { class: "axis" }, h("span", null, amount(high)), h("span", null, amount(low))),
    h("div", { class: "plot" }, h("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none", role: "img", "aria-label": `${title}. The table has the values.` },
      h("path", { class: "grid", d: `M0 0H100M0 ${100 - percent(0)}H100` }), h("path", { class: "one", d }))),
    h("div", { class: "axis" }, h("span", null, first.label), h("span", null, last.label)));
}
