import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { Readable } from "node:stream";
import { collect } from "../support.mjs";
import { relay } from "./cluster.mjs";

const refused = (code) => ({ code, outcome: "not_applied" });

export default {
  async "files are stored, read, listed and removed"(_, { shop: { files } }) {
    const bytes = new TextEncoder().encode("día");
    const blob = new Blob([bytes], { type: "text/csv" });
    const contents = { "a b?#%": "día", b: bytes.buffer, c: blob, d: blob.stream(), e: Readable.from([bytes]) };
    const stored = [];
    for (const [name, content] of Object.entries(contents)) {
      stored.push(await files.put(`kinds/${name}`, content, { retain: 3600_000 }));
      const file = await files.get(`kinds/${name}`);
      assert.deepEqual({ ...file.info, modified: 0 }, { ...stored.at(-1), modified: 0 });
      assert.deepEqual([await file.text(), file.verified], ["día", true]);
    }
    assert.ok(stored[0].expires);
    assert.deepEqual([stored[0].type, stored[2].type], ["text/plain; charset=utf-8", "text/csv"]);
    assert.deepEqual(await collect(files.list({ prefix: "kinds/", limit: 2 })), stored);
    assert.deepEqual(await files.stat("kinds/b"), stored[1]);
    assert.equal(await files.stat("kinds/a"), null);

    const empty = await files.put("kinds/b", "", { ifMatch: stored[1].sha256 });
    assert.equal(await (await files.get("kinds/b")).text(), "");
    await assert.rejects(files.get("kinds/c", { offset: 4 }), refused("range_not_satisfiable"));
    await assert.rejects(files.put("kinds/b", "x", { sha256: empty.sha256 }), refused("checksum_mismatch"));
    await assert.rejects(files.remove("kinds/b", { ifMatch: stored[1].sha256 }), refused("changed"));
    const removed = await files.remove("kinds/b", { id: "remove-b" });
    assert.deepEqual(await files.remove("kinds/b", { id: "remove-b" }), removed);
    await assert.rejects(files.get("kinds/b"), refused("unknown_file"));
  },

  async "unfinished uploads are listed and cancelled"(_, { shop: { files } }) {
    function* failing() {
      yield randomBytes(300_000);
      throw new Error("the disk broke");
    }
    for (const id of ["one", "two", undefined]) await assert.rejects(files.put("open/a ?", failing(), { id }), /broke/);
    const list = () => collect(files.uploads({ prefix: "open/", limit: 1 }));
    const [one, two, more] = await list();
    assert.deepEqual([one.path, one.id, one.received, two.id, more], ["open/a ?", "one", 256 << 10, "two", undefined]);
    assert.equal(await files.cancelUpload(one.path, "one"), true);
    assert.equal(await files.cancelUpload(one.path, "one"), false);
    assert.equal(await files.cancelUpload(two.path, "two", { owner: two.owner }), true);
    assert.deepEqual(await list(), []);
  },

  async "a large file survives broken connections, and its id stores it once"(t, { connect, port }) {
    const { servers, cut, loseAnswer } = await relay(t, port);
    let retries = 0;
    const { files } = connect({ servers, onRetry: () => retries++ }).group("shop");
    const content = randomBytes(6 << 20);
    async function* source() {
      for (let at = 0; at < content.length; at += 1 << 20) {
        if (at === 2 << 20) setImmediate(cut);
        yield content.subarray(at, at + (1 << 20));
      }
    }
    const stored = await files.put("large", source(), { id: "large", ifAbsent: true });
    assert.equal(stored.sha256, createHash("sha256").update(content).digest("hex"));
    assert.deepEqual(await files.put("large", content, { id: "large", ifAbsent: true }), stored);
    await assert.rejects(files.put("large", content, { ifAbsent: true }), refused("changed"));
    const other = Buffer.alloc(content.length);
    await assert.rejects(files.put("large", other, { id: "large", ifAbsent: true }), {
      code: "idempotency_key_reused",
    });

    retries = 0;
    const chunks = [];
    loseAnswer(1 << 20);
    for await (const chunk of await files.get("large")) chunks.push(chunk);
    assert.ok(content.equals(Buffer.concat(chunks)) && retries > 0);
    const range = await files.get("large", { offset: 300_000, length: 500_000 });
    assert.ok(content.subarray(300_000, 800_000).equals(await range.bytes()) && !range.verified);
  },
};
