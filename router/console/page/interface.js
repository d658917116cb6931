// The reference of the HTTP API, generated from the node's OpenAPI description.

import { call } from "./api.js";
import { h, busy, grid } from "./dom.js";

const methods = ["get", "post", "put", "patch", "delete"];

export function http(page) {
  const place = h("div", { class: "stack" }), text = h("input", { id: "find", type: "search", autocomplete: "off", spellcheck: "false", placeholder: "transactions" });
  page.append(h("h1", { tabindex: -1 }, "HTTP interface"),
    h("p", { class: "quiet" }, "You can generate clients from ", h("a", { href: "/openapi.yaml" }, "/openapi.yaml"), "."),
    h("form", { class: "row" }, h("div", { class: "field" }, h("label", { for: "find" }, "Search"), text)), place);
  let description = null;
  const found = () => told(description, text.value.toLowerCase().split(/\s+/).filter(Boolean));
  const draw = () => description && place.replaceChildren(...found());
  page.querySelector("form").addEventListener("submit", e => e.preventDefault());
  text.addEventListener("input", draw);
  busy(null, place, async () => {
    description = await call("GET", "/openapi.yaml");
    return found();
  });
  return { title: "HTTP interface" };
}

function told(description, words) {
  const all = Object.entries(description.paths).flatMap(([path, item]) => methods.filter(m => item[m]).map(m => ({ path, method: m.toUpperCase(), ...item[m], parameters: [...item.parameters ?? [], ...item[m].parameters ?? []].map(p => resolved(description, p)) })));
  const found = all.filter(o => words.every(w => [o.method, o.path, o.summary, o.description].join(" ").toLowerCase().includes(w)));
  if (!found.length) return [h("p", { class: "card empty" }, "Nothing was found.")];
  return description.tags.map(tag => [tag, found.filter(o => o.tags.includes(tag.name))]).filter(([, list]) => list.length)
    .map(([tag, list]) => h("section", { class: "stack" }, h("h2", null, tag.description), list.map(o => operation(description, o))));
}

const resolved = (description, it) => it.$ref ? it.$ref.replace("#/", "").split("/").reduce((at, name) => at[name], description) : it;

function operation(description, o) {
  return h("details", { class: "card" }, h("summary", null, h("code", null, o.method, " ", o.path), " ", o.summary),
    h("div", { class: "stack" }, h("p", null, o.description ?? ""),
      o.parameters.length > 0 && grid(["Parameter", "In", "Meaning"], o.parameters.map(p => [h("code", null, p.name), p.in, p.description ?? ""])),
      o.requestBody && h("p", null, "Request body: ", kinds(resolved(description, o.requestBody)), "."),
      h("p", null, "Responses: ", Object.entries(o.responses).filter(([status]) => status !== "default").map(([status, r]) => [h("code", null, status), " ", answer(resolved(description, r)), ". "]))));
}

// The description keeps media types beside the default in x-other-content, because code generators can't handle them.
const kinds = body => Object.keys({ ...body.content, ...body["x-other-content"] }).join(" or ");

const answer = r => kinds(r) ? `${r.description} (${kinds(r)})` : r.description;
