// node test/proxied.mjs PROXY GROUP COUNT writes notes through a proxy, and reads them from every kind of stream.
import assert from "node:assert/strict";
import { Client } from "lockstep-client";

const [servers, name, count] = process.argv.slice(2);
const ids = Array.from({ length: Number(count) }, (_, id) => id);
const [client, hasty] = [new Client({ servers }), new Client({ servers, timeout: 2000 })];
const group = client.group(name);

async function hasAll(items, idOf, follow) {
  const seen = [];
  for await (const item of items) if (seen.push(idOf(item)) === ids.length && follow) break;
  seen.sort((a, b) => a - b);
  assert.deepEqual(seen, ids);
}

const documents = ids.map((id) => ({ procedure: "note", params: { id, text: "x".repeat(300) } }));
await hasAll(group.stream(documents), (line) => line.error ?? line.document.params.id);
await group.files.put("zeros", new Uint8Array(3 << 20));
await hasAll(group.streamRows("notes"), (row) => row.id);
await assert.rejects(hasAll(await group.streamSql("select * from notes"), Number), { code: "incomplete" });
for (const follow of [false, true]) {
  const source = follow ? hasty.group(name) : group;
  await hasAll(source.topic("said").read({ follow }), (message) => message.value, follow);
  await hasAll(source.changes({ from: 0, follow, topics: ["said"] }), (event) => event.emitted[0].value, follow);
}
client.close();
hasty.close();
