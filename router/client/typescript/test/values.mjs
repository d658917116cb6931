// The driver of TestAValueHasOneMeaningInEveryClient in ../../conformance, which describes the plan.
import { json } from "node:stream/consumers";
import { inspect, isDeepStrictEqual } from "node:util";
import { Client, decimal, parse } from "lockstep-client";

const plan = await json(process.stdin);
const client = new Client({ servers: plan.server });
const group = client.group(plan.group);

const integer = (text) => (Number.isSafeInteger(Number(text)) ? Number(text) : BigInt(text));

/** Only documents need the client's conversion, because JSON.parse would round their integers. */
const natives = {
  null: () => null,
  bool: JSON.parse,
  int: integer,
  uint: integer,
  double: Number,
  decimal: String,
  string: String,
  bytes: (text) => new Uint8Array(Buffer.from(text, "base64")),
  date: String,
  timestamp: String,
  duration: String,
  json: parse,
  any: parse,
};

const native = ({ type, text }) => natives[type](text);

function param(sample) {
  const value = native(sample);
  if (sample.type === "decimal") return decimal(value);
  const fitsDate = sample.type === "timestamp" && !/\.\d{4}/.test(value);
  if (fitsDate) return new Date(value);
  // The client refuses such a number, because it may be a rounded int. Its error advises this string.
  const looksRounded = sample.type === "double" && Math.abs(value) >= 2 ** 53 && Math.abs(value) <= 2 ** 64;
  return looksRounded ? value.toExponential() : value;
}

/** Takes the rows of an iterator, and executes the statement after the first. */
async function underWrite(iterator, sql) {
  const rows = [];
  for await (const row of iterator) {
    if (rows.push(row) === 1) await group.execute([{ sql }]);
  }
  return { rows };
}

async function* scanned(table, shape) {
  const query = { steps: [{ scan: { table, as: "found" } }], return: "found" };
  for await (const page of group.queryPages(query, { limit: 2, shape: { list: shape } })) yield* page.result;
}

const calls = {
  sql: (sql, params) => group.sql(sql, params),
  execute: async (sql, params) => (await group.execute([{ sql, params }])).result[0],
  transaction: async (sql, params) => (await group.transaction((tx) => tx.sql(sql, params))).value,
  rows: (sql, _, table, shape) => underWrite(group.rows(table, { limit: 2, shape }), sql),
  queryPages: (sql, _, table, shape) => underWrite(scanned(table, shape), sql),
};

async function differencesOf({ call, sql, params = [], want, refusal, table, type, paramFrom }) {
  const values = paramFrom ? [(await group.sql(paramFrom)).rows[0].v] : params.map(param);
  const result = calls[call](sql, values, table, { fields: { v: type } });
  if (refusal) {
    const got = await result.then(() => "no error", String);
    return got.includes(refusal) ? [] : [`${sql}: got ${got}, want ${refusal}`];
  }
  const { rows } = await result;
  if (rows.length !== want.length) return [`${sql} with ${inspect(params)}: ${rows.length} rows, want ${want.length}`];
  return want.map(native).flatMap((value, i) => {
    const got = rows[i].v;
    return isDeepStrictEqual(got, value) ? [] : [`${sql}: got ${inspect(got)}, want ${inspect(value)}`];
  });
}

const differences = [];
for (const check of plan.checks) {
  differences.push(...(await differencesOf(check).catch((error) => [`${check.sql}: ${error}`])));
}
console.log(JSON.stringify(differences));
client.close();
