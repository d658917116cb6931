// A group's schema.

import { schemaOf } from "./api.js";
import { h, busy, grid } from "./dom.js";

export function schema(body, name) {
  const text = h("div");
  body.append(text);
  busy(null, text, async () => {
    const document = await schemaOf(name);
    const { derived } = document, procedures = Object.entries(derived?.procedures ?? {});
    const yaml = await schemaOf(name, "application/yaml");
    return h("div", { class: "stack" },
      h("section", null, h("h2", null, "Tables"), grid(["Table", "Columns", "Key", "Indexes"], Object.entries(document.tables ?? {}).map(([t, d]) =>
        [h("a", { href: `#/groups/${encodeURIComponent(name)}/tables/${encodeURIComponent(t)}` }, t), Object.entries(d.columns).map(([c, k]) => `${c} ${k.type}${k.optional ? "?" : ""}`).join(", "), d.key.join(", "), Object.keys(d.indexes ?? {}).join(", ")]), "The schema has no tables.")),
      h("section", null, h("h2", null, "Procedures"), grid(["Procedure", "Params", "Result", "Writes"], procedures.map(([p, d]) =>
        [d.private ? `${p} (private)` : h("a", { href: `#/groups/${encodeURIComponent(name)}/transact/${encodeURIComponent(p)}` }, p), Object.entries(d.params ?? {}).map(([k, t]) => `${k} ${t}`).join(", "), d.result, d.reads_only ? "no" : "yes"]), "The schema has no procedures.")),
      h("details", null, h("summary", null, "The whole document"), h("pre", { tabindex: 0, "aria-label": "The schema's document" }, yaml.replace(/^derived:\n(?: .*\n)*/m, ""))),
      h("p", { class: "quiet" }, "To change it: ", h("code", null, `lockstep schema check ${name} schema.yaml`), " previews the change, and ", h("code", null, "lockstep schema apply"), " applies it."));
  });
}
