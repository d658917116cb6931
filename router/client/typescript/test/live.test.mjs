import { test } from "node:test";
import access from "./live/access.mjs";
import { startCluster } from "./live/cluster.mjs";
import data from "./live/data.mjs";
import drizzle from "./live/drizzle.mjs";
import execute from "./live/execute.mjs";
import files from "./live/files.mjs";
import transaction from "./live/transaction.mjs";
import watch from "./live/watch.mjs";
import workers from "./live/workers.mjs";

test("against a cluster", async (t) => {
  const cluster = await startCluster(t);
  for (const [name, body] of Object.entries({
    ...data,
    ...execute,
    ...transaction,
    ...drizzle,
    ...files,
    ...workers,
    ...watch,
    ...access,
  })) {
    await t.test(name, { timeout: 60_000 }, (t) => body(t, cluster));
  }
});
