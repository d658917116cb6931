// Builds and updates elements. Text is always inserted as text, so user data can't become markup.

const svgNames = new Set(["svg", "path", "rect"]);

// h makes an element. Attributes that are null or false are left out, as are such children.
export function h(name, attributes, ...children) {
  const e = svgNames.has(name) ? document.createElementNS("http://www.w3.org/2000/svg", name) : document.createElement(name);
  for (const [key, value] of Object.entries(attributes ?? {})) {
    if (value !== null && value !== undefined && value !== false) e.setAttribute(key, value === true ? "" : value);
  }
  e.append(...nodes(children));
  return e;
}

function nodes(children) {
  return children.flat(Infinity).filter(c => c !== null && c !== undefined && c !== false && c !== "").map(c => c instanceof Node ? c : String(c));
}

// fill sets the content of an element, but changes only what differs. That keeps the focus,
// the selection, scroll positions and open menus.
export function fill(element, ...children) {
  const wanted = document.createElement("div");
  wanted.append(...nodes(children));
  wanted.normalize();
  merge(element, wanted);
}

// A button is replaced if its action changes, so that a click in progress can't start the wrong one.
const does = e => e.nodeName === "BUTTON" ? [e.dataset.do, e.dataset.group, e.dataset.node, e.dataset.topic, e.dataset.name].join("/") : "";

function merge(old, wanted) {
  const list = [...wanted.childNodes];
  list.forEach((want, i) => {
    const have = old.childNodes[i];
    if (!have) old.append(want);
    else if (have.nodeName !== want.nodeName || have.id !== want.id || does(have) !== does(want)) have.replaceWith(want);
    else if (have.nodeType === Node.TEXT_NODE) {
      if (have.data !== want.data) have.data = want.data;
    } else {
      for (const { name } of [...have.attributes]) if (!want.hasAttribute(name) && name !== "open") have.removeAttribute(name);
      for (const { name, value } of want.attributes) if (have.getAttribute(name) !== value) have.setAttribute(name, value);
      merge(have, want);
    }
  });
  while (old.childNodes.length > list.length) old.lastChild.remove();
}

const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const three = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

export const number = n => n >= 100 || Number.isInteger(n) ? whole.format(n) : three.format(n);
export const plural = (n, one, many = one + "s") => `${number(n)} ${n === 1 ? one : many}`;
export const percent = share => share === undefined ? "?" : Math.round(share * 100) + "%";

export const size = bytes => bytes < 1e6 ? number(Math.ceil(bytes / 1e3)) + " kB" : bytes < 1e9 ? number(bytes / 1e6) + " MB" : number(bytes / 1e9) + " GB";

// binarySize is for sizes that a schema declares in KiB, MiB and so on.
export function binarySize(bytes) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"], i = Math.max(0, units.findLastIndex((_, i) => bytes >= 1024 ** i));
  return `${number(bytes / 1024 ** i)} ${units[i]}`;
}

export function span(ms) {
  if (ms < 1000) return Math.round(ms) + " ms";
  const s = Math.round(ms / 1000);
  if (s < 120) return s + " s";
  if (s < 7200) return Math.round(s / 60) + " min";
  return s < 172800 ? Math.round(s / 3600) + " h" : Math.round(s / 86400) + " days";
}

// clock shows a local time, with the date unless it is today. Its title has UTC, as in logs.
export function clock(at) {
  const t = new Date(at), today = t.toDateString() === new Date().toDateString();
  const day = today ? "" : t.toLocaleDateString("en", { month: "short", day: "numeric" }) + " ";
  return h("time", { datetime: t.toISOString(), title: t.toISOString() }, day + t.toLocaleTimeString("en", { hour12: false }));
}

const marks = {
  available: "good", committed: "good", assigned: "good", degraded: "warn", suspect: "warn", draining: "warn", joining: "warn", notice: "idle", warning: "warn",
  drained: "idle", unknown: "idle", unassigned: "warn",
};

// mark returns the class of a status. Statuses that aren't listed are bad.
export const mark = status => marks[status] ?? "bad";
export const is = (status, words) => h("span", { class: "is " + mark(status) }, words ?? status.replaceAll("_", " "));

// refusal shows a problem document, with a caret under each error that has a position.
export function refusal(problem) {
  const errors = problem.errors ?? [];
  return h("div", { class: "problem", role: "alert" },
    h("p", null, h("strong", null, problem.title ?? "The request was refused"), " ", h("code", null, problem.code)),
    errors.length ? errors.map(e => [h("p", null, e.pointer && [h("code", null, e.pointer), ": "], e.detail), e.snippet && h("pre", { class: "caret" }, e.snippet)])
      : h("p", null, problem.detail),
    /^steps\[|^return$/.test(problem.step) && h("p", null, "At ", h("code", null, problem.step)),
    problem.source?.map(s => h("p", { class: "quiet" }, h("code", null, s.file ? `${s.file}:${s.line}` : `line ${s.line}`), " ", s.place)),
    problem.retryable && h("p", { class: "quiet" }, "You can try again."));
}

// grid is a table whose first column has the row headers.
export function grid(heads, rows, empty) {
  if (!rows.length) return h("p", { class: "card empty" }, empty);
  return h("div", { class: "scroll", tabindex: 0 }, h("table", null, h("thead", null, h("tr", null, heads.map(t => h("th", { scope: "col" }, t)))),
    h("tbody", null, rows.map(([first, ...others]) => h("tr", null, h("th", { scope: "row" }, first), others.map(o => h("td", null, o)))))));
}

// to is the address of a page.
export const to = (...segments) => "#/" + segments.map(encodeURIComponent).join("/");

/** query returns the settings that have a value, with their question mark. @param {Record<string, any>} given */
export const query = given => ("?" + new URLSearchParams(Object.entries(given).filter(([, value]) => value))).replace(/\?$/, "");

// settings are those of the present page, which its address has after a question mark.
export const settings = () => new URLSearchParams(location.hash.split("?").slice(1).join("?"));

// field is an input with its name above it.
export function field(id, label, hint, input) {
  input.id = id;
  return h("div", { class: "field" }, h("label", { for: id }, label, hint && h("small", null, hint)), input);
}

/** button calls pressed, and submits no form. @param {object|null} attributes @param {string} words @param {(e: Event) => void} pressed */
export function button(attributes, words, pressed) {
  const made = h("button", { type: "button", ...attributes }, words);
  made.addEventListener("click", pressed);
  return made;
}

export function choice(id, label, names, chosen, go) {
  const select = h("select", null, names.map(n => h("option", { selected: n === chosen }, n)));
  select.addEventListener("change", () => go(select.value, select));
  return field(id, label, "", select);
}

// download saves texts as one file.
export function download(name, type, texts) {
  const href = URL.createObjectURL(new Blob(texts, { type }));
  h("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000); // the browser has read it by then
}

const latest = new WeakMap(); // place → its newest request

// busy disables a button while a request runs, and shows the result in a place. A slow answer
// never replaces that of a newer request.
export async function busy(button, place, run) {
  const request = {}, current = () => latest.get(place) === request;
  latest.set(place, request);
  if (button) button.disabled = true;
  const soon = setTimeout(() => current() && fill(place, h("p", { class: "quiet" }, "Working …")), 300); // avoids flicker
  let shown;
  try {
    shown = await run();
  } catch (refused) {
    if (!refused.problem) throw refused;
    shown = refusal(refused.problem);
  } finally {
    clearTimeout(soon);
    if (button) button.disabled = false;
  }
  if (current()) place.replaceChildren(...nodes([shown]));
}
