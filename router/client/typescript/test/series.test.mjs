import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { groupFor } from "lockstep-client";

const shared = JSON.parse(readFileSync(new URL("../../testdata/series.json", import.meta.url), "utf8"));

test("groupFor agrees with the other clients", () => {
  assert.ok(shared.cases.length > 0);
  for (const { series, count, key, group } of shared.cases) assert.equal(groupFor(series, count, key), group, key);
});

test("groupFor refuses what another client would read differently", () => {
  for (const count of [...shared.refused_counts, 1.5, "16", undefined]) {
    assert.throws(() => groupFor("shop", count, "acme"), RangeError);
  }
  for (const key of [42, 42n, undefined, "\ud83d"]) assert.throws(() => groupFor("shop", 16, key), TypeError);
});
