// Where batches of reads differ from those of transactions.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Client } from "lockstep-client";
import { eventually, isBatch, linesOf, mock, problem, sendJson, sendLines } from "./support.mjs";

/** Each call has a letter as its key or procedure, and gets it back as its result. */
const letterOf = ({ row, query, transaction }) => row?.key[0] ?? (query ?? transaction).procedure;
const lettersOf = (request) =>
  isBatch(request) ? linesOf(request).map(letterOf) : [request.query.get("key") ?? JSON.parse(request.body).procedure];
const bodyOf = (result) => ({ revision: 7, status: "committed", result });
const found = (letter, index) => ({ index, status: 200, revision: 7, body: bodyOf(letter) });
const refused = (index, status, code, more) => ({ index, status, body: problem(code, more) });
const answer = (request, response) => sendLines(response, lettersOf(request).map(found));
const results = async (calls) =>
  (await Promise.allSettled(calls)).map(({ value, reason }) => reason?.code ?? value?.result ?? value);

for (const [name, custom] of Object.entries({ "Node's transport": undefined, fetch })) {
  /** handle gets the batches. sent returns the requests since its last call. */
  async function start(t, handle = answer, options = {}) {
    const requests = [];
    const server = await mock(t, (request, response) => {
      requests.push(request);
      const [letter] = lettersOf(request);
      if (isBatch(request)) handle(request, response);
      else if (letter === "!") sendJson(response, problem("forbidden"), 403);
      else sendJson(response, bodyOf(letter));
    });
    const client = new Client({ servers: server, fetch: custom, batches: true, ...options });
    t.after(() => client.close());
    const group = client.group("g");
    const row = (key, more) => group.row("t", key, more);
    const query = (procedure, more) => group.query({ procedure }, more);
    const sent = () =>
      requests
        .splice(0)
        .map((one) => `${isBatch(one) ? "batch" : "alone"} ${lettersOf(one).join("")}`)
        .sort();
    return { client, server, requests, group, row, query, sent };
  }

  describe(`batches of reads with ${name}`, { timeout: 60_000 }, () => {
    it("rows and queries share a request, but not with transactions", async (t) => {
      const { group, row, query, sent } = await start(t);
      assert.deepEqual(await results([row("a"), group.call("b"), query("c"), group.call("d")]), [..."abcd"]);
      assert.deepEqual(sent(), ["batch ac", "batch bd"]);
      await row("e");
      assert.deepEqual(sent(), ["alone e"]);
      const off = await start(t, answer, { batches: false });
      await Promise.all([off.row("a"), off.query("b")]);
      assert.deepEqual(off.sent(), ["alone a", "alone b"]);
    });

    it("many reads for an idle server leave in two halves", async (t) => {
      const { row, requests } = await start(t);
      for (const [count, sizes] of [
        [39, [39]],
        [64, [32, 32]],
        [300, [128, 128, 44]],
      ]) {
        const keys = Array.from({ length: count }, (_, i) => `${i}`);
        assert.deepEqual(await results(keys.map((key) => row(key))), keys);
        assert.deepEqual(
          requests
            .splice(0)
            .map((one) => linesOf(one).length)
            .sort(),
          sizes,
        );
      }
    });

    it("each line has its own freshness, deadline and trace", async (t) => {
      const { row, query, requests } = await start(t);
      await Promise.all([
        row(['"\n€', 2n ** 60n, Uint8Array.of(255)], { timeout: 9000 }),
        row("b", { consistency: "session", minRevision: 3, headers: { traceparent: "00-b" } }),
        query("c", { consistency: "bounded", maxLag: 50 }),
        query("d", { atRevision: 7 }),
      ]);
      assert.deepEqual(
        linesOf(requests[0]).map(({ timeout, ...line }) => [timeout <= 9, line]),
        [
          [true, { row: { table: "t", key: ['"\n€', "1152921504606846976", "_w"] } }],
          [false, { row: { table: "t", key: ["b"] }, consistency: "session", min_revision: 3, traceparent: "00-b" }],
          [false, { query: { procedure: "c" }, consistency: "bounded", max_lag_ms: 50 }],
          [false, { query: { procedure: "d" }, at_revision: 7 }],
        ],
      );
    });

    it("what a line can't express goes alone", async (t) => {
      const { row, query, sent } = await start(t);
      const headers = { "If-None-Match": '"7"' };
      const options = [{ limit: 1 }, { after: "x" }, { explain: true }, { minRevision: NaN }, { headers }, { headers }];
      await Promise.all([row("a"), row("b"), ...options.map((one) => query("c", one))]);
      assert.deepEqual(sent(), [...options.map(() => "alone c"), "batch ab"]);
    });

    it("callers with different credentials share no request", async (t) => {
      const { row, query, requests } = await start(t, answer, { token: "own" });
      const other = { headers: { authorization: "Bearer other" } };
      await Promise.all([row("a"), row("b", other), query("c"), query("d", other)]);
      const senders = requests.map((one) => `${lettersOf(one)} ${one.headers.authorization}`);
      assert.deepEqual(senders.sort(), ["a,c Bearer own", "b,d Bearer other"]);
    });

    it("a session that expires is renewed once for all reads", async (t) => {
      let made = 0;
      const expired = (_, response) =>
        sendLines(
          response,
          [0, 1].map((index) => refused(index, 401, "unauthenticated")),
        );
      const { row, requests } = await start(t, expired, { token: () => `t${++made}`, shareToken: true });
      await row("a");
      assert.deepEqual(await results([row("b"), row("c")]), ["b", "c"]);
      assert.deepEqual(
        requests.map(({ headers }) => headers.authorization.slice(-2)),
        ["t1", "t1", "t2", "t2"],
      );
    });

    it("the reads of a lost batch go to the next server", async (t) => {
      const nodes = [await start(t, ({ socket }) => socket.destroy()), await start(t)];
      const { row } = await start(t, answer, { servers: nodes.map(({ server }) => server) });
      assert.deepEqual(await results([row("a"), row("b")]), ["a", "b"]);
      await Promise.all([row("c"), row("d")]);
      assert.deepEqual(
        nodes.map(({ sent }) => sent()),
        [["batch ab"], ["alone a", "alone b", "batch cd"]],
      );
    });

    it("each read has its own error, and only those that failed for now are repeated", async (t) => {
      const lines = [
        found("f", 5),
        found("a", 0),
        refused(1, 404, "not_found"),
        refused(2, 403, "forbidden"),
        refused(3, 400, "malformed", { errors: [{ pointer: "?key", detail: "" }] }),
        refused(4, 503, "no_quorum", { retryable: true }),
      ];
      const { row, sent, requests } = await start(t, (_, response) => sendLines(response, lines, "stay"));
      const calls = [..."abcdefg"].map((key) => row(key, { atRevision: key === "f" ? 6 : undefined }));
      const all = results(calls);
      await calls[4]; // fetch drops the lines that are unread when the connection breaks
      requests[0].socket.end();
      assert.deepEqual(await all, ["a", null, "forbidden", "malformed", "e", "not_implemented", "g"]);
      assert.deepEqual(sent(), ["alone e", "alone g", "batch abcdefg"]);
    });

    it("a slow read holds back no other, and ends by its signal, its deadline or close", async (t) => {
      const { client, row, requests } = await start(t, (_, response) => sendLines(response, [found("d", 3)], "stay"));
      const stop = new AbortController();
      const ends = (call, code) => assert.rejects(call, { code, outcome: "not_applied" });
      const cancelled = ends(row("a", { signal: stop.signal }), "cancelled");
      const late = ends(row("b", { timeout: 50 }), "unavailable");
      const closed = ends(row("c"), "cancelled");
      assert.deepEqual([(await row("d")).result, (await row("e")).result], ["d", "e"]);
      stop.abort();
      await Promise.all([cancelled, late]);
      assert.ok(!requests[0].socket.destroyed);
      client.close();
      await closed;
      await eventually("the end of the request", () => requests[0].socket.destroyed);
    });

    it("a server that refuses them gets single reads for a while, and still batches of transactions", async (t) => {
      let time = performance.now();
      t.mock.method(performance, "now", () => time);
      const unknown = (line, index) =>
        refused(index, 400, "malformed", {
          errors: [{ pointer: `/${Object.keys(line)[0]}`, detail: "unknown field" }],
        });
      for (const status of [200, 403, 404, 405, 501]) {
        const handle = (request, response) => {
          if (linesOf(request)[0].transaction) answer(request, response);
          else if (status === 200) sendLines(response, linesOf(request).map(unknown));
          else response.writeHead(status).end("no");
        };
        const { group, row, query, sent } = await start(t, handle, { onRetry: () => assert.fail("a retry") });
        const denied = assert.rejects(row("!"), { code: "forbidden", outcome: "not_applied" });
        assert.deepEqual(await results([row("a", { consistency: "local" }), query("b"), denied]), [
          "a",
          "b",
          undefined,
        ]);
        assert.deepEqual(sent(), ["alone !", "alone a", "alone b", "batch !ab"]);
        await Promise.all([row("a"), row("b"), group.call("c"), group.call("d")]);
        assert.deepEqual(sent(), ["alone a", "alone b", "batch cd"]);
        time += 1001;
        await Promise.all([row("a"), row("b")]);
        assert.ok(sent().includes("batch ab"));
      }
    });

    it("they go to a nearby server, and leave one that forwards them", async (t) => {
      const forward = (request, response) => answer(request, response.setHeader("lockstep-served-by", "n3"));
      const nodes = [await start(t), await start(t, forward), await start(t)];
      const servers = nodes.map(({ server }) => server);
      const { row } = await start(t, answer, { servers, nearby: servers.slice(1) });
      await Promise.all([row("a"), row("b")]);
      await Promise.all([row("c"), row("d")]);
      assert.deepEqual(
        nodes.map(({ sent }) => sent()),
        [[], ["batch ab"], ["batch cd"]],
      );
    });
  });
}
