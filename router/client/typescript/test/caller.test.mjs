// Cases beside those of callers.mjs, which makes every kind of call.
import assert from "node:assert/strict";
import { AsyncLocalStorage, AsyncResource, createHook, executionAsyncResource } from "node:async_hooks";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { sqliteTable, text } from "drizzle-orm/sqlite-core";
import { Client } from "lockstep-client";
import { drizzle } from "lockstep-client/drizzle";
import { captureWith } from "../dist/context.js";
import { succession } from "../dist/succession.js";
import { collect, eventually, mock, problem, sendJson } from "./support.mjs";

const shared = JSON.parse(readFileSync(new URL("../../testdata/succession.json", import.meta.url)));
const tokenOf = (name) => shared.headers[name].slice("Bearer ".length);
const visitor = new AsyncLocalStorage();
const outsideAnyContext = AsyncLocalStorage.snapshot(); // the test runner has a context of its own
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

const visitorsToken = async () => tokenOf(visitor.getStore());
const visit = (names, call) => Promise.all(names.map((name) => visitor.run(name, call)));

test("an async token function gives each visitor their own session", async (t) => {
  const { client, who } = await start(t, { token: visitorsToken });
  const names = ["ann", "bob", "no user", "plain"];
  assert.deepEqual(await visit(names, who), names);
  client.forgetToken();
  for (const name of names.toReversed()) assert.equal(await visitor.run(name, who), name);
});

test("visitors don't share tokens that show no user", async (t) => {
  const tokens = { ...shared.headers, jwt: "Bearer eyJh.eyJi.c", "other jwt": "Bearer eyJh.eyJj.d" };
  const servers = await mock(t, (request, response) =>
    sendJson(response, { revision: 1, result: request.headers.authorization }),
  );
  const lookUp = () => tokens[visitor.getStore() ?? "plain"].slice("Bearer ".length);
  for (const token of [lookUp, async () => lookUp(), () => setImmediate().then(lookUp)]) {
    for (const names of [
      ["plain", "other plain"],
      ["jwt", "other jwt"],
      ["no user", "no user, another issuer"],
    ]) {
      for (const warmedUp of [false, true]) {
        const client = new Client({ servers, token, batches: false });
        t.after(() => client.close());
        const sent = async () => (await client.group("g").query({})).result;
        if (warmedUp) assert.equal(await sent(), tokens.plain); // the service's own call
        const own = names.map((name) => tokens[name]);
        assert.deepEqual(await visit(names, sent), own);
        assert.equal(await sent(), tokens.plain);
      }
    }
  }
});

test("visitors with plain tokens have their own watches", async (t) => {
  const { watched } = await start(t, { token: visitorsToken });
  const names = ["plain", "other plain"];
  assert.deepEqual(await Promise.all(names.map(watched)), names);
});

test("a program may keep its visitor with a hook of its own", async (t) => {
  const key = Symbol("visitor");
  const present = () => executionAsyncResource()[key];
  const hook = createHook({ init: (_id, _type, _trigger, made) => Object.assign(made, { [key]: present() }) }).enable();
  t.after(() => hook.disable());
  const { who } = await start(t, { token: async () => tokenOf(present()) });
  for (const name of ["plain", "other plain"]) {
    const visit = Object.assign(new AsyncResource("visit"), { [key]: name });
    assert.equal(await visit.runInAsyncScope(who), name);
  }
});

test("each call asks in a runtime that hides its async context", async (t) => {
  class Opaque {
    runInAsyncScope = (run) => run();
  }
  captureWith(Opaque);
  t.after(() => captureWith(AsyncResource));
  const { who } = await start(t, { token: visitorsToken });
  const names = ["plain", "other plain"];
  assert.deepEqual(await visit(names, who), names);
});

test("watches share a poll only once their tokens are known", async (t) => {
  const { watched, polls } = await start(t, { token: visitorsToken });
  const names = ["ann", "bob", "bob"];
  assert.deepEqual(await Promise.all(names.map(watched)), names);
  assert.deepEqual(polls.sort(), ["ann: 1", "bob: 2"]);
});

test("watches whose first tokens have failed stay apart", async (t) => {
  let asked = 0;
  const { group } = await start(t, { token: () => (++asked <= 2 ? Promise.reject(new Error()) : visitorsToken()) });
  const watched = () => new Promise((done) => group.watch({}, ({ result }) => done(result), { onError() {} }));
  assert.deepEqual(await visit(["ann", "bob"], watched), ["ann", "bob"]);
});

test("one visitor's bad token doesn't fail another's call", async (t) => {
  const { who } = await start(t, { token: async () => visitor.getStore() && visitorsToken() });
  const [, name] = await Promise.all([assert.rejects(who(), TypeError), visitor.run("bob", who)]);
  assert.equal(name, "bob");
});

test("a call whose token is still to come doesn't get the next user's", async (t) => {
  let user = "ann";
  const { client, who } = await start(t, { token: async () => tokenOf(user) });
  const calls = [who(), who()];
  user = "bob";
  client.forgetToken();
  assert.deepEqual(await Promise.all(calls), ["ann", "ann"]);
});

function becomePage(t) {
  globalThis.document = {};
  captureWith(undefined);
  t.after(() => {
    delete globalThis.document;
    captureWith(AsyncResource);
  });
}

test("a shared token and a page's session are fetched once", async (t) => {
  for (const name of ["plain", "no user", "ann"]) {
    if (name === "ann") becomePage(t);
    const token = t.mock.fn(async () => tokenOf(name));
    const { group, who, polls } = await start(t, { token, shareToken: name === "ann" ? undefined : true });
    const watched = () => new Promise((done) => group.watch({}, done));
    await Promise.all([watched(), watched(), who()]);
    assert.deepEqual([await who(), token.mock.callCount(), polls], [name, 1, [`${name}: 2`]]);
  }
});

test("each call of a loop over customers has that customer's token", async (t) => {
  let customer;
  const lookUp = () => tokenOf(customer);
  for (const token of [lookUp, async () => lookUp()]) {
    const { who } = await outsideAnyContext(() => start(t, { token }));
    for (customer of ["plain", "other plain", "no user", "ann"]) assert.equal(await outsideAnyContext(who), customer);
  }
});

test("a visitor without a store doesn't get the token of the default store", async (t) => {
  const storage = new AsyncLocalStorage({ defaultValue: "plain" });
  const { who } = await start(t, { token: async () => tokenOf(storage.getStore() ?? "other plain") });
  assert.deepEqual([await who(), await storage.run(undefined, who)], ["plain", "other plain"]);
});

test("a page that shares no token keeps its users' watches apart", async (t) => {
  becomePage(t);
  const { watched, polls } = await start(t, { token: visitorsToken, shareToken: false });
  const names = ["ann", "bob", "bob"];
  assert.deepEqual(await Promise.all(names.map(watched)), names);
  assert.deepEqual(polls.sort(), ["ann: 1", "bob: 2"]);
});

test("shareToken decides what a token doesn't show", async (t) => {
  const names = ["plain", "other plain"];
  const queue = [...names];
  const apart = await start(t, { token: async () => tokenOf(queue.shift()), shareToken: false });
  assert.deepEqual([await apart.who(), await apart.who()], names);
  const together = await start(t, { token: () => tokenOf(visitor.getStore()), shareToken: true });
  assert.deepEqual(await visit(names, together.who), ["plain", "plain"]);
  await assert.rejects(start(t, { token: visitorsToken, shareToken: "false" }), /true or false/);
  await assert.rejects(start(t, { token: "t", shareToken: false }), /needs a function/);
});

test("a call with its own Authorization doesn't ask for a token", async (t) => {
  const token = t.mock.fn(() => tokenOf("ann"));
  const { group } = await start(t, { token, headers: async () => ({}) });
  const { rows } = await group.sql("select", [], { headers: { Authorization: shared.headers.bob } });
  assert.deepEqual([rows, token.mock.callCount()], [[{ who: "bob" }], 0]);
});

test("a page changes its user", async (t) => {
  becomePage(t);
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
  const { client, who } = await start(t, { token: () => tokens.shift(), shareToken: true });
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
    await assert.rejects(running, { code: "unauthenticated", message: /another issuer, user/ });
    assert.equal(await who(), next);
  }
});

test("a running call takes a renewed session from an object of headers", async (t) => {
  const given = { authorization: shared.headers.ann };
  const { group, expired } = await start(t, { headers: given });
  const rows = group.rows("t");
  expired.add("ann");
  given.authorization = shared.headers["ann renewed"];
  assert.deepEqual(await collect(rows), [["ann renewed"]]);
});

/** Holds a task at a node that refuses every token. The credentials are those of first, and then those of later. */
async function refusedHold(t, option, first, later) {
  const sent = [];
  const stop = new AbortController();
  const servers = await mock(t, (request, response) => {
    sent.push(request.headers.authorization ?? "");
    sendJson(response, problem("unauthenticated", { status: 401 }), 401);
  });
  const name = () => (sent.length === 0 ? first : later);
  const options = {
    token: () => tokenOf(name()),
    headers: () => (name() === "none" ? {} : { authorization: shared.headers[name()] }),
  };
  const client = new Client({ servers, [option]: options[option] });
  t.after(() => client.close());
  let refusals = 0;
  const onError = ({ code }) => code === "unauthenticated" && ++refusals === 3 && stop.abort();
  await client.task("sweep").hold(assert.fail, { node: "n1", lease: 600, signal: stop.signal, onError });
  return sent.at(-1);
}

for (const option of ["token", "headers"]) {
  test(`hold ends if ${option} has only another caller's session`, async (t) => {
    const ending = { code: "unauthenticated", message: /user, role or claims/ };
    await assert.rejects(refusedHold(t, option, "ann", "ann with other claims"), ending);
  });
}

test("hold waits for a token that comes late or is renewed late", async (t) => {
  const stories = [
    ["none", "plain", "plain"],
    ["empty", "ann", "ann"],
    ["ann", "ann", "ann"],
    ["ann", "none", "ann"],
  ];
  const tell = async ([first, later, last]) =>
    assert.equal(await refusedHold(t, "headers", first, later), shared.headers[last]);
  await Promise.all(stories.map(tell));
});

test("hold takes a late token from an object of headers", async (t) => {
  const given = {};
  const sent = [];
  const stop = new AbortController();
  const servers = await mock(t, (request, response) => {
    if (sent.push(request.headers.authorization) === 2) stop.abort();
    given.authorization = shared.headers.plain;
    sendJson(response, problem("unauthenticated", { status: 401 }), 401);
  });
  const client = new Client({ servers, headers: given });
  t.after(() => client.close());
  await client.task("sweep").hold(assert.fail, { node: "n1", lease: 600, signal: stop.signal, onError() {} });
  assert.deepEqual(sent, [undefined, shared.headers.plain]);
});

test("a hold without a token doesn't decide whose other calls are", async (t) => {
  let present = "empty";
  const { client, group, expired } = await start(t, { headers: () => ({ authorization: shared.headers[present] }) });
  expired.add("empty").add("bob");
  const rows = group.rows("t");
  const stop = new AbortController();
  const onError = () => {
    if (present === "bob") stop.abort();
    present = "bob";
  };
  await client.task("sweep").hold(assert.fail, { node: "n1", lease: 600, signal: stop.signal, onError });
  expired.clear();
  assert.deepEqual(await collect(rows), [["empty"]]);
});

test("a watch outlasts a rotation of its issuer's token, but never gets another tenant's rows", async (t) => {
  for (const [next, expected] of [
    ["shop, rotated", "shop, rotated"],
    ["bank", "unauthenticated"],
  ]) {
    const queue = ["shop"];
    const { group, expired } = await start(t, { token: async () => tokenOf(queue.shift() ?? next) });
    expired.add("shop");
    const seen = await new Promise((done) => {
      group.watch({}, ({ result }) => done(result), { onError: ({ code }) => done(code) });
    });
    assert.equal(seen, expected);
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
