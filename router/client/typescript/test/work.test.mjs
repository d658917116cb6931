import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "lockstep-client";
import { eventually, mock, problem, sendJson } from "./support.mjs";

/**
 * Works on the messages A, B and C until it has handled the last one that is named. The node takes, refuses, forbids or
 * garbles receipts in a receive, and says that the lease of B is lost when it is acknowledged.
 */
async function workOn(t, acks, last, options = {}, handle = () => {}) {
  const waiting = ["A", "B", "C"];
  const seen = [];
  const servers = await mock(t, (request, response) => {
    const { ack, receipts, count } = JSON.parse(request.body);
    const action = count === false ? "release" : request.url.split("/").at(-1);
    seen.push(action + (ack ?? receipts ?? ""));
    const refuse = (code, status, more) =>
      sendJson(response, problem(code, { status, retryable: false, ...more }), status);
    if (action === "ack" && receipts[0] === "B") return refuse("lease_lost", 409, { receipts });
    if (action !== "receive") return sendJson(response, {});
    if (ack && acks === "refuses")
      return refuse("malformed", 400, { errors: [{ pointer: "/ack", detail: "unknown" }] });
    if (ack && acks === "forbids") return refuse("forbidden", 403);
    if (ack && acks === "garbles") return sendJson(response, { acknowledged: 1, messages: 1 });
    const messages = waiting.splice(0, 1).map((receipt) => ({ receipt, value: 1, attempt: 1 }));
    const settled = ack && acks === "takes" && { acknowledged: 0, lost: ack.filter((receipt) => receipt === "B") };
    sendJson(response, { lease: options.lease ?? "1h", messages, ...settled });
  });
  const client = new Client({ servers });
  t.after(() => client.close());
  const stop = new AbortController();
  const lost = [];
  const onError = (error) => lost.push(...(error.problem?.receipts ?? [error.code]));
  const handleUntilLast = async ({ receipt }) => {
    await handle(seen, receipt);
    if (receipt === last) stop.abort();
  };
  const consumer = client.group("g").topic("t").consumer("c");
  await consumer.work(handleUntilLast, { signal: stop.signal, fetchAhead: options.fetchAhead, onError });
  return [seen.join(" "), ...lost];
}

test("a worker acknowledges with its next receive, unless the node is older", async (t) => {
  assert.deepEqual(await workOn(t, "takes", "C"), ["receive receiveA receiveB ackC", "B"]);
  assert.deepEqual(await workOn(t, "refuses", "C"), ["receive receiveA ackA receive ackB receive ackC", "B"]);
});

test("a worker can fetch ahead", async (t) => {
  const fetched = (seen, receipt) => eventually("the next receive", () => seen.length > "ABC".indexOf(receipt) + 1);
  const got = await workOn(t, "takes", "C", { fetchAhead: true }, fetched);
  assert.deepEqual(got, ["receive receive receiveA receiveB ackC", "B"]);
});

test("messages that were fetched ahead are renewed, and given back at a stop", async (t) => {
  const renewed = (seen) => eventually("a renewal", () => seen.includes("extendB"));
  const [seen] = await workOn(t, "takes", "A", { fetchAhead: true, lease: "1500ms" }, renewed);
  assert.match(seen.replace(/ extend./g, ""), /^receive receive ackA releaseB$/);
});

test("a worker continues after a failed acknowledgement, but not after an answer that it can't decode", async (t) => {
  assert.deepEqual(await workOn(t, "forbids", "B"), ["receive receiveA receive ackB", "forbidden", "B"]);
  for (const fetchAhead of [false, true]) await assert.rejects(workOn(t, "garbles", "C", { fetchAhead }), TypeError);
});

/** Returns a consumer of numbers whose node gives these answers, and then repeats the last one. */
async function scripted(t, ...answers) {
  const servers = await mock(t, (_, response) => {
    const answer = answers.length > 1 ? answers.shift() : answers[0];
    sendJson(response, answer, answer.status ?? 200);
  });
  const client = new Client({ servers });
  t.after(() => client.close());
  return client.group("g").topic("t", { shape: "int" }).consumer("c");
}

const refusal = (code, status, more) => problem(code, { status, retryable: false, ...more });
const unknownField = refusal("malformed", 400, { errors: [{ pointer: "/ack", detail: "unknown" }] });
const nothing = { lease: "1h", messages: [] };

test("after an older node's acknowledgement, only a refusal of the receive is suppressed", async (t) => {
  const refused = await scripted(t, unknownField, {}, refusal("forbidden", 403));
  assert.deepEqual((await refused.ackAndReceive(["A"])).messages, []);
  const wrong = await scripted(t, unknownField, {}, { lease: "1h", messages: [{ value: "text" }] });
  await assert.rejects(wrong.ackAndReceive(["A"]), { code: "unexpected_answer", outcome: "applied" });
});

test("receipts that an earlier attempt may have used are in doubt", async (t) => {
  const unanswered = { status: 502 };
  const used = await scripted(t, unanswered, unknownField, refusal("lease_lost", 409, { receipts: ["A"] }), nothing);
  await assert.rejects(used.ackAndReceive(["A"]), { code: "lease_lost", outcome: "unknown" });
  const unused = await scripted(t, unanswered, unknownField, nothing);
  assert.deepEqual((await unused.ackAndReceive(["A"])).lost, []);
});

test("every failure of the separate ack is then in doubt", async (t) => {
  for (const last of [refusal("forbidden", 403), refusal("unknown_consumer", 409, { revision: 7, id: "k" })]) {
    const consumer = await scripted(t, { status: 502 }, unknownField, last);
    await assert.rejects(consumer.ackAndReceive(["A"]), { code: last.code, outcome: "unknown", recorded: false });
  }
});

test("an answer must confirm the receipts", async (t) => {
  const consumer = await scripted(t, nothing);
  await assert.rejects(consumer.ackAndReceive(["A"], { timeout: 300 }), { outcome: "unknown" });
});
