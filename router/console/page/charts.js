// Charts over time, and the small drawings of lag, heartbeats and events.

import { h, fill, number, clock, settings } from "./dom.js";
import { uPlot } from "./lib-chart.js";
import { happened } from "./happenings.js";
import { edges } from "./recent.js";

const ranges = { "5m": [5, "5 min"], "15m": [15, "15 min"], "1h": [60, "1 hour"] };
const height = 150;
// Lines differ in their dashes too, so they don't depend on colour.
const looks = [["one", "--accent", []], ["two", "--text", [6, 3]], ["three", "--good", [2, 3]], ["more", "--edge", []]];
const look = i => looks[Math.min(i, looks.length - 1)];
const colour = name => () => getComputedStyle(document.documentElement).getPropertyValue(name);
const time = (at, more) => new Date(at).toLocaleTimeString("en", { hourCycle: "h23", hour: "2-digit", minute: "2-digit", ...more });

/** remember keeps a setting in the address, without opening the page again. @param {string} name @param {string} value */
export function remember(name, value) {
  const all = settings();
  if (value) all.set(name, value);
  else all.delete(name);
  history.replaceState(null, "", (location.hash.split("?")[0] || "#/") + (all.size ? "?" + all : ""));
}

/**
 * charts makes a section of charts with one time range. load gets the minutes and the edges of the range,
 * and returns each chart's lines as {name, values, now}. A value of null is a gap.
 * @param {{title: string, unit?: string, least: number, empty?: string}[]} kinds least is the smallest top of the scale, so that small values look small
 * @returns {{element: Element, draw(load: Function): void, leave(): void}}
 */
export function charts(kinds) {
  let range = Object.hasOwn(ranges, settings().get("range")) ? settings().get("range") : "5m", latest = () => [];
  const all = kinds.map(chart), choices = h("div", { class: "ranges end", role: "radiogroup", "aria-label": "Time range" }, Object.entries(ranges).map(([value, [, words]]) =>
    h("label", null, h("input", { type: "radio", name: "range", value, checked: value === range }), words)));
  const draw = load => {
    const [minutes] = ranges[range], times = edges(minutes);
    latest = load;
    load(minutes, times).forEach((lines, i) => all[i].show(times.slice(1), lines));
  };
  choices.addEventListener("change", e => {
    range = e.target.value;
    remember("range", range);
    draw(latest);
  });
  const element = h("section", null, h("div", { class: "head" }, h("h2", null, "Traffic"), choices), h("div", { class: "columns charts" }, all.map(c => c.element)));
  return { element, draw, leave: () => all.forEach(c => c.leave()) };
}

// chart is one of them. Its caption has the present values, or those at the time that the pointer or the arrow keys pick.
function chart({ title, unit = "", least, empty = "nothing yet" }) {
  const caption = h("figcaption", null, h("b", null, title)), note = h("span", { class: "note" });
  const area = h("div", { class: "chart", tabindex: 0, role: "slider", "aria-label": `${title}: the time whose values are shown`, "aria-valuenow": 0 }, note);
  let plot = null, times = [], lines = [], picked = null; // an index of times
  const amount = v => v === null || v === undefined ? "–" : number(v) + unit;
  const tell = () => {
    const value = l => amount(picked === null ? l.now : l.values[picked]), when = picked === null ? "now" : time(times[picked], { second: "2-digit" });
    fill(caption, h("b", null, title), h("span", { class: "when" }, when),
      lines.map((l, i) => h("span", { class: lines.length > 1 && "key " + look(i)[0] }, l.name, " ", h("strong", null, value(l)))));
    area.setAttribute("aria-valuenow", picked ?? times.length);
    area.setAttribute("aria-valuetext", `${when}: ${lines.map(l => `${l.name} ${value(l)}`).join(", ")}`);
  };
  const point = i => plot?.setCursor(i >= times.length ? { left: -10, top: -10 } : { left: Math.max(0, plot.valToPos(times[Math.max(0, i)], "x")), top: 1 });
  area.addEventListener("keydown", e => {
    const from = picked ?? times.length,
      to = { ArrowLeft: from - 1, ArrowRight: from + 1, PageDown: from - 10, PageUp: from + 10, Home: 0, End: Infinity, Escape: Infinity }[e.key];
    if (to === undefined || e.altKey || e.metaKey) return;
    e.preventDefault();
    point(to);
  });
  area.addEventListener("blur", () => point(Infinity));
  const fit = () => plot?.setSize({ width: area.clientWidth, height }), sizes = new ResizeObserver(fit), theme = matchMedia("(prefers-color-scheme: dark)");
  sizes.observe(area);
  theme.addEventListener("change", fit);
  return {
    element: h("figure", { class: "card" }, caption, area),
    show(newTimes, newLines) {
      [times, lines] = [newTimes, newLines];
      if (plot?.series.length !== lines.length + 1) {
        plot?.destroy();
        plot = new uPlot(options(area.clientWidth, lines.length, least, u => { picked = u.cursor.idx ?? null; tell(); }), [], area);
      }
      plot.setData([times, ...lines.map(l => l.values)]);
      fill(note, lines.every(l => !l.now && l.values.every(v => v === null)) && empty);
      tell();
    },
    leave() {
      sizes.disconnect();
      theme.removeEventListener("change", fit);
      plot?.destroy();
    },
  };
}

function options(width, count, least, moved) {
  const axis = { stroke: colour("--quiet"), font: "12px " + getComputedStyle(document.body).fontFamily, ticks: { show: false }, gap: 4 };
  const short = new Intl.NumberFormat("en", { notation: "compact" });
  return {
    width, height, ms: 1, padding: [8, 16, 0, 0], legend: { show: false }, hooks: { setCursor: [moved] },
    cursor: { y: false, drag: { x: false, y: false } },
    scales: { y: { range: (_, __, most) => [0, Math.max(least, 1.1 * most)] } },
    axes: [
      { ...axis, size: 24, space: 60, incrs: [1, 2, 5, 10, 15, 30].map(n => n * 60000), grid: { show: false }, values: (_, marks) => marks.map(at => time(at)) },
      { ...axis, size: 42, space: 32, grid: { stroke: colour("--line"), width: 1 }, values: (_, marks) => marks.map(short.format) },
    ],
    series: [{}, ...Array.from({ length: count }, (_, i) => ({
      stroke: colour(look(i)[1]), dash: look(i)[2].map(n => n * devicePixelRatio), width: 1.5, fill: count === 1 ? colour("--accent-soft") : undefined,
      points: { show: false, size: 4, filter: (u, line) => [...u.data[line].keys()].filter(j => isAlone(u.data[line], j)) },
    }))],
  };
}

// A value without neighbours makes no line, so it gets a dot.
const isAlone = (values, i) => values[i] !== null && (values[i - 1] ?? values[i + 1] ?? null) === null;

// lag draws how current a copy is. The scale is logarithmic: a lag of 100 revisions is barely
// visible, and each factor of ten removes a quarter. A joining copy shows its progress.
export function lag(copy) {
  const p = copy.progress, share = p ? p.revision / Math.max(1, p.of) : Math.max(.04, 1 - Math.log10(1 + copy.lag / 100) / 4);
  const kind = copy.status !== "available" ? "away" : share > .5 && !p ? "calm" : "warn";
  return h("svg", { class: "lag", viewBox: "0 0 100 6", preserveAspectRatio: "none", "aria-hidden": true },
    h("rect", { class: "idle", width: 100, height: 6 }), h("rect", { class: kind, width: (100 * share).toFixed(1), height: 6 }));
}

// beat draws a node's status at each poll. Times without data stay faint, unlike downtime.
export function beat(list) {
  const most = 40, tall = { available: 14, suspect: 8, unavailable: 3 };
  return h("svg", { class: "beats", viewBox: `0 0 ${most * 4} 14`, preserveAspectRatio: "none", "aria-hidden": true },
    Array.from({ length: most }, (_, i) => {
      const status = list[list.length - most + i], high = tall[status] ?? 8;
      if (!status) return h("rect", { class: "idle", x: i * 4, y: 13, width: 2.6, height: 1 });
      return h("rect", { class: { available: "calm", unavailable: "bad" }[status] ?? "warn", x: i * 4, y: 14 - high, width: 2.6, height: high });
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
