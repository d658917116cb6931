import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import net from "node:net";
import { describe, it } from "node:test";
import { setTimeout } from "node:timers/promises";
import { Client } from "lockstep-client";
import { collect, listen, mock, problem, sendJson } from "./support.mjs";

const file = new URL("../../testdata/retries.json", import.meta.url);
const { responses, cases, ...unknownSections } = JSON.parse(readFileSync(file));

async function answer(response, { status, headers, json, text, delay_ms, fault, ...unknown }) {
  assert.deepEqual(unknown, {});
  if (delay_ms) await setTimeout(delay_ms);
  if (fault === "hang") return;
  if (fault === "close") return response.socket.destroy();
  const body = text ?? JSON.stringify(json);
  response.writeHead(status, { ...headers, "content-length": Buffer.byteLength(body) });
  if (fault === "cut") return response.write(body.slice(0, body.length / 2), () => response.socket.end());
  assert.equal(fault, undefined);
  response.end(body);
}

/** The port is that of a connection's near end, so no other server can take it meanwhile. */
async function refusing(t) {
  const server = net.createServer();
  await listen(server);
  const socket = net.connect({ host: "127.0.0.1", port: server.address().port, localAddress: "127.0.0.1" });
  await once(socket, "connect");
  t.after(() => {
    socket.destroy();
    server.close();
  });
  return `127.0.0.1:${socket.localPort}`;
}

async function runCase(t, { name, call, servers: kinds, primary, attempts, result, ...settings }) {
  const { deadline_ms, attempt_timeout_ms, dial_patience_ms, quorum_patience_ms, shortcut_patience_ms, ...unknown } =
    settings;
  assert.deepEqual({ ...unknown, ...unknownSections }, {});
  const seen = [];
  let priming = primary !== undefined;
  const start = (index) =>
    mock(t, ({ method, url, body }, response) => {
      if (priming) return answer(response.setHeader("lockstep-primary", servers[primary]), responses.committed);
      const script = responses[attempts[seen.length]?.response ?? "internal"];
      seen.push({ server: index, at: performance.now(), request: { method, url, body } });
      return answer(response, script);
    });
  const servers = await Promise.all(
    kinds.map((kind, index) => ({ up: () => start(index), refusing: () => refusing(t) })[kind]()),
  );
  const client = new Client({
    servers,
    attemptTimeout: attempt_timeout_ms,
    dialPatience: dial_patience_ms,
    quorumPatience: quorum_patience_ms,
    shortcutPatience: shortcut_patience_ms,
  });
  t.after(() => client.close());
  const bank = client.group("bank");
  if (priming) await bank.call("transfer");
  priming = false;

  const got = await bank[{ write: "transact", read: "query" }[call]](
    { procedure: "transfer" },
    { timeout: deadline_ms },
  ).then(
    ({ revision }) => ({ ok: revision === 7 }),
    ({ code, outcome, retryable }) => ({ ok: false, code, outcome, retryable }),
  );
  assert.deepEqual(got, result);
  assert.equal(seen.length, attempts.length);
  attempts.forEach(({ server, response, min_pause_ms, ...rest }, i) => {
    assert.deepEqual(rest, {});
    assert.equal(seen[i].server, server);
    assert.deepEqual(seen[i].request, seen[0].request);
    if (i > 0) assert.ok(seen[i].at - seen[i - 1].at >= min_pause_ms, `the pause before ${response} is too short`);
    if (call === "write") assert.ok(JSON.parse(seen[i].request.body).id);
  });
}

describe("the shared retry cases", { concurrency: 8 }, () => {
  for (const one of cases) it(one.name, (t) => runCase(t, one));
});

const nearbyFile = JSON.parse(readFileSync(new URL("../../testdata/nearby.json", import.meta.url)));
const nearbyCalls = {
  write: (group) => group.call("transfer"),
  query: (group) => group.query({ procedure: "transfer" }),
  local: (group) => group.query({ procedure: "transfer" }, { consistency: "local" }),
  row: (group) => group.row("accounts", "a"),
  sql: (group) => group.sql("select 1"),
  changes: (group) => firstOf(group.changes({ from: 0 })),
  history: (group) => collect(group.changes({ from: 0, follow: false })),
  topic: (group) => firstOf(group.topic("mail").read({ follow: true })),
  messages: (group) => collect(group.topic("mail").read()),
  file: async (group) => collect(await group.files.get("a.txt")),
};

async function firstOf(items) {
  for await (const item of items) return item;
}

/** Returns a group whose nearby server never answers. That server calls asked. */
async function withFrozenNearby(t, asked) {
  const line = `${JSON.stringify({ revision: 7, columns: [{ name: "n", type: "int" }], rows: [] })}\n`;
  const far = await mock(t, (_, response) => response.setHeader("content-type", "application/x-ndjson").end(line));
  const near = await mock(t, asked);
  const client = new Client({ servers: [far, near], nearby: [near], attemptTimeout: 30_000 });
  t.after(() => client.close());
  return client.group("bank");
}

async function runNearbyCase(t, { name, nearby, steps, ...unknown }) {
  assert.deepEqual(unknown, {});
  let [clock, script, seen] = [performance.now(), [], []];
  t.mock.method(performance, "now", () => clock);
  const start = (index) =>
    mock(t, (_, response) => {
      const name = script[seen.push(index) - 1]?.response ?? "internal";
      return answer(response, nearbyFile.responses[name] ?? responses[name]);
    });
  const servers = await Promise.all([0, 1, 2, 3].map(start));
  const client = new Client({ servers, nearby: nearby.map((index) => servers[index]), attemptTimeout: 30_000 });
  t.after(() => client.close());
  for (const { call, group = "bank", after_ms = 0, attempts, code, ...rest } of steps) {
    assert.deepEqual(rest, {});
    [clock, script, seen] = [clock + after_ms, attempts, []];
    const result = nearbyCalls[call](client.group(group));
    await (code ? assert.rejects(result, { code }) : result);
    assert.deepEqual(
      seen,
      attempts.map(({ server }) => server),
    );
  }
}

describe("nearby servers", () => {
  for (const one of nearbyFile.cases) it(one.name, (t) => runNearbyCase(t, one));

  for (const call of ["sql", "streamSql"]) {
    it(`leave ${call} half of its time if they are frozen`, async (t) => {
      const group = await withFrozenNearby(t, () => {});
      await (await group[call]("select 1", [], { timeout: 4000 })).close?.();
    });
  }

  it("are avoided if callers give up on them for a second", async (t) => {
    let [clock, asked, caller] = [performance.now(), 0, undefined];
    t.mock.method(performance, "now", () => clock);
    const group = await withFrozenNearby(t, () => {
      [clock, asked] = [clock + 600, asked + 1];
      caller.abort();
    });
    const query = () => {
      caller = new AbortController();
      return group.query({ procedure: "transfer" }, { signal: caller.signal });
    };
    await assert.rejects(query());
    await assert.rejects(query());
    await query();
    assert.equal(asked, 2);
  });

  it("must be among the servers", () => {
    assert.throws(() => new Client({ servers: "127.0.0.1:1", nearby: "127.0.0.1:2" }), /is not one of the servers/);
    assert.throws(() => new Client({ servers: "127.0.0.1:1", nearby: true }), /take addresses/);
  });
});

it("a function runs again after a contended commit", async (t) => {
  let commits = 0;
  const server = await mock(t, ({ body }, response) => {
    if (commits++ === 0) return sendJson(response, problem("contended", { status: 409, outcome: "unknown" }), 409);
    sendJson(response, { id: "mine", revision: 1, status: "committed", result: { attempt: JSON.parse(body).attempt } });
  });
  const client = new Client({ servers: [server] });
  t.after(() => client.close());
  let calls = 0;
  const { value } = await client.group("shop").transaction(() => ++calls, { id: "mine" });
  assert.equal(value, 2);
});
