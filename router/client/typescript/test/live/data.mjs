import assert from "node:assert/strict";
import { decimal, outsideTransaction } from "lockstep-client";
import { collect } from "../support.mjs";
import { relay } from "./cluster.mjs";

const record = (key) => ({ procedure: "record", params: { key } });
const shape = {
  fields: { id: "int", tag: "bytes", u: "uint", d: "double", at: "timestamp", span: "duration", doc: "json" },
};
const value = {
  id: -(2n ** 53n) - 1n,
  tag: Uint8Array.of(251, 255, 0),
  u: 2n ** 64n - 1n,
  d: 1.5,
  at: "2026-01-02T03:04:05.006Z",
  span: "90s",
  doc: { n: 2n ** 53n + 1n, text: "9007199254740993" },
};

export default {
  async "params of steps keep their types"(_, { shop }) {
    const params = { a: decimal("100"), lines: [{ b: decimal("9.50") }], at: new Date(0) };
    const document = { steps: [], params, return: "[params.a + params.lines[0].b, params.at < tx.now]" };
    const [line] = await collect(shop.stream([document]));
    const { parts } = await shop.across([{ group: shop.name, ...document }]);
    for (const { result } of [await shop.transact(document), await shop.query(document), line.outcome, parts[0]]) {
      assert.deepEqual(result, ["109.50", true]);
    }
  },

  async "a transaction happens once, and aborts differ from rejections"(_, { shop }) {
    const first = await shop.call("record", { key: "once" }, { id: "a/b?" });
    assert.equal(first.result, "once");
    assert.deepEqual(await shop.call("record", { key: "once" }, { id: "a/b?" }), first);
    assert.equal((await shop.outcome("a/b?")).revision, first.revision);
    await assert.rejects(shop.transact(record("once")), {
      code: "already_exists",
      outcome: "not_applied",
      recorded: true,
    });
    await assert.rejects(shop.call("record", { key: 1 }), { code: "invalid", outcome: "not_applied", recorded: false });
  },

  async "values come back exactly through every way of reading"(_, { shop }) {
    const { result, revision } = await shop.call("store", value, { shape });
    const row = { ...value, _revision: revision };
    assert.deepEqual(result, row);
    assert.deepEqual(await shop.row("values", [value.id, value.tag], { shape }), row);
    assert.deepEqual(await collect(shop.rows("values", { prefix: value.id, shape })), [row]);
    assert.deepEqual(await collect(shop.streamRows("values", { shape })), [row]);
    const scan = { steps: [{ scan: { table: "values", as: "all" } }], return: "all" };
    assert.deepEqual((await shop.query(scan, { shape: { list: shape } })).result, [row]);
    const select = ['select id, tag, u, d, at, span, doc from "values" where id = ?', [value.id]];
    assert.deepEqual((await shop.sql(...select)).rows, [value]);
    assert.deepEqual(await collect(await shop.streamSql(...select)), [value]);
    const [event] = await collect(
      shop.changes({ from: revision - 1, tables: ["values"], follow: false, shapes: { values: shape } }),
    );
    assert.deepEqual({ ...event.changes[0].new, _revision: revision }, row);
    assert.equal(await shop.row("values", [1, value.tag]), null);
    await assert.rejects(shop.row("none", 1), { code: "unknown_table" });
    await assert.rejects(shop.sql("select 1 as a, 2 as a"), /two columns named a/);
    assert.equal((await shop.call("store", { ...value, d: 10n ** 17n }, { shape })).result.d, 1e17);
  },

  async "reads get the same answers together as alone"(_, { shop, connect }) {
    const key = 'a "&+%€\n';
    const { revision } = await shop.transact(record(key));
    const get = { steps: [{ get: { table: "records", key: ["params.key"], as: "r" } }], return: "r" };
    const answers = async (group) => {
      const all = await Promise.allSettled([
        group.row("records", key),
        group.row("records", key, { consistency: "session", minRevision: revision }),
        group.row("records", key, { consistency: "bounded", maxLag: 60_000 }),
        group.row("records", key, { atRevision: revision - 1 }),
        group.row("records", key, { consistency: "eventual" }),
        group.row("records", key, { maxLag: 5 }),
        group.row("records", ""),
        group.row("values", [value.id, value.tag], { shape }),
        group.row("values", 1),
        group.row("none", 1),
        group.query({ ...get, params: { key } }, { atRevision: revision }),
        group.query({ ...get, params: { key: "none" } }, { atRevision: revision }),
        group.query(record("written")),
      ]);
      return all.map(({ value, reason }) => (reason ? `${reason.status} ${reason.message}` : value));
    };
    const together = await answers(shop);
    assert.equal(together[0].key, key);
    assert.deepEqual(together, await answers(connect({ batches: false }).group("shop")));
  },

  async "a stream survives broken connections, and pages return all its rows"(t, { shop, connect, port }) {
    const { servers, loseAnswer } = await relay(t, port);
    const keys = Array.from({ length: 600 }, (_, i) => `s${1000 + i}`);
    const results = [];
    let retries = 0;
    const group = connect({ servers, onRetry: () => retries++ }).group("shop");
    for await (const line of group.stream(keys.map(record), { window: 200 })) {
      if (results.push(line.outcome?.result ?? line.error) % 100 === 1) loseAnswer();
    }
    assert.deepEqual(results, keys);
    assert.ok(retries > 0);
    const stored = (await collect(shop.rows("records", { limit: 250 }))).map((row) => row.key);
    assert.deepEqual(
      stored.filter((key) => key.startsWith("s")),
      keys,
    );
    const scan = { steps: [{ scan: { table: "records", as: "all" } }], return: "all" };
    const pages = await collect(shop.queryPages(scan, { limit: 250, consistency: "session" }));
    assert.deepEqual([pages.length, pages.flatMap((page) => page.result).length], [3, stored.length]);
  },

  async "an ordered stream passes an abort and ends at a refusal"(_, { shop }) {
    const codes = [];
    const reading = async () => {
      const documents = [record("o1"), record("o1"), { procedure: "none" }, record("o2")];
      for await (const { error } of shop.stream(documents, { ordered: true })) codes.push(error?.code);
    };
    await assert.rejects(reading, { code: "stream_ended", outcome: "not_applied" });
    assert.deepEqual(codes, [undefined, "already_exists", "unknown_procedure", "stream_ended"]);
    assert.equal(await shop.row("records", "o2"), null);
  },

  async "certify repeats after conflicts and loses no update"(_, { shop }) {
    const count = async (attempt) => {
      const row = await attempt.row("counters", "c");
      attempt.upsert("counters", { id: "c", n: (row?.n ?? 0) + 1 });
    };
    await Promise.all(Array.from({ length: 6 }, () => shop.certify(count, { consistency: "local" })));
    assert.equal((await shop.row("counters", "c")).n, 6);
    const overtaken = async (attempt) => {
      await count(attempt);
      await outsideTransaction(() => shop.certify(count));
    };
    await assert.rejects(shop.certify(overtaken, { attempts: 2 }), { code: "contended", outcome: "not_applied" });
    assert.equal((await shop.row("counters", "c")).n, 8);
  },

  async "certify writes every type"(_, { shop }) {
    const changes = { id: 5, d: 2, u: 7 };
    await shop.certify((attempt) => {
      const typed = {
        at: new Date(value.at),
        span: attempt.param(value.span, "duration"),
        d: attempt.param(2, "double"),
        u: attempt.param(7, "uint"),
      };
      attempt.insert("values", { ...value, ...changes, ...typed });
    });
    const { _revision, ...row } = await shop.row("values", [5, value.tag], { shape });
    assert.deepEqual(row, { ...value, ...changes });
  },

  async "certify writes back what it has read, whatever the values are"(_, { client }) {
    const key = [6, value.tag];
    for (const d of [2, 1e17, 1.2345678901234568e17, -1e19, 1e20, 0.5]) {
      for (const options of [{ shape }, {}]) {
        const shop = client.group("shop");
        await shop.call("store", { ...value, id: 6, d }, { paramShape: shape });
        await shop.certify(async (tx) => tx.upsert("values", await tx.row("values", key, options)));
        const { _revision, ...row } = await shop.row("values", key, { shape });
        assert.deepEqual(row, { ...value, id: 6, d });
      }
    }
    const update = (set) => client.group("shop").certify((tx) => tx.update("values", key, set));
    await update({ d: 2, u: 3 });
    await assert.rejects(update({ u: 1e17 }), /may have been rounded/);
    await assert.rejects(update({ d: "2" }), { code: "invalid" });
  },

  async "refusals speak of the call, not of the request"(_, { client, shop }) {
    await assert.rejects(shop.row("values", 1), /2 columns and 1 were given: give an array[^=]*$/);
    await assert.rejects(client.session({ role: "reader", expires: 600 }), /600 was read as milliseconds/);
    assert.ok((await client.session({ role: "reader", expires: "10m" })).token);
  },

  async "the feed misses and repeats nothing when its connection breaks"(t, { shop, connect, port }) {
    const { servers, cut } = await relay(t, port);
    const { revision: from } = await shop.transact(record("f"));
    const shown = [];
    const feed = connect({ servers })
      .group("shop")
      .changes({ from, onShown: (tables) => shown.push(tables.sort()) });
    for (const key of ["f1", "f2", "f3"]) {
      const { id } = await shop.transact(record(key));
      assert.equal((await feed.next()).value.id, id);
      cut();
    }
    await feed.return();
    assert.deepEqual(shown, [["counters", "owners", "records", "things", "values"]]);
  },

  async "a feed with a filter begins now, and ends with its signal"(_, { shop }) {
    const stop = new AbortController();
    const feed = shop.changes({ tables: ["records"], signal: stop.signal });
    let event;
    const first = feed.next().then(({ value }) => {
      event = value;
    });
    for (let i = 0; !event; i++) await Promise.race([first, shop.transact(record(`now${i}`))]);
    assert.match(event.changes[0].new.key, /^now/);
    stop.abort();
    await assert.rejects(feed.next(), { code: "cancelled" });
  },

  async "a transaction across groups commits, aborts and holds"(_, { shop, client }) {
    const parts = (key) => [
      { group: "shop", ...record(key) },
      { group: "bank", procedure: "open", params: { id: key, owner: "x", balance: 1 } },
    ];
    assert.equal((await shop.across(parts("x1"))).parts[0].result, "x1");
    await assert.rejects(
      shop.across(parts("x1")),
      (error) => error.code === "already_exists" && error.problem.part >= 0,
    );
    const held = await shop.across(parts("x2"), { hold: 60_000 });
    assert.equal(held.status, "prepared");
    assert.equal((await shop.commit(held.id)).status, "committed");
    await assert.rejects(shop.abort(held.id), { code: "already_committed" });
    const dropped = await shop.across(parts("x3"), { hold: 60_000 });
    assert.equal((await shop.abort(dropped.id)).status, "aborted");
    assert.ok(await client.group("bank").row("accounts", "x2"));
    assert.equal(await client.group("bank").row("accounts", "x3"), null);
  },
};
