import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { Client, decimal } from "lockstep-client";
import { eventually, mock, problem, sendJson } from "./support.mjs";

/** Returns a group whose requests the test takes with next, and answers when it wants. */
async function scripted(t, options, count = 1) {
  const requests = [];
  const servers = [];
  for (let server = 0; server < count; server++) {
    const handle = ({ body, query, headers }, response) => {
      const request = {
        server,
        ...JSON.parse(body),
        query: Object.fromEntries(query),
        token: headers.authorization,
        answer: (revision, ...results) => sendJson(response, { revision, results }),
        refuse: (code, status, more) => sendJson(response, problem(code, { status, ...more }), status),
        cut: () => response.socket.destroy(),
        reply: (document) => sendJson(response, document),
      };
      response.on("close", () => Object.assign(request, { closed: true }));
      requests.push(request);
    };
    servers.push(await mock(t, handle));
  }
  const client = new Client({ servers, ...options });
  t.after(() => client.close());
  const next = async () => {
    await eventually("a request", () => requests.length > 0);
    return requests.shift();
  };
  return { client, group: client.group("g"), next };
}

/** Watches a procedure, and records its results and errors. */
function record(group, procedure, options) {
  const seen = [];
  const onError = (error, ended) => seen.push(`${error.code ?? error.name}${ended ? " ended" : ""}`);
  const stop = group.watch({ procedure }, ({ result }) => seen.push(result), { onError, ...options });
  return { seen, stop };
}

const item = (result) => ({ hash: `h${result}`, answer: { revision: 1, result } });
const same = (result) => ({ hash: `h${result}` });
const summary = ({ queries }) => queries.map(({ query, hash = "" }) => `${query.procedure}:${hash}`).join(" ");
const closed = (request) => eventually("the end of the request", () => request.closed);

test("watches share a poll, which restarts when one comes or goes", async (t) => {
  const { group, next } = await scripted(t);
  const stopping = new AbortController();
  const [a, b] = [record(group, "a"), record(group, "b", { signal: stopping.signal })];
  record(group, "never", { signal: AbortSignal.abort() });
  let request = await next();
  assert.deepEqual([summary(request), request.query], ["a: b:", { timeout: "25s" }]);
  request.answer(5, item(1), item(2));
  (await next()).answer(6, same(1), same(2));
  (await next()).answer(7, same(1), item(3));
  const waiting = await next();
  assert.deepEqual([summary(waiting), waiting.query.min_revision], ["a:h1 b:h3", "7"]);
  assert.deepEqual([a.seen, b.seen], [[1], [2, 3]]);

  stopping.abort();
  const c = record(group, "c");
  request = await next();
  assert.deepEqual([summary(request), request.query.min_revision], ["a:h1 c:", "7"]);
  await closed(waiting);
  a.stop();
  c.stop();
  await closed(request);
});

test("too many watches for one poll are split", async (t) => {
  const { group, next } = await scripted(t);
  const all = Array.from({ length: 101 }, (_, n) => record(group, `${n}`));
  const requests = [await next(), await next()];
  assert.deepEqual(requests.map(({ queries }) => queries.length).sort(), [1, 100]);
  for (const { answer, queries } of requests) answer(1, ...queries.map(({ query }) => item(query.procedure)));
  await eventually("all results", () => all.every(({ seen }, n) => seen[0] === `${n}`));
});

test("a poll that is refused for its body is halved, until only the culprit ends", async (t) => {
  const { group, next } = await scripted(t);
  const [a, bad, c] = ["a", "bad", "c"].map((name) => record(group, name));
  const pair = async () => [await next(), await next()].sort((x, y) => summary(x).localeCompare(summary(y)));
  (await next()).refuse("too_large", 413);
  (await pair())[1].refuse("malformed", 400);
  (await pair())[0].refuse("malformed", 400);
  const request = await next();
  assert.equal(summary(request), "a: c:");
  request.answer(1, item(1), item(2));
  await next();
  assert.deepEqual([a.seen, bad.seen, c.seen], [[1], ["malformed ended"], [2]]);
});

test("a watch continues in a group that was created anew", async (t) => {
  const { group, next } = await scripted(t);
  const { seen } = record(group, "a");
  (await next()).answer(50, item(1));
  (await next()).refuse("unknown_revision", 404);
  const request = await next();
  assert.equal(request.query.min_revision, undefined);
  request.answer(3, item(2));
  assert.deepEqual([(await next()).query.min_revision, seen], ["3", [1, 2]]);
});

test("a store keeps its snapshot, and polls only while it has subscribers", async (t) => {
  const { group, next } = await scripted(t);
  group.live({ procedure: "unused" });
  const { subscribe, getSnapshot } = group.live({ procedure: "a" });
  assert.deepEqual(getSnapshot(), {});
  assert.equal(getSnapshot(), getSnapshot());
  const listener = t.mock.fn();
  subscribe(listener)(); // as StrictMode does
  const [first, second] = [subscribe(listener), subscribe(listener)];
  first();
  first();
  let request = await next();
  assert.equal(summary(request), "a:");
  request.answer(1, item(1));
  request = await next();
  const snapshot = getSnapshot();
  assert.equal(snapshot.result.result, 1);

  second();
  const third = subscribe(listener);
  request.answer(2, same(1));
  request = await next();
  assert.equal(request.query.min_revision, "2", "the poll was restarted");
  third();
  await closed(request);
  subscribe(listener);
  assert.equal(summary(await next()), "a:h1");
  assert.equal(getSnapshot(), snapshot);
  assert.equal(listener.mock.callCount(), 1);
});

test("listeners see one revision, and none is called after it was stopped", async (t) => {
  const { group, next } = await scripted(t);
  const [a, b] = [group.live({ procedure: "a" }), group.live({ procedure: "b" })];
  const seen = [];
  a.subscribe(() => {
    seen.push(b.getSnapshot().result.result);
    stop();
  });
  const stop = b.subscribe(() => seen.push("stopped"));
  (await next()).answer(1, item(1), item(2));
  await next();
  assert.deepEqual(seen, [2]);
});

test("a failed query or callback concerns only its own watch", async (t) => {
  const warn = t.mock.method(console, "warn", () => {});
  const { group, next } = await scripted(t);
  group.watch({ procedure: "throws" }, () => assert.fail("thrown"));
  group.watch({ procedure: "rejects" }, async () => assert.fail("rejected"));
  group.watch({ procedure: "unheard" }, () => {});
  const [aborts, misread, fine] = [record(group, "a"), record(group, "b", { shape: "bytes" }), record(group, "c")];
  const abort = { hash: "p", problem: problem("not_found", { status: 409 }) };
  (await next()).answer(1, item(1), item(1), abort, abort, item(1), item(1));
  (await next()).answer(2, same(1), same(1), { hash: "p" }, item(2), same(1), item(2));
  await next();
  assert.deepEqual([aborts.seen, misread.seen, fine.seen], [["not_found", 2], ["unexpected_answer"], [1, 2]]);
  assert.deepEqual(warn.mock.calls.map((call) => call.arguments[1].message).sort(), [
    "not_found",
    "rejected",
    "thrown",
  ]);
});

test("params and results have the forms of query and sql", async (t) => {
  const { group, next } = await scripted(t);
  const seen = [];
  const params = [decimal("1.50")];
  group.watch({ sql: "s", params }, ({ rows }) => seen.push(rows));
  group.watch({ sql: "s" }, ({ rows }) => seen.push(rows), { arrays: true });
  group.watch({ body: "b", params: { at: new Date(0) } }, ({ result }) => seen.push(result), { shape: "int" });
  params.pop();
  const request = await next();
  assert.deepEqual(request.queries, [
    { sql: { sql: "s", params: ["1.50"], text_types: ["decimal"] } },
    { sql: { sql: "s" } },
    { query: { body: "b", params: { at: "1970-01-01T00:00:00.000Z" }, text_types: { at: "timestamp" } } },
  ]);
  const big = 9007199254740993n;
  const rows = { hash: "s", answer: { revision: 1, columns: [{ name: "n", type: "int" }], rows: [[`${big}`]] } };
  request.answer(1, rows, rows, item(`${big}`));
  await next();
  assert.deepEqual(seen, [[{ n: big }], [[big]], big]);

  assert.throws(() => group.watch("select 1", () => {}), /must be an object/);
  assert.throws(() => group.watch({ sql: "s" }), /needs a function/);
  assert.throws(() => group.live({ sql: "s" }, { shape: "int" }), /no option "shape"/);
});

test("a watch continues on another server, also after an answer that no node sends", async (t) => {
  const { group, next } = await scripted(t, { attemptTimeout: 60_000 }, 2);
  const { seen } = record(group, "a");
  (await next()).answer(5, item(1));
  const failures = [
    (r) => r.cut(),
    (r) => r.refuse("no_quorum", 503, { retryable: true }),
    (r) => r.answer(6, same(2)),
  ];
  for (const [n, fail] of [...failures, (r) => r.answer(6, item(2))].entries()) {
    const request = await next();
    const queries = n === 0 ? "a:h1" : "a:";
    assert.deepEqual([request.server, summary(request), request.query.min_revision], [n % 2, queries, "5"]);
    fail(request);
  }
  await next();
  assert.deepEqual(seen, [1, 2]);
});

test("all watches are told once of an outage, and outlast it", async (t) => {
  const { group, next } = await scripted(t, { quorumPatience: 0 });
  const a = record(group, "a");
  (await next()).answer(5, item(1));
  await next();
  const b = record(group, "b");
  for (let n = 0; n < 2; n++) (await next()).refuse("no_quorum", 503, { retryable: true });
  (await next()).answer(6, item(1), item(2));
  await next();
  assert.deepEqual(a.seen, [1, "no_quorum", 1]);
  assert.deepEqual(b.seen, ["no_quorum", 2]);
});

test("a result gets an error beside it in an outage, but not in a failover", async (t) => {
  const { group, next } = await scripted(t, {}, 2);
  const { subscribe, getSnapshot } = group.live({ procedure: "a" });
  const listener = t.mock.fn();
  subscribe(listener);
  (await next()).answer(5, item(1));
  (await next()).cut();
  (await next()).answer(5, item(1));
  const waiting = await next();
  await setTimeout(3200);
  assert.equal(listener.mock.callCount(), 1);

  const { result } = getSnapshot();
  waiting.cut();
  const unanswered = await next();
  await eventually("the error", () => getSnapshot().error);
  assert.equal(getSnapshot().result, result);
  assert.deepEqual([getSnapshot().error.code, getSnapshot().ended], ["unavailable", undefined]);
  assert.equal(summary(unanswered), "a:", "with a hash, a node that works would stay silent too");
  unanswered.answer(5, item(1));
  assert.equal(summary(await next()), "a:h1");
  assert.deepEqual(getSnapshot(), { result });
});

test("a query that keeps timing out is reported once, and goes on", async (t) => {
  const { group, next } = await scripted(t);
  const { seen } = record(group, "a");
  (await next()).answer(5, item(1));
  for (const end = Date.now() + 5000; Date.now() < end;) {
    (await next()).refuse("deadline_exceeded", 504, { retryable: true });
  }
  (await next()).answer(6, item(1));
  await next();
  assert.deepEqual(seen, [1, "deadline_exceeded", 1]);
});

test("what a token function throws is reported once, and the watch goes on", async (t) => {
  const offline = new Error("offline");
  let calls = 0;
  const { group, next } = await scripted(t, {
    token: () => ([1, 5].includes(++calls) ? "t" : Promise.reject(offline)),
  });
  const seen = [];
  const onError = (error, ended) => seen.push([error.code, error.cause, ended]);
  group.watch({ procedure: "a" }, ({ result }) => seen.push(result), { onError });
  (await next()).answer(5, item(1));
  (await next()).refuse("unauthenticated", 401);
  (await next()).answer(5, item(1));
  await next();
  assert.deepEqual(seen, [1, ["token_failed", offline, false], 1]);
});

test("sessions are renewed however often they expire, and a final refusal ends the watch", async (t) => {
  let issued = 0;
  const { group, next } = await scripted(t, { token: () => `t${++issued}` });
  const { seen } = record(group, "a");
  const expire = async (expected) => {
    const request = await next();
    assert.equal(`${request.token} ${summary(request)}`, `Bearer ${expected}`);
    request.refuse("unauthenticated", 401);
  };
  (await next()).answer(5, item(1));
  for (const expected of ["t1 a:h1", "t2 a:h1"]) await expire(expected);
  (await next()).answer(5, item(1));
  for (const expected of ["t3 a:h1", "t4 a:h1", "t5 a:", "t6 a:"]) await expire(expected);
  await eventually("the error", () => seen.length > 1);
  record(group, "b");
  assert.equal(summary(await next()), "b:");
  assert.deepEqual(seen, [1, "unauthenticated ended"]);
});

test("a store that has ended begins again with a new subscriber", async (t) => {
  const { group, next } = await scripted(t);
  const { subscribe, getSnapshot } = group.live({ procedure: "a" });
  subscribe(() => {});
  (await next()).answer(5, item(1));
  (await next()).refuse("forbidden", 403);
  await eventually("the end", () => getSnapshot().ended);
  assert.deepEqual([getSnapshot().error.code, getSnapshot().result], ["forbidden", undefined]);
  subscribe(() => {});
  (await next()).answer(5, item(1));
  await next();
  assert.deepEqual(getSnapshot(), { result: { revision: 1, result: 1 } });
});

test("closing the client ends its watches", async (t) => {
  const { client, group, next } = await scripted(t);
  const { seen } = record(group, "a");
  await next();
  client.close();
  await eventually("the error", () => seen.length > 0);
  assert.deepEqual(seen, ["cancelled ended"]);
});

test("a session may name a user and claims", async (t) => {
  const { client, next } = await scripted(t);
  const session = client.session({ role: "member", user: "ann@example.org", claims: { tenant: 7 } });
  const { role, user, claims, reply } = await next();
  assert.deepEqual([role, user, claims], ["member", "ann@example.org", { tenant: 7 }]);
  reply({ token: "t" });
  assert.equal((await session).token, "t");
});
