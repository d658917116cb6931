// JSON whose integers keep all their digits. Integers too large for a JavaScript number become
// BigInts, because a balance must never be rounded.

// The prefix is random, so that no user's text begins with it.
const mark = crypto.getRandomValues(new Uint32Array(4)).join(".") + ":";
const parts = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?/g; // strings and numbers
const marked = new RegExp(`"${mark.replaceAll(".", "\\.")}([-+.eE\\d]+)"`, "g");

const large = part => /^-?[1-9]\d{15,}$/.test(part) && !Number.isSafeInteger(Number(part));

export function read(text) {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  return JSON.parse(text.replace(parts, part => large(part) ? `"${mark}${part}"` : part),
    (_, value) => typeof value === "string" && value.startsWith(mark) ? BigInt(value.slice(mark.length)) : value);
}

// verbatim checks JSON that a person has typed, and returns a value that write turns into the same numbers.
// A decimal inside a list must not pass through a double.
export function verbatim(text) {
  JSON.parse(text);
  return JSON.parse(text.replace(parts, part => part[0] === '"' ? part : `"${mark}${part}"`));
}

export const write = (value, space) =>
  JSON.stringify(value, (_, v) => typeof v === "bigint" ? mark + v : v, space)?.replace(marked, "$1");
