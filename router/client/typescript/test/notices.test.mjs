import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "lockstep-client";
import { collect, mock, sendLines } from "./support.mjs";

test("the feed passes on what a schema change did", async (t) => {
  const empty = { time: "2026-12-17T22:45:09.120Z", changes: [], emitted: [] };
  const events = [
    { revision: 2, id: "schema:2", ...empty, schema: [{ op: "converted", table: "items", column: "price" }] },
    { revision: 3, id: "a", ...empty },
  ];
  const servers = await mock(t, (_, response) => sendLines(response, [...events, { revision: 3 }]));
  const client = new Client({ servers });
  t.after(() => client.close());
  assert.deepEqual(await collect(client.group("g").changes({ from: 1, follow: false })), events);
});
