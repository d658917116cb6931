// What the shared cases of batches can't describe.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import http from "node:http";
import { describe, it } from "node:test";
import { Client, LockstepError } from "lockstep-client";
import { eventually, isBatch, linesOf, mock, problem, root, run, sendJson, sendLines } from "./support.mjs";

const committed = (id) => ({ id, status: "committed", revision: 1, result: id });
const answerLine = ({ transaction }, index) => ({ index, status: 200, body: committed(transaction.id) });
const idsOf = (request) =>
  isBatch(request) ? linesOf(request).map((line) => line.transaction.id) : [JSON.parse(request.body).id];
const summary = (requests) =>
  requests.map((one) => `${isBatch(one) ? "batch" : "alone"} ${idsOf(one).join("")}`).sort();

function commit(request, response) {
  if (isBatch(request)) sendLines(response, linesOf(request).map(answerLine));
  else sendJson(response, committed(idsOf(request)[0]));
}

/** Lets calls get as far as they can without the event loop. */
async function microtasks() {
  for (let i = 0; i < 20; i++) await undefined;
}

for (const [name, custom] of Object.entries({ "Node's transport": undefined, fetch })) {
  /** call takes an id, and all a letter for each id. hanging gives each letter a request that gets no answer. */
  async function start(t, handle = commit, options = {}) {
    const requests = [];
    const servers = await mock(t, (request, response) => {
      requests.push(request);
      handle(request, response);
    });
    const client = new Client({ servers, fetch: custom, batches: custom && true, ...options });
    t.after(() => client.close());
    const call = (id, more, params) => client.group("g").call("p", params, { id, ...more });
    const hanging = async (ids) => {
      for (const id of ids) {
        const before = requests.length;
        call(id).catch(() => {}); // close ends it
        await eventually("the request", () => requests.length > before);
      }
    };
    return { client, servers, requests, call, hanging, all: (ids) => Promise.all([...ids].map((id) => call(id))) };
  }

  describe(`batches with ${name}`, () => {
    it("a lone call is a single request, and waits for no timer", async (t) => {
      const { call, requests } = await start(t);
      await call("a");
      await call("b");
      assert.deepEqual(summary(requests), ["alone a", "alone b"]);
      let sent = false;
      const fetch = async () => {
        sent = true;
        return Response.json(committed("c"));
      };
      const calling = new Client({ servers: "127.0.0.1:1", fetch, batches: true }).group("g").call("p");
      await microtasks();
      assert.ok(sent);
      await calling;
    });

    it("the option turns them off", async (t) => {
      const { all, requests } = await start(t, commit, { batches: false });
      await all("ab");
      assert.deepEqual(summary(requests), ["alone a", "alone b"]);
      assert.throws(() => new Client({ servers: "127.0.0.1:1", batches: "no" }), /true or false/);
    });

    it("they are the default, unless a fetch is given", async (t) => {
      const { all, requests } = await start(t, commit, { batches: undefined });
      await all("ab");
      assert.deepEqual(summary(requests), custom ? ["alone a", "alone b"] : ["batch ab"]);
    });

    it("a single request leaves in its call's async context, and a batch in none", async (t) => {
      const user = new AsyncLocalStorage();
      t.after(() => user.disable());
      const signed = (init) => ({ ...init, headers: { ...init.headers, user: user.getStore() ?? "nobody" } });
      const { request } = http;
      t.mock.method(http, "request", (options) => request(signed(options)));
      const options = { batches: true, fetch: custom && ((url, init) => fetch(url, signed(init))) };
      const released = (request, response) =>
        isBatch(request) ? sendJson(response, problem("not_found"), 404) : commit(request, response);
      const { call, requests } = await user.run("creator", () => start(t, released, options));
      const calls = { a: [], b: [], c: [{}, { text: "x".repeat(20_000) }], d: [{ headers: { tenant: "1" } }] };
      await Promise.all(Object.entries(calls).map(([id, rest]) => user.run(id, () => call(id, ...rest))));
      const senders = requests.map((one) => `${idsOf(one).join("")} by ${one.headers.user}`).sort();
      assert.deepEqual(senders, ["a by a", "ab by nobody", "b by b", "c by c", "d by d"]);
    });

    it("a hidden page waits for no timer", async (t) => {
      const { all, hanging } = await start(t, (request, response) => isBatch(request) && commit(request, response));
      await hanging("abcd");
      globalThis.document = { hidden: true };
      t.after(() => delete globalThis.document);
      const timers = t.mock.method(globalThis, "setTimeout");
      const calls = all("ef");
      await microtasks();
      const short = timers.mock.calls.filter(({ arguments: [, millis] }) => millis <= 1);
      await calls;
      assert.equal(short.length, 0);
    });

    it("groups don't share a request", async (t) => {
      const { client, all, requests } = await start(t);
      await Promise.all([all("ab"), client.group("h").call("p", {}, { id: "c" })]);
      assert.deepEqual(summary(requests), ["alone c", "batch ab"]);
    });

    it("each call keeps its headers", async (t) => {
      const { call, requests } = await start(t, commit, { token: "t" });
      const headers = {
        a: { TraceParent: "00-a", tracestate: 'x="1"', "X-Request-Id": "r" },
        b: undefined,
        c: { tenant: "1", zone: "z", traceparent: "00-c" },
        d: { zone: "z", Tenant: "1" },
        e: { tenant: "2", zone: "z" },
        f: { "idempotency-key": '"f"' },
        g: { "idempotency-key": '"f"' },
      };
      await Promise.all(Object.keys(headers).map((id) => call(id, { headers: headers[id] })));
      assert.deepEqual(summary(requests), ["alone e", "alone f", "alone g", "batch ab", "batch cd"]);
      const [ab, cd] = ["a", "c"].map((id) => requests.find((request) => idsOf(request)[0] === id));
      const options = (request) => linesOf(request).map(({ timeout, transaction, ...rest }) => rest);
      assert.deepEqual(options(ab), [{ traceparent: "00-a", tracestate: 'x="1"', request_id: "r" }, {}]);
      assert.deepEqual(options(cd), [{ traceparent: "00-c" }, {}]);
      assert.deepEqual([ab.headers.tenant, cd.headers.tenant, cd.headers.authorization], [undefined, "1", "Bearer t"]);
      for (const name of ["traceparent", "tracestate", "x-request-id"]) assert.equal(ab.headers[name], undefined);
    });

    it("a token that is refused for a batch or a line is renewed once", async (t) => {
      const body = problem("unauthenticated", { status: 401 });
      const refusals = [
        (response) => sendJson(response, body, 401),
        (response) =>
          sendLines(
            response,
            [0, 1].map((index) => ({ index, status: 401, body })),
          ),
      ];
      for (const refuse of refusals) {
        let made = 0;
        const handle = (request, response) => {
          if (request.headers.authorization === "Bearer t2") commit(request, response);
          else refuse(response);
        };
        const onRetry = () => assert.fail("it is still the first attempt");
        const { all, requests } = await start(t, handle, {
          token: async () => `t${++made}`,
          shareToken: true,
          onRetry,
        });
        await all("ab");
        assert.deepEqual([made, summary(requests.filter(isBatch))], [2, ["batch ab"]]);
      }
    });

    it("they have limits of lines and bytes", async (t) => {
      const { call, requests } = await start(t);
      const many = async (count, text) => {
        const ids = Array.from({ length: count }, (_, i) => `${i}`);
        const outcomes = await Promise.all(ids.map((id) => call(id, {}, { text })));
        assert.deepEqual(
          outcomes.map(({ result }) => result),
          ids,
        );
        for (const { bytes } of requests) assert.ok(bytes.length <= 256 << 10);
        return requests
          .splice(0)
          .map((request) => (isBatch(request) ? idsOf(request).length : "alone"))
          .sort();
      };
      assert.deepEqual(await many(257, ""), [128, 128, "alone"]);
      assert.deepEqual(await many(20, "€".repeat(5000)), [17, 3]);
      assert.deepEqual(await many(2, "€".repeat(5500)), ["alone", "alone"]);
    });

    it("a batch is compressed as a whole", async (t) => {
      const { call, requests } = await start(t, commit, { compression: "gzip" });
      await Promise.all([..."ab"].map((id) => call(id, {}, { text: "x".repeat(2000) })));
      assert.deepEqual([summary(requests), requests[0].headers["content-encoding"]], [["batch ab"], "gzip"]);
    });

    it("a document can't break its line or add members", async (t) => {
      const { call, requests } = await start(t);
      const text = '"}},"key":"x"}\r\n{"transaction":{}}\n\u2028\ud800\\';
      const params = [{ [text]: text }, { [text]: { toJSON: () => text } }];
      await Promise.all(params.map((one, i) => call(text + i, {}, one)));
      assert.deepEqual(
        linesOf(requests[0]).map(({ timeout, ...line }) => line),
        [0, 1].map((i) => ({ transaction: { id: text + i, procedure: "p", params: { [text]: text } } })),
      );
    });

    it("an answer may arrive byte by byte, and keeps large integers", async (t) => {
      const line = (index) =>
        `{"index":${index},"status":200,"body":{"status":"committed","result":["€",${2n ** 60n}]}}\n`;
      const { all } = await start(t, (_, response) => {
        response.setHeader("content-type", "application/x-ndjson");
        for (const byte of Buffer.from(`${line(1)}\n${line(0)}`)) response.write(Uint8Array.of(byte));
        response.end();
      });
      for (const { result } of await all("ab")) assert.deepEqual(result, ["€", 2n ** 60n]);
    });

    it("a damaged line fails the attempts that have no answer", async (t) => {
      const good = { index: 0, status: 200, body: committed("wrong") };
      const lines = ["<html>\n", ...[2, -1, 0.5, "0"].map((index) => ({ ...good, index })), { index: 0, status: 200 }];
      for (const line of lines) {
        const errors = [];
        const handle = (request, response) =>
          isBatch(request) ? sendLines(response, [line, good], "stay") : commit(request, response);
        const { all } = await start(t, handle, { onRetry: (_, error) => errors.push(error.message) });
        assert.deepEqual(
          (await all("ab")).map(({ result }) => result),
          ["a", "b"],
        );
        assert.equal(errors.filter((text) => /fits no call/.test(text)).length, 2);
      }
    });

    it("slow requests don't hold back later calls", async (t) => {
      const { all, hanging } = await start(t, (request, response) => isBatch(request) && commit(request, response));
      await hanging("abcde");
      await all("fg");
    });

    it("a call that is cancelled in the queue is never sent", async (t) => {
      const { call, all, hanging, requests } = await start(
        t,
        (request, response) => isBatch(request) && commit(request, response),
      );
      await hanging("abcd");
      const stop = new AbortController();
      const cancelled = assert.rejects(call("e", { signal: stop.signal }), {
        code: "cancelled",
        outcome: "not_applied",
      });
      const others = all("fg");
      await microtasks();
      stop.abort();
      await Promise.all([cancelled, others]);
      assert.deepEqual(summary(requests.slice(4)), ["batch fg"]);
    });

    it("the request ends with its last call, whatever the reason says", async (t) => {
      const reason = new LockstepError(problem("invalid"));
      for (const ids of ["ab", "c"]) {
        const { call, requests } = await start(t, () => {});
        const own = new AbortController();
        const calls = [...ids].map((id) => call(id, { signal: own.signal }));
        await eventually("the request", () => requests.length);
        own.abort(reason);
        await Promise.all(calls.map((one) => assert.rejects(one, { code: "cancelled", outcome: "unknown" })));
        await eventually("the end of the request", () => requests[0].socket.destroyed);
      }
    });

    it("close ends the calls in a batch and in the queue", async (t) => {
      const { client, call, hanging, requests } = await start(t, () => {});
      const ending = (ids, outcome) => [...ids].map((id) => assert.rejects(call(id), { code: "cancelled", outcome }));
      const sent = ending("ab", "unknown");
      await eventually("the batch", () => requests.length);
      await hanging("cde");
      const queued = ending("fg", "not_applied");
      await microtasks();
      client.close();
      await Promise.all([...sent, ...queued]);
      await eventually("the end of the request", () => requests[0].socket.destroyed);
      assert.equal(requests.length, 4);
    });

    it("a server without them is asked again after a time that doubles", async (t) => {
      let released = true;
      const handle = (request, response) =>
        released && isBatch(request) ? sendJson(response, problem("not_found"), 404) : commit(request, response);
      const { all, requests } = await start(t, handle);
      let time = performance.now();
      t.mock.method(performance, "now", () => time);
      const batchAfter = async (millis) => {
        time += millis;
        await all("ab");
        return requests.splice(0).some(isBatch);
      };
      for (const seconds of [0, 1, 2, 4, 8, 16, 32, 60, 60]) {
        if (seconds) assert.equal(await batchAfter(seconds * 1000 - 1), false);
        assert.equal(await batchAfter(2), true);
      }
      released = false;
      assert.equal(await batchAfter(60_001), true);
      released = true;
      assert.deepEqual([await batchAfter(0), await batchAfter(999), await batchAfter(2)], [true, false, true]);
    });

    it("a server that is silent on them until the deadline is avoided", async (t) => {
      for (const silent of [() => {}, (response) => sendLines(response, [], "stay")]) {
        const handle = (request, response) => (isBatch(request) ? silent(response) : commit(request, response));
        const { call, requests } = await start(t, handle, { timeout: 2000 });
        await Promise.all([..."ab"].map((id) => assert.rejects(call(id, { timeout: 1500 }), { outcome: "unknown" })));
        await Promise.allSettled([call("c"), call("d")]);
        assert.deepEqual(summary(requests), ["alone c", "alone d", "batch ab"]);
      }
    });

    it("short deadlines turn them off only after a second without an answer", async (t) => {
      const { all, call, requests } = await start(t, (request, response) => {
        if (!isBatch(request) || idsOf(request)[0] !== "a") commit(request, response);
      });
      let time = performance.now();
      t.mock.method(performance, "now", () => time);
      const batchAfter = async (timeouts) => {
        for (let n = 0; n < timeouts; n++) {
          const calls = Promise.allSettled([..."ab"].map((id) => call(id, { timeout: 20 })));
          await microtasks();
          time += 600;
          await calls;
        }
        await all("cd");
        return summary(requests.splice(0)).includes("batch cd");
      };
      assert.deepEqual([await batchAfter(1), await batchAfter(1), await batchAfter(2)], [true, true, false]);
    });

    it("callers that give up count neither as a failure nor as a success", async (t) => {
      for (const reason of [undefined, new DOMException("like AbortSignal.timeout", "TimeoutError")]) {
        let stop;
        const { all, call, requests } = await start(t, (request, response) => {
          if (!isBatch(request)) return commit(request, response);
          if (idsOf(request)[0] === "a") return sendJson(response, problem("not_found"), 404);
          time += 60_000; // even past the deadline, it is the caller who ends the call
          stop.abort(reason);
        });
        let time = performance.now();
        const clock = t.mock.method(performance, "now", () => time);
        const batchAfter = async (millis) => {
          time += millis;
          await all("ab");
          return requests.splice(0).some(isBatch);
        };
        await batchAfter(0);
        time += 1001;
        stop = new AbortController();
        await Promise.all([..."cd"].map((id) => assert.rejects(call(id, { signal: stop.signal }))));
        assert.deepEqual(summary(requests.splice(0)), ["batch cd"]);
        assert.deepEqual([await batchAfter(0), await batchAfter(1999), await batchAfter(2)], [true, false, true]);
        clock.mock.restore();
      }
    });

    it("the limit of a shortcut is no failure of a batch", async (t) => {
      const primary = await start(t, (request, response) => idsOf(request)[0] !== "c" && commit(request, response));
      let moved = false;
      const follower = await mock(t, (request, response) => {
        if (moved) sendJson(response, problem("no_quorum", { retryable: true }), 503);
        else commit(request, response.setHeader("lockstep-primary", primary.servers));
      });
      const { all } = await start(t, commit, { servers: [follower, primary.servers] });
      await all("ab");
      await all("cd");
      moved = true;
      await all("e"); // makes the primary the usual server
      await all("fg");
      assert.ok(summary(primary.requests).includes("batch fg"));
    });

    it("they go to the primary that an answer has named", async (t) => {
      const primary = await start(t);
      const follower = await mock(t, (request, response) =>
        commit(request, response.setHeader("lockstep-primary", primary.servers)),
      );
      const { all } = await start(t, commit, { servers: [follower, primary.servers], shortcutPatience: 10_000 });
      await all("ab");
      await all("cd");
      assert.deepEqual(summary(primary.requests), ["batch cd"]);
    });

    it("connections are used again", async (t) => {
      const { all, requests } = await start(t);
      for (let i = 0; i < 20; i++) await all("ab");
      assert.ok(new Set(requests.map(({ socket }) => socket)).size < 10);
    });

    it("the process ends without close, even if an answer has no end", async (t) => {
      for (const end of ["end", "stay"]) {
        const { servers } = await start(t, (request, response) =>
          sendLines(response, linesOf(request).map(answerLine), end),
        );
        const program = `import { Client } from "lockstep-client";
          const options = { servers: "${servers}", timeout: 600_000, fetch: ${custom && "fetch"}, batches: true };
          const group = new Client(options).group("g");
          console.log((await Promise.all([group.call("p"), group.call("p")])).length);`;
        assert.equal(
          await run(process.execPath, ["--input-type=module", "-e", program], { cwd: root, timeout: 30_000 }),
          "2",
        );
      }
    });
  });
}
