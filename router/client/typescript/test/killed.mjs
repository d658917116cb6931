// node test/killed.mjs SERVERS GROUP PREFIX calls the procedure record until its standard input closes, through
// concurrent calls and a stream. It prints "committed KEY", "unknown KEY" or "not_applied KEY" for each transaction.
import assert from "node:assert/strict";
import { subscribe } from "node:diagnostics_channel";
import { Client, LockstepError } from "lockstep-client";

const [servers, name, prefix] = process.argv.slice(2);
const client = new Client({ servers, token: process.env.LOCKSTEP_TOKEN || undefined });
const group = client.group(name);
let running = true;
let counter = 0;
process.stdin.resume().on("end", () => {
  running = false;
});

let batches = 0;
subscribe("http.client.response.finish", ({ request, response }) => {
  if (request.path.endsWith("/batch") && response.statusCode === 200) batches++;
});

function* documents() {
  while (running) yield { procedure: "record", params: { key: `${prefix}${++counter}` } };
}

function report(document, error) {
  if (error && !(error instanceof LockstepError)) throw error;
  // Each key is sent under one id, so an abort means that the id was executed twice.
  if (error?.recorded) throw error;
  console.log(`${error?.outcome ?? "committed"} ${document.params.key}`);
}

async function calling() {
  for (const document of documents()) {
    await group.transact(document).then(
      () => report(document),
      (error) => report(document, error),
    );
  }
}

async function streamed() {
  while (running) {
    try {
      for await (const line of group.stream(documents(), { window: 64 })) report(line.document, line.error);
    } catch (error) {
      if (!(error instanceof LockstepError) || error.recorded) throw error;
      console.error(`the stream failed: ${error.message}`);
    }
  }
}

// These callers share batches, so a kill breaks off answers to several calls.
await Promise.all([...Array.from({ length: 16 }, calling), streamed()]);
client.close();
assert.ok(batches > 0, "no calls shared a request, so the kills have met no batch");
