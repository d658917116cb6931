// Makes transfers between random accounts through one client, or reads them, and prints its figures as a line of JSON.
// The program bench starts the cluster, opens the accounts and runs this one. Build the package first.
import { parseArgs } from "node:util";
import { Client, LockstepError } from "lockstep-client";

const maxAmount = 100;

const { values: flags } = parseArgs({
  options: {
    servers: { type: "string", default: "127.0.0.1:7400" },
    group: { type: "string", default: "bank" },
    accounts: { type: "string", default: "10000" },
    prefix: { type: "string", default: "a" }, // an account's id is this and its number, from 0
    callers: { type: "string", default: "64" },
    warmup: { type: "string", default: "2" },
    duration: { type: "string", default: "10" },
    read: { type: "string" }, // read the accounts, which must have this balance
    "no-batches": { type: "boolean", default: false },
  },
});

/** @type {(name: string, least: number) => number} */
function amount(name, least) {
  const value = Number(flags[name]);
  if (value >= least && value < Infinity) return value;
  throw new TypeError(`--${name} must be a number of at least ${least}, not ${flags[name]}`);
}

/** @type {(count: number) => number} */
const below = (count) => Math.floor(Math.random() * count);

/** @type {(seconds: number) => Promise<void>} */
const pass = (seconds) => new Promise((resolve) => setTimeout(resolve, seconds * 1000));

const accounts = Array.from({ length: amount("accounts", 2) }, (_, i) => `${flags.prefix}${i}`);
const [callers, warmup, duration] = [amount("callers", 1), amount("warmup", 0), amount("duration", 0.001)];
const client = new Client({ servers: flags.servers, ...(flags["no-batches"] && { batches: false }) });
const bank = client.group(flags.group);

/** @type {number[]} */
let latencies = [];
let aborted = 0;
let running = true;

async function transfer() {
  while (running) {
    const from = below(accounts.length);
    const to = (from + 1 + below(accounts.length - 1)) % accounts.length;
    const began = performance.now();
    try {
      await bank.call("transfer", { from: accounts[from], to: accounts[to], amount: 1 + below(maxAmount) });
    } catch (error) {
      // Any other abort means that the accounts or the schema are wrong.
      if (!(error instanceof LockstepError && error.code === "insufficient_funds")) throw error;
      aborted++;
    }
    latencies.push(performance.now() - began);
  }
}

async function read() {
  const balance = amount("read", 0);
  while (running) {
    const id = accounts[below(accounts.length)];
    const began = performance.now();
    const row = await bank.row("accounts", [id]);
    if (row?.id !== id || row.balance !== balance) throw new Error(`the read of ${id} gave ${JSON.stringify(row)}`);
    latencies.push(performance.now() - began);
  }
}

async function measure() {
  await pass(warmup);
  [latencies, aborted] = [[], 0];
  const [began, cpuBefore] = [performance.now(), process.cpuUsage()];
  await pass(duration);
  running = false;
  const seconds = (performance.now() - began) / 1000;
  const { user, system } = process.cpuUsage(cpuBefore);
  const sorted = Float64Array.from(latencies).sort();
  const [p50_ms, p99_ms] = [0.5, 0.99].map((share) => sorted[Math.floor(share * sorted.length)] ?? 0);
  const counts = flags.read ? { reads: sorted.length } : { committed: sorted.length - aborted, aborted };
  return { ...counts, seconds, p50_ms, p99_ms, cpu_seconds: (user + system) / 1e6 };
}

// An error that nobody catches ends Node with the exit code 1.
const [result] = await Promise.all([measure(), ...Array.from({ length: callers }, flags.read ? read : transfer)]);
client.close();
console.log(JSON.stringify(result));
