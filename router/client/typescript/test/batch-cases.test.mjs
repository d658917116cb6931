import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { Client } from "lockstep-client";
import { isBatch, linesOf, mock, sendLines } from "./support.mjs";

const read = (name) => JSON.parse(readFileSync(new URL(`../../testdata/${name}`, import.meta.url)));
const { responses: added, cases, ...unknownSections } = read("batches.json");
const responses = { ...read("retries.json").responses, ...added };

function respond(response, name) {
  const { status, headers, json, text, ...unknown } = responses[name];
  assert.deepEqual(unknown, {});
  const body = text ?? JSON.stringify(json);
  response.writeHead(status, { ...headers, "content-length": Buffer.byteLength(body) }).end(body);
}

function lineOf(index, name) {
  const { status, headers, json } = responses[name];
  const advice = headers["Retry-After"];
  return `${JSON.stringify({ index, status, retry_after: advice && Number(advice), body: json })}\n`;
}

/** indexes has each call's line, and returned the promises of the calls. */
async function answerBatch(response, script, indexes, returned) {
  const { response: whole, answers, fault, buffered, ...unknown } = script;
  assert.deepEqual(unknown, {});
  if (whole) return respond(response, whole);
  const lines = answers.map(({ call, response }) => lineOf(indexes[call], response));
  if (buffered) return sendLines(response, lines, "end", { "content-length": Buffer.byteLength(lines.join("")) });
  if (fault === "cut") lines.push(lines.pop().slice(0, 40));
  response.setHeader("content-type", "application/x-ndjson");
  for (const [i, { call, response: name, after_call, ...rest }] of answers.entries()) {
    assert.deepEqual(rest, {});
    await returned[after_call];
    await new Promise((written) => response.write(lines[i], written));
  }
  assert.ok([undefined, "hang", "close", "cut"].includes(fault));
  if (!fault) response.end();
  else if (fault !== "hang") response.socket.end();
}

async function runCase(t, { name, servers: count, batch, calls, then: afterwards, ...unknown }, fetch) {
  assert.deepEqual({ ...unknown, ...unknownSections }, {});
  const documents = calls.map((_, i) => ({ id: `t${i}`, procedure: "transfer", params: { amount: i } }));
  const stop = new AbortController();
  const alone = calls.map(() => []);
  const batches = [];
  const later = [];
  let finished = false;
  const handle = (server, request, response) => {
    if (finished) {
      later.push(`${isBatch(request) ? "batch" : "alone"} ${server}`);
      if (!isBatch(request)) return respond(response, "committed");
      return sendLines(response, [lineOf(0, "committed"), lineOf(1, "committed")]);
    }
    if (isBatch(request)) {
      const lines = linesOf(request);
      const indexes = documents.map(({ id }) => lines.findIndex((line) => line.transaction.id === id));
      batches.push({ server, lines: indexes.map((index) => lines[index]) });
      stop.abort();
      return answerBatch(response, batch, indexes, returned);
    }
    const document = JSON.parse(request.body);
    const call = document.params.amount;
    respond(response, calls[call].alone?.[alone[call].length]?.response ?? "internal");
    alone[call].push({ server, document });
  };
  const servers = await Promise.all(Array.from({ length: count }, (_, i) => mock(t, handle.bind(undefined, i))));
  const client = new Client({ servers, fetch, batches: fetch && true });
  t.after(() => client.close());
  const bank = client.group("bank");

  const returned = calls.map(({ deadline_ms, cancel }, i) =>
    bank.transact(documents[i], { timeout: deadline_ms, signal: cancel && stop.signal }).then(
      ({ revision }) => ({ ok: revision === 7 }),
      ({ code, outcome, retryable }) => ({ code, outcome, retryable }),
    ),
  );
  const results = await Promise.all(returned);
  finished = true;
  if (afterwards) {
    await Promise.all([bank.call("transfer"), bank.call("transfer")]);
    assert.deepEqual(later, { batch: ["batch 0"], alone: ["alone 0", "alone 0"] }[afterwards]);
  }
  assert.deepEqual(
    batches.map(({ server }) => server),
    [0],
  );
  calls.forEach(({ deadline_ms, cancel, alone: attempts = [], result, ...rest }, i) => {
    assert.deepEqual(rest, {});
    const { transaction, timeout } = batches[0].lines[i];
    assert.deepEqual(transaction, documents[i]);
    assert.ok(timeout > 0 && timeout * 1000 <= deadline_ms);
    assert.deepEqual(
      alone[i],
      attempts.map(({ server }) => ({ server, document: documents[i] })),
    );
    const expected = cancel ? { code: "cancelled", retryable: false, ...result } : { ...result };
    // fetch may have sent a request twice, so a temporary refusal leaves doubt.
    const first = responses[batch.answers?.find(({ call }) => call === i)?.response];
    if (fetch && first?.json.retryable && expected.outcome) expected.outcome = "unknown";
    assert.deepEqual(results[i], expected);
  });
}

for (const [name, custom] of Object.entries({ "Node's transport": undefined, fetch })) {
  describe(`the shared cases of batches, with ${name}`, { concurrency: 4 }, () => {
    for (const one of cases) it(one.name, (t) => runCase(t, one, custom));
  });
}
