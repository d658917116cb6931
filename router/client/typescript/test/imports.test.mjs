import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "./support.mjs";

test("no modules import each other in a circle, not even for types", () => {
  const checked = new Set();
  const visit = (file, path) => {
    assert.ok(!path.includes(file), [...path, file].join(" imports "));
    if (checked.has(file)) return;
    const source = readFileSync(join(root, "src", file), "utf8");
    for (const [, name] of source.matchAll(/"\.\/([\w-]+)\.js"/g)) visit(`${name}.ts`, [...path, file]);
    checked.add(file);
  };
  for (const file of readdirSync(join(root, "src"))) visit(file, []);
});
