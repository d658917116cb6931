// Shows values, and lets people enter them.

import { twoReadings } from "./cells.js";
import { verbatim, write } from "./exact.js";
import { h, field } from "./dom.js";

const invisible = /(?! )[\p{Cc}\p{Cf}\p{Z}]/gu;
const ambiguous = /^$|^["[{ ]| $|^(null|true|false|-?\d+(\.\d+)?(e[-+]?\d+)?)$/i;
const escaped = character => character.split("").map(c => "\\u" + c.charCodeAt(0).toString(16).padStart(4, "0")).join("");

// cell shows a value. Text is quoted if it looks like another value or has invisible characters.
export function cell(v, type) {
  if (v === null) return h("span", { class: "null" }, "null");
  if (v === undefined) return null;
  const text = typeof v === "string" && (["decimal", "int", "uint"].includes(type) || !ambiguous.test(v)) && !v.match(invisible) ? v : write(v).replace(invisible, escaped);
  return h("span", { class: "value", title: text.length > 30 && text }, text);
}

// param is the input of a procedure's parameter. Integers and decimals are sent as text to keep all their
// digits. Lists and maps are entered as JSON.
export function param(name, type) {
  const optional = type.endsWith("?"), plain = type.replace("?", "");
  const made = {
    bool: () => optional ? h("select", null, h("option", { value: "" }, "left out"), h("option", null, "true"), h("option", null, "false")) : h("input", { type: "checkbox" }),
    int: () => h("input", { inputmode: "numeric", placeholder: "0" }), uint: () => h("input", { inputmode: "numeric", placeholder: "0" }), double: () => h("input", { inputmode: "decimal", placeholder: "0.0" }),
    decimal: () => h("input", { inputmode: "decimal", placeholder: "0.00" }), date: () => h("input", { placeholder: new Date().toISOString().slice(0, 10) }),
    string: () => h("input"), bytes: () => h("input", { placeholder: "base64" }), timestamp: () => h("input", { placeholder: new Date().toISOString() }), duration: () => h("input", { placeholder: "1m30s" }),
  }[plain];
  const input = made ? made() : h("textarea", { rows: 4 });
  input.autocomplete = "off";
  input.spellcheck = false;
  input.addEventListener("input", () => input.setCustomValidity(twoReadings({ type: plain }, input.value) ?? ""));
  const value = () => {
    if (type === "bool") return input.checked;
    if (input.value === "" && (optional || plain !== "string")) return undefined;
    if (plain === "bool") return input.value === "true";
    if (plain === "double" && Number.isFinite(Number(input.value))) return Number(input.value);
    if (made) return input.value;
    try {
      return verbatim(input.value);
    } catch {
      return input.value; // the node says what is wrong with it
    }
  };
  return { name, input, value, element: field("param-" + name, name, type, input) };
}
