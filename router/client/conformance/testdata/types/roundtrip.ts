// This program uses the code for awkward.yaml. tsc fails if a line that expects an error has none.
import { deepStrictEqual as equal, rejects } from "node:assert";
import { Client } from "lockstep-client";
import { type BillsRow, type EventsValue, hasCode, type ListAbortCode, type PutParams, type Table, type ThingsKey, type ThingsRow, TypedGroup } from "./schema.js";

const client = new Client({ servers: String(process.env.LOCKSTEP_SERVER).split(",") });
const g = await Promise.resolve(new TypedGroup(client.group(String(process.argv[2]))));
const big = 2n ** 53n + 1n;
const moment = "2026-01-02T03:04:05.123456789Z";

export function wrong(params: PutParams): void {
  // @ts-expect-error: id is an int
  g.put({ ...params, id: "1" });
  // @ts-expect-error: there is no such param
  g.from({ di: 1 });
  // @ts-expect-error: a param is missing
  g.dynamic({ n: 1 });
  // @ts-expect-error: the value is an object
  g.topics.events.append({ value: 1 });
  // @ts-expect-error: an int may be a bigint
  g.class().then((answer): number => answer.result);
}

export function typos(error: unknown, bill: BillsRow): void {
  // @ts-expect-error: there is no such index
  g.tables.things.rowsBy("by_clas");
  // @ts-expect-error: it is an index of another table
  g.tables.class.rowsBy("by_class");
  // @ts-expect-error: there is no such code
  hasCode(error, "no_amont");
  // @ts-expect-error: it is a code of another procedure
  hasCode<ListAbortCode>(error, "no_amount");
  // @ts-expect-error: there is no such status
  bill.status === "opne";
  // @ts-expect-error: a number may be rounded
  g.bill({ date: "2026-03-01", amount: 0.1 });
  // @ts-expect-error: there is no such procedure
  g.parts.bil({});
  // @ts-expect-error: a param is missing
  g.parts.bill({ date: "2026-03-01" });
  // @ts-expect-error: there is no such param
  g.parts.bill({ date: "2026-03-01", amount: "1" }, { with: { amont: "1" } });
  // @ts-expect-error: it is private
  g.hidden;
  hasCode(error, "reference_violation");
}

/** Programs for earlier generated code may do this. */
export function released<Name extends string>(
  index: Name,
  plain: Table<ThingsKey, ThingsRow>,
  twin: Table<ThingsKey, ThingsRow, "by_other">,
): Table<ThingsKey, ThingsRow> {
  g.tables.things.rows({ index });
  g.tables.things.rows({ index: `by_${index}` });
  g.tables.class.rows({ index: "not_yet_in_the_schema" });
  let table = g.tables.things;
  table = plain;
  table = twin;
  return table;
}

const params: PutParams = {
  id: big,
  flag: true,
  count: 2n ** 64n - 1n,
  ratio: 0.1,
  class: "9007199254740993",
  bytes: Uint8Array.of(0xfb, 0xff, 0),
  from: moment,
  span: "-1.5s",
  extra: [big, "9007199254740993"],
};
const put = await g.put({ ...params, type: -big }, { id: "first" });
const want: ThingsRow = { ...params, from: moment, type: -big, revision: 7, _revision: put.revision };
equal(put.result, want);
equal((await g.put({ ...params, type: -big }, { id: "first" })).revision, put.revision);
await rejects(g.put(params), { code: "already_exists" });

equal(await g.tables.things.get({ id: big }), want);
equal(await g.tables.things.get({ id: 2 }), null);
const key = { v: params.count, w: true, x: moment, y: params.bytes, z: params.class };
equal(await g.tables.constructor.get(key), { ...key, _revision: put.revision });
equal((await g.from({ id: big })).result, want);
equal((await g.from()).result, null);

const small = (await g.put({ ...params, id: 1, class: "" })).result;
equal([small.id, small.type], [1, null]);
const all: ThingsRow[] = [];
for await (const row of g.tables.things.rows({ limit: 1 })) all.push(row);
const byClass: ThingsRow[] = [];
for await (const row of g.tables.things.rowsBy("by_class", { prefix: [params.class] })) byClass.push(row);
equal(byClass.map((row) => row.id), [big]);
equal(all, [small, want]);
equal((await g.list()).result, all);

const nested = await g.import({ lines: [{ id: big }], grid: [[big], []] });
equal(nested.result, { lines: [{ id: big, tags: null }], grid: [[big], []], self: null });
const odd = (await g.oddKeys({ n: big })).result;
equal([odd[""], odd["a,b"], odd['*/ """ `${x}`\n\\'], odd.__proto__, odd["größe\u2028😀"].a], Array(5).fill(big));
equal((await g.dynamic({ n: big, key: "k" })).result, {
  by_text: { k: [big] },
  by_number: { "9007199254740993": big },
  mixed: [1, "one"],
  gaps: [big, null],
  never: null,
});
equal([(await g.tables_()).result, (await g.class()).result, (await g.class_()).result], [1, 2, 3]);
equal((await g.readByte({ id: "mine" })).result, "mine");

const consumer = g.topics.events.consumer("all");
await consumer.put({ from: "start" });
const value: EventsValue = { id: big, note: null, in_1: [{ at: moment, from: "0.000000001s" }] };
await g.topics.events.append({ value });
await g.then_();
const messages = [value, { id: 1, note: null, in_1: null }];
const read: EventsValue[] = [];
for await (const message of g.topics.events.read()) read.push(message.value);
equal(read, messages);
const worked: EventsValue[] = [];
const stop = new AbortController();
await consumer.work((message) => worked.push(message.value) === messages.length && stop.abort(), { signal: stop.signal });
equal(worked, messages);

const [date, amount] = ["2026-03-01", "-123456789012345678901234567890123456.70"];
const other = new TypedGroup(client.group(`${g.group.name}-other`));
await rejects(g.bill({ date, amount: "0.0" }), (error) => hasCode(error, "no_amount"));
await g.group.across([
  other.parts.bill({ date, amount }, { as: "first" }),
  g.parts.bill({ date }, { with: { amount: "first.amount" } }),
]);
const bill = await g.tables.bills.get({ date, amount });
equal([bill?.date, bill?.amount, bill?.number, bill?.status], [date, amount, 1, "open"]);
await g.group.certify(async (tx) => {
  await tx.row("bills", [date, amount]);
  tx.insert("bills", { date, amount: "0.1" });
});
const sums = await g.group.sql("select date, sum(amount) as total from bills where amount < ? group by date", ["9.5"]);
equal(sums.rows, [{ date, total: "-123456789012345678901234567890123456.60" }]);

for (const whole of [7, 2n ** 63n, -(10n ** 30n)]) {
  await client.group(g.group.name).certify(async (tx) => {
    await tx.row("bills", [date, whole]);
    tx.insert("bills", { date, amount: whole });
  });
  equal((await g.tables.bills.get({ date, amount: String(whole) }))?.amount, `${whole}.00`);
}
await rejects(g.group.certify((tx) => tx.insert("bills", { date, amount: 0.5 })), { code: "invalid" });

client.close();
console.log("ok");
