import assert from "node:assert/strict";
import { test } from "node:test";
import { gunzipSync, gzipSync } from "node:zlib";
import { Client } from "lockstep-client";
import { collect, eventually, mock, problem, sendJson, sendLines } from "./support.mjs";

/** Returns a group whose server answers each request with the next step. */
async function scripted(t, steps, options) {
  const requests = [];
  const servers = await mock(t, (request, response) => steps[requests.push(request) - 1](response, request));
  const client = new Client({ servers, ...options });
  t.after(() => client.close());
  return { group: client.group("g"), client, requests };
}

const committed = (id) => ({ id, status: "committed", revision: 1 });
const documents = (...ids) => ids.map((id) => ({ id, procedure: "p" }));
const idsOf = (request) =>
  request.body
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line).id)
    .join("");
const summary = ({ id, error }) => `${id} ${error ? `${error.code} ${error.outcome}` : "committed"}`;

test("a cancelled write is unknown only if it was sent", async (t) => {
  const stop = new AbortController();
  const { group } = await scripted(t, [() => stop.abort()]);
  await assert.rejects(group.call("p", {}, { id: "a", signal: stop.signal }), {
    code: "cancelled",
    outcome: "unknown",
    id: "a",
  });
  await assert.rejects(group.call("p", {}, { signal: stop.signal }), { code: "cancelled", outcome: "not_applied" });
});

test("every failure of a fetch leaves a write unknown", async () => {
  const fetch = () => Promise.reject(new TypeError("Failed to fetch"));
  const group = new Client({ servers: "127.0.0.1:1", fetch, timeout: 100 }).group("g");
  await assert.rejects(group.call("p"), { code: "unavailable", outcome: "unknown" });
});

test("with fetch, a temporary refusal leaves a write unknown, but not a read or a rejection", async (t) => {
  const busy = (r) => sendJson(r, problem("overloaded", { retryable: true, retry_after_ms: 60_000 }), 429);
  const { group } = await scripted(t, [busy, busy, (r) => sendJson(r, problem("invalid"), 422)], { fetch });
  await assert.rejects(group.call("p"), { code: "overloaded", outcome: "unknown" });
  await assert.rejects(group.query({}), { code: "overloaded", outcome: "not_applied" });
  await assert.rejects(group.call("p"), { code: "invalid", outcome: "not_applied" });
});

test("a result that doesn't fit its shape is still applied", async (t) => {
  const { group } = await scripted(t, [(r) => sendJson(r, { ...committed("a"), result: "x" })]);
  await assert.rejects(group.call("p", {}, { shape: "int" }), { code: "unexpected_answer", outcome: "applied" });
});

test("requests carry the deadline, trace headers and compressed bodies", async (t) => {
  const packed = (r) => r.writeHead(200, { "content-encoding": "gzip" }).end(gzipSync(JSON.stringify(committed("a"))));
  const options = { compression: "gzip", headers: () => ({ traceparent: "00-1", tracestate: "a=1" }) };
  const { group, requests } = await scripted(t, [packed, packed], options);
  assert.equal(
    (await group.call("p", { text: "x".repeat(2000) }, { timeout: 20_000, headers: { TraceParent: "00-2" } })).id,
    "a",
  );
  await group.call("p");
  const [large, small] = requests.map((request) => request.headers);
  assert.equal(JSON.parse(gunzipSync(requests[0].bytes)).params.text.length, 2000);
  assert.deepEqual([large.traceparent, large.tracestate, small.traceparent], ["00-2", "a=1", "00-1"]);
  assert.deepEqual([large["content-encoding"], small["content-encoding"]], ["gzip", undefined]);
  assert.ok(large["request-timeout"] > 10 && large["request-timeout"] < 20);
});

test("a refused token is renewed once for all requests, and not for ever", async (t) => {
  let made = 0;
  let valid = "Bearer t2";
  const step = (r, { headers }) =>
    headers.authorization === valid ? sendJson(r, committed("a")) : sendJson(r, problem("unauthenticated"), 401);
  const { group } = await scripted(t, Array(10).fill(step), { token: async () => `t${++made}`, shareToken: true });
  await Promise.all([group.call("p"), group.call("p"), group.call("p")]);
  assert.equal(made, 2);
  valid = "none";
  await assert.rejects(group.call("p"), { code: "unauthenticated", outcome: "not_applied" });
  assert.equal(made, 3);
});

test("a call's own credentials win over the client's token, and are never renewed", async (t) => {
  let made = 0;
  let common = {};
  const refuse = (r) => sendJson(r, problem("unauthenticated"), 401);
  const steps = [refuse, refuse, (r) => sendLines(r, [problem("unauthenticated")]), refuse, refuse];
  const { group, requests } = await scripted(t, steps, { token: () => `t${++made}`, headers: () => common });
  const headers = { Authorization: "Bearer ann" };
  const refused = { code: "unauthenticated" };
  await assert.rejects(group.call("p", {}, { headers }), refused);
  await assert.rejects(collect(group.changes({ headers })), refused);
  const lines = await collect(group.stream(documents("a"), { headers }));
  assert.deepEqual(lines.map(summary), ["a unauthenticated not_applied"]);
  common = { authorization: "Bearer bob" };
  await assert.rejects(group.call("p"), refused);
  await assert.rejects(group.call("p", {}, { headers: { authorization: "" } }), refused);
  const sent = requests.map((r) => r.headers.authorization);
  assert.deepEqual([made, ...sent], [0, "Bearer ann", "Bearer ann", "Bearer ann", "Bearer bob", "Bearer"]);
});

test("a stream resends unanswered and temporarily refused lines under their ids", async (t) => {
  const { group, requests } = await scripted(t, [
    (r) => sendLines(r, [committed("a"), problem("overloaded", { retryable: true }), '{"id":"c","sta'], "break"),
    (r) => sendLines(r, [problem("invalid"), problem("forbidden")], "stay"),
    (r) => sendLines(r, [{ id: "d", status: "aborted", code: "too_low", revision: 2 }]),
  ]);
  const lines = await collect(group.stream(documents("a", "b", "c", "d"), { stall: 1000 }));
  assert.deepEqual(lines.map(summary), [
    "a committed",
    "b invalid not_applied",
    "c forbidden unknown",
    "d too_low not_applied",
  ]);
  assert.deepEqual(requests.map(idsOf), ["abcd", "bcd", "d"]);
});

test("a stream that fails gives every document its line first", async (t) => {
  const { group } = await scripted(t, [
    (r) => sendLines(r, [committed("a"), committed("x")]),
    (r) => sendJson(r, problem("forbidden"), 403),
  ]);
  const lines = [];
  const reading = async () => {
    for await (const line of group.stream(documents("a", "b"))) lines.push(summary(line));
  };
  await assert.rejects(reading, { code: "forbidden", outcome: "unknown" });
  assert.deepEqual(lines, ["a committed", "b forbidden unknown"]);
});

test("a stream takes no more than its window, and closes its input", async (t) => {
  const { group, requests } = await scripted(t, [() => {}]);
  const stop = new AbortController();
  let taken = 0;
  let closed = false;
  function* endless() {
    try {
      for (;;) yield { id: `${taken++}` };
    } finally {
      closed = true;
    }
  }
  const reading = collect(group.stream(endless(), { window: 3, signal: stop.signal }));
  await eventually("the request", () => requests.length);
  stop.abort();
  await assert.rejects(reading, { code: "cancelled", outcome: "unknown" });
  assert.deepEqual({ taken, closed }, { taken: 3, closed: true });
});

test("the feed continues after a break, silence and an expired session, and ends at a refusal", async (t) => {
  const { group, requests } = await scripted(
    t,
    [
      (r) => sendLines(r, [{ revision: 4 }]),
      (r) => sendLines(r, [], "break"),
      (r) => sendLines(r, [{ revision: 5, id: "a" }, { revision: 6 }, '{"revision":7,"id":"b"}'], "stay"),
      (r) => sendLines(r, [{ revision: 7, id: "b" }, problem("unauthenticated")]),
      (r) => sendLines(r, [problem("compacted")]),
    ],
    { token: () => "t" },
  );
  const ids = [];
  const reading = async () => {
    for await (const event of group.changes({ stall: 1000 })) ids.push(event.id);
  };
  await assert.rejects(reading, { code: "compacted" });
  assert.deepEqual(ids, ["a", "b"]);
  assert.deepEqual(
    requests.map(({ query }) => query.get("from")),
    [null, "4", "4", "6", "7"],
  );
});

test("a topic continues at the next offset", async (t) => {
  const { group, requests } = await scripted(t, [
    (r) => sendLines(r, [{ id: "a", offset: 3 }], "break"),
    (r) => sendLines(r, [{ id: "b", offset: 4 }]),
  ]);
  assert.equal((await collect(group.topic("t").read())).length, 2);
  assert.equal(requests[1].query.get("offset"), "4");
});

test("a table continues at its revision, unless the rows differ", async (t) => {
  const rows =
    (then, ...numbers) =>
    (r) =>
      sendLines(
        r,
        numbers.map((_revision) => ({ _revision })),
        then,
        { "lockstep-revision": 9 },
      );
  const { group, requests } = await scripted(t, [
    rows("break", 1),
    rows("end", 1, 2),
    rows("break", 1),
    rows("end", 3, 2),
  ]);
  assert.deepEqual(await collect(group.streamRows("t")), [{ _revision: 1 }, { _revision: 2 }]);
  assert.equal(requests[1].query.get("at_revision"), "9");
  await assert.rejects(collect(group.streamRows("t")), { code: "incomplete", message: /other rows/ });
});

test("the last line is no row, even if a gateway hides its header from the page", async (t) => {
  const row = { _revision: 1, complete: true };
  const answer = (r) => sendLines(r, [row, { complete: true }], "end", { "lockstep-revision": 9 });
  const { group } = await scripted(t, [answer]);
  assert.deepEqual(await collect(group.streamRows("t")), [row]);
});

test("an SQL stream that lacks its end or rows is incomplete", async (t) => {
  const head = { revision: 1, columns: [{ name: "n", type: "int" }] };
  const ends = [[], [{ complete: true, rows: 2 }], [problem("timeout")]];
  const { group } = await scripted(
    t,
    ends.map((end) => (r) => sendLines(r, [head, [1], ...end])),
  );
  for (const _ of ends) await assert.rejects(collect(await group.streamSql("select")), { code: "incomplete" });
});

test("a handler's signal ends when its lease can't be renewed", async (t) => {
  const stop = new AbortController();
  const delivery = { messages: [{ id: "m", receipt: "r", attempt: 1 }], lease: "300ms" };
  const { group, requests } = await scripted(t, [(r) => sendJson(r, delivery), () => {}]);
  const errors = [];
  const handle = async (_, signal) => {
    await eventually("the loss", () => signal.aborted && requests.length === 2);
    stop.abort();
    signal.throwIfAborted();
  };
  await group
    .topic("t")
    .consumer("c")
    .work(handle, { signal: stop.signal, onError: (error) => errors.push(error.code) });
  assert.deepEqual(errors, ["lease_lost"]);
  assert.deepEqual(
    requests.map(({ url }) => url.split("/").at(-1)),
    ["receive", "extend"],
  );
});

test("a holder stops when nobody confirms its task", async (t) => {
  const stop = new AbortController();
  const task = { task: "t", group: "g", holder: "n1", epoch: 3 };
  let running = false;
  const { client } = await scripted(
    t,
    Array(1000).fill((r) => running || sendJson(r, task)),
  );
  let reason;
  const work = async (_, signal) => {
    running = true;
    await eventually("the end of the lease", () => signal.aborted);
    reason = signal.reason;
    stop.abort();
  };
  await client.task("t").hold(work, { node: "n1", lease: 600, signal: stop.signal, onError: () => {} });
  assert.match(reason.message, /no majority/);
});

test("a feed tells what it lacks, and again only if that changes", async (t) => {
  const lacking = (revision, what) => ({ revision, lacks: [what] });
  const { group } = await scripted(t, [
    (r) => sendLines(r, [lacking(1, "$files")], "break"),
    (r) => sendLines(r, [lacking(1, "$files"), { ...lacking(2, "$tasks/"), id: "a" }, { revision: 2 }]),
    (r) => sendLines(r, [lacking(1, "$files")]),
  ]);
  const told = [];
  const events = await collect(group.changes({ from: 0, follow: false, onLacks: (what) => told.push(what) }));
  assert.deepEqual([events.length, told], [1, [["$files"], ["$tasks/"]]]);
  const onLacks = () => Promise.reject(new Error("too little"));
  await assert.rejects(collect(group.changes({ from: 0, follow: false, onLacks })), /too little/);
});

test("a stream sends lines again with a new token after its session has expired", async (t) => {
  const expired = problem("unauthenticated", { status: 401 });
  const first = (r) => sendLines(r, [committed("a"), expired, expired]);
  for (const ordered of [false, true]) {
    let count = 0;
    const steps = [first, (r) => sendLines(r, [committed("b"), committed("c")])];
    const { group, requests } = await scripted(t, steps, { token: () => `t${++count}` });
    const lines = await collect(group.stream(documents("a", "b", "c"), { ordered }));
    assert.deepEqual(lines.map(summary), ["a committed", "b committed", "c committed"]);
    assert.deepEqual(
      requests.map((r) => `${r.headers.authorization} ${idsOf(r)}`),
      ["Bearer t1 abc", "Bearer t2 bc"],
    );
  }
  const { group } = await scripted(t, [first], { token: "fixed" });
  assert.equal(summary((await collect(group.stream(documents("a", "b", "c"))))[1]), "b unauthenticated not_applied");
});

test("a token function that returns no string fails at once, and its secret stays hidden", async (t) => {
  let calls = 0;
  const { group } = await scripted(t, [], { token: () => ({ token: "secret", calls: ++calls }) });
  await assert.rejects(group.call("p"), { name: "TypeError", message: /an object with the fields {token,calls}: of/ });
  assert.equal(calls, 1);
  await assert.rejects(collect(group.changes()), TypeError);
  await assert.rejects(collect(group.stream(documents("a"))), TypeError);
});

test("mistakes name their fix", async (t) => {
  const { group } = await scripted(t, []);
  await assert.rejects(collect(group.changes({ tables: [] })), /at least one name/);
  await assert.rejects(collect(group.changes({ topics: "orders" })), /give an array/);
  await assert.rejects(group.call("p", {}, "my-id"), /such as { id: "my-id" }, not a string/);
  await assert.rejects(group.row("books", { isbn: "1" }), /an object {isbn}: give only the value/);
  const plain = new Client({ servers: `https://${await mock(t, () => {})}`, dialPatience: 0 });
  await assert.rejects(plain.group("g").call("p"), /doesn't use TLS: write its address with http:/);
});

test("in a page, a failed fetch names cors_origins", async (t) => {
  globalThis.location = { origin: "https://app.example" };
  t.after(() => delete globalThis.location);
  const fetch = () => Promise.reject(new TypeError("Failed to fetch"));
  const group = new Client({ servers: "127.0.0.1:1", fetch, timeout: 100 }).group("g");
  await assert.rejects(group.row("t", 1), /app.example is probably missing in their cors_origins/);
});

test("the shape of a topic lets a large double be appended", async (t) => {
  const { group, requests } = await scripted(t, [(r) => sendJson(r, problem("invalid"), 422)]);
  const topic = group.topic("t", { shape: { list: "double" } });
  await assert.rejects(topic.append({ value: [1e17] }), { code: "invalid" });
  assert.match(requests[0].body, /\[100000000000000000\]/);
});
