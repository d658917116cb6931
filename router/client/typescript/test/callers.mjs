// The driver of TestEveryCallKeepsItsCaller in ../../conformance, which describes the plan and the endings.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { json } from "node:stream/consumers";
import { sql } from "drizzle-orm";
import { Client, decimal, LockstepError, newId } from "lockstep-client";
import { drizzle } from "lockstep-client/drizzle";
import { collect } from "./support.mjs";

const plan = await json(process.stdin);
const visits = new AsyncLocalStorage();
const token = () => visits.getStore()?.token ?? plan.stranger;
const headers = async () => ({ Authorization: `Bearer ${token()}` });
const client = new Client({ servers: plan.server, ...(process.argv[2] === "token" ? { token } : { headers }) });
const group = client.group("g");
const { files } = group;
const db = drizzle(group);

const echo = (owner) => ({ procedure: "echo", params: { owner } });
const select = "select n from notes where owner = ?";
const spare = (mark) => group.topic(mark).consumer("spare");

const long = {
  "Group.call": (mark) => group.call("echo", { owner: mark }),
  "Group.transact": (mark) => group.transact({ body: "return params.d", params: { mark, d: decimal("1.5") } }),
  "Group.execute": (mark) => group.execute([{ sql: select, params: [mark] }]),
  "Group.transaction": (mark) =>
    group.transaction((tx) => tx.sql(select, [mark]).then(() => tx.sql(select, [mark])), { id: newId() }),
  "Group.certify": (mark) => group.certify((tx) => tx.row("notes", [mark, 0])),
  "Group.stream": (mark) => group.stream([echo(mark), echo(mark)], { window: 1 }),
  "Group.query": (mark) => group.query(echo(mark)),
  "Group.queryPages": (mark) => group.queryPages({ ...echo(mark), procedure: "list" }, { limit: 1 }),
  "Group.row": (mark) => group.row("notes", [mark, 0]),
  "Group.rows": (mark) => group.rows("notes", { prefix: mark, limit: 1 }),
  "Group.pages": (mark) => group.pages("notes", { prefix: mark, limit: 1 }),
  "Group.streamRows": (mark) => group.streamRows("notes", { prefix: mark }),
  "Group.sql": (mark) => group.sql(select, [mark]),
  "Group.streamSql": (mark) => group.streamSql(select, [mark]),
  "Group.changes": (mark) => group.changes({ from: 0, follow: false, topics: [mark] }),
  "Group.watch": (mark) =>
    new Promise((resolve, reject) => {
      group.watch(echo(mark), resolve, { onError: (error, ended) => ended && reject(error) });
    }),
  "Group.live": (mark) =>
    new Promise((resolve, reject) => {
      const store = group.live({ sql: select, params: [mark] });
      visits.run(undefined, store.subscribe, () => {
        const { result, error, ended } = store.getSnapshot();
        if (result) resolve();
        if (ended) reject(error);
      });
    }),
  "Files.put": (mark) => files.put(`${mark}/new`, new Uint8Array(300_000)),
  "Files.get": (mark) => files.get(`${mark}/0`),
  "Files.list": (mark) => files.list({ prefix: mark, limit: 1 }),
  "Files.uploads": (mark) => files.uploads({ prefix: mark }),
  "Topic.read": (mark) => group.topic(mark).read({ from: "end" }),
  "Consumer.work": (mark) => {
    const stop = new AbortController();
    const consumer = group.topic(mark).consumer("worker");
    return consumer.work(() => stop.abort(), { signal: stop.signal, onError: assert.fail });
  },
  "Drizzle's read": (mark) => db.all(sql`select ${mark}`).execute(),
  "Drizzle's transaction": (mark) => db.transaction((tx) => tx.all(sql`select ${mark}`), { id: newId() }),
  "Drizzle's batch": (mark) => db.batch([db.run(sql`delete from notes where owner = ${mark} and n = 9`)]),
};

/** A node may refuse these. */
const short = {
  "Client.tasks": (mark) => client.tasks({ group: mark }),
  "Client.session": (mark) => client.session({ role: mark }),
  "Client.request": (mark) => client.request("GET", `/v1/groups/${mark}`),
  "Group.across": (mark) => group.across([{ group: "g", ...echo(mark) }]),
  "Group.topics": (mark) => client.group(mark).topics(),
  "Files.cancelUpload": (mark) => files.cancelUpload(mark, mark),
  "Topic.append": (mark) => group.topic(mark).append({ value: 1 }),
  "Topic.consumers": (mark) => group.topic(mark).consumers(),
  "Consumer.seek": (mark) => spare(mark).seek("end"),
  "Consumer.discard": (mark) => spare(mark).discard([1]),
  "Task.release": (mark) => client.task(mark).release(1),
  "Task.hold": (mark) => {
    let failures = 0; // there is no such task, so it asks again
    const onError = (error) => ++failures === 2 && assert.fail(error);
    return client.task(mark).hold(assert.fail, { node: "n1", lease: 12_000, onError });
  },
};
for (const name of ["outcome", "commit", "abort"]) short[`Group.${name}`] = (mark) => group[name](mark);
for (const name of ["stat", "remove"]) short[`Files.${name}`] = (mark) => files[name](mark);
for (const name of ["info", "put", "delete"]) short[`Task.${name}`] = (mark) => client.task(mark)[name]({});
for (const name of ["put", "info", "delete", "pause", "resume", "redrive", "dead", "receive"]) {
  short[`Consumer.${name}`] = (mark) => spare(mark)[name]();
}
for (const name of ["ack", "ackAndReceive", "retry", "release", "extend"]) {
  short[`Consumer.${name}`] = (mark) => spare(mark)[name]([mark]);
}

const kinds = { ...long, ...short };
const sendNothing = ["constructor", "createTransport", "close", "forgetToken", "group", "task", "topic", "consumer"];
for (const handle of [Client.prototype, client, group, files, group.topic("t"), spare("t"), client.task("t")]) {
  for (const name of Object.getOwnPropertyNames(Object.getPrototypeOf(handle))) {
    const kind = `${handle.constructor.name}.${name}`;
    assert.ok(kind in kinds || sendNothing.includes(name), `add ${kind} to the calls in this file`);
  }
}

async function codeOf(call, { mark, first, later }) {
  const visit = { token: first };
  try {
    const made = visits.run(visit, call, mark);
    visit.token = later;
    const result = await made;
    if (result?.[Symbol.asyncIterator]) await collect(result);
    return "ok";
  } catch (error) {
    const refusal = error instanceof LockstepError ? error : error.cause; // Drizzle wraps it
    if (!refusal?.status) throw error;
    return refusal.code;
  }
}

const endings = Object.entries(kinds).flatMap(([kind, call]) =>
  plan.visitors.map(async (visitor) => ({ kind, long: kind in long, code: await codeOf(call, visitor) })),
);
console.log(JSON.stringify(await Promise.all(endings)));
client.close();
