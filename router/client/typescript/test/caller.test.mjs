// Cases beside those of callers.mjs, which makes every kind of call.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { sqliteTable, text } from "drizzle-orm/sqlite-core";
import { Client } from "lockstep-client";
import { drizzle } from "lockstep-client/drizzle";
import { succession } from "../dist/succession.js";
import { collect, eventually, mock, problem, sendJson } from "./support.mjs";

const shared = JSON.parse(readFileSync(new URL("../../testdata/succession.json", import.meta.url)));
const tokenOf = (name) => shared.headers[name].slice("Bearer ".length);
const visitor = new AsyncLocalStorage();
const headers = () => ({ authorization: shared.headers[visitor.getStore()] });

/** Its node answers everything with the name of the request's token. */
async function start(t, options) {
  const expired = new Set();
  const polls = [];
  const servers = await mock(t, (request, response) => {
    const who = Object.keys(shared.headers).find((name) => shared.headers[name] === request.headers.authorization);
    if (expired.has(who)) return sendJson(response, problem("unauthenticated"), 401);
    const answer = { revision: 1, result: who, columns: [{ name: "who", type: "string" }], rows: [[who]] };
    if (!request.url.includes("/watch")) return sendJson(response, answer);
    const { queries } = JSON.parse(request.body);
    if (queries.every(({ hash }) => hash === who)) return;
    polls.push(`${who}: ${queries.length}`);
    sendJson(response, { revision: 1, results: queries.map(() => ({ hash: who, answer })) });
  });
  const client = new Client({ servers, ...options });
  t.after(() => client.close());
  const group = client.group("g");
  const who = async () => (await group.sql("select")).rows[0].who;
  const watched = (name) =>
    new Promise((done) => visitor.run(name, () => group.watch({}, ({ result }) => done(result))));
  return { client, group, expired, polls, who, watched };
}

test("which token may succeed which", () => {
  for (const { held, offered, allowed } of shared.cases) {
    assert.equal(succession(shared.headers[held], shared.headers[offered]), allowed, `${held}, ${offered}`);
  }
});

test("only watches with the very same token share a poll", async (t) => {
  const { watched, polls } = await start(t, { headers });
  const names = ["ann", "bob", "ann", "ann renewed"];
  assert.deepEqual(await Promise.all(names.map(watched)), names);
  assert.deepEqual(polls.sort(), ["ann renewed: 1", "ann: 2", "bob: 1"]);
});

test("a hook sees the context of each watch and iterator", async (t) => {
  const { group, watched } = await start(t, { fetch: (url, init) => fetch(url, { ...init, headers: headers() }) });
  assert.deepEqual(await Promise.all(["ann", "bob"].map(watched)), ["ann", "bob"]);
  const rows = visitor.run("ann", () => group.rows("t"));
  assert.deepEqual(await visitor.run("bob", collect, rows), [["ann"]]);
});

test("a page changes its user", async (t) => {
  let user = "ann";
  const { client, group, who } = await start(t, { token: async () => tokenOf(user) });
  const [shown, hidden] = [group.live({}), group.live({})];
  shown.subscribe(() => {});
  const hide = hidden.subscribe(() => {});
  await eventually("the results", () => hidden.getSnapshot().result);
  hide();
  const running = group.rows("t");
  user = "bob";
  client.forgetToken();
  const { result, error, ended } = shown.getSnapshot();
  assert.deepEqual([result, error.code, ended, hidden.getSnapshot()], [undefined, "cancelled", true, {}]);
  assert.deepEqual([await who(), await collect(running)], ["bob", [["ann"]]]);
  shown.subscribe(() => {});
  await eventually("the new user's result", () => shown.getSnapshot().result?.result === "bob");
});

test("the former user's late token doesn't become the client's", async (t) => {
  let arrive;
  const tokens = [new Promise((resolve) => (arrive = resolve)), Promise.resolve(tokenOf("bob"))];
  const { client, who } = await start(t, { token: () => tokens.shift() });
  const first = who();
  client.forgetToken();
  assert.equal(await who(), "bob");
  arrive(tokenOf("ann"));
  assert.deepEqual([await first, await who()], ["ann", "bob"]);
});

test("a call whose token is refused doesn't continue as the next user", async (t) => {
  for (const [former, next, forgets] of [
    ["ann", "bob", false],
    ["plain", "other plain", true],
  ]) {
    let user = former;
    const { client, expired, who } = await start(t, { token: async () => tokenOf(user) });
    expired.add(former);
    const running = who();
    user = next;
    if (forgets) client.forgetToken();
    await assert.rejects(running, { code: "unauthenticated", message: /another user/ });
    assert.equal(await who(), next);
  }
});

test("Drizzle's cache gives nobody another user's rows", async (t) => {
  const warn = t.mock.method(console, "warn", () => {});
  const kept = new Map();
  const cache = { strategy: () => "all", get: (key) => kept.get(key), put: (key, rows) => kept.set(key, rows) };
  const table = sqliteTable("t", { who: text() });
  const db = drizzle((await start(t, { headers })).group, { cache });
  for (const who of ["ann", "bob"]) {
    assert.deepEqual(await visitor.run(who, async () => await db.select().from(table).$withCache()), [{ who }]);
  }
  const fixed = drizzle((await start(t, { token: tokenOf("ann") })).group, { cache });
  await fixed.select().from(table).$withCache();
  assert.deepEqual([kept.size, warn.mock.callCount()], [1, 1]);
});
