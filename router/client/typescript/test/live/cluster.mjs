import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { openSync, readFileSync } from "node:fs";
import net from "node:net";
import { join, resolve } from "node:path";
import { Client } from "lockstep-client";
import { eventually, folder, listen, root, run } from "../support.mjs";

const program = resolve(process.env.LOCKSTEP_BIN ?? join(root, "../../../bin/lockstep"));

const schemas = { bank: "test/live/bank.yaml", shop: "test/live/schema.yaml", blog: "example/drizzle/schema.yaml" };

function isFree(port) {
  return new Promise((done) => {
    const server = net.createServer().on("error", () => done(false));
    server.listen(port, "127.0.0.1", () => server.close(() => done(true)));
  });
}

/** The node also uses the port + 100. Both are below the range that outgoing connections get. */
async function freePort() {
  for (;;) {
    const port = 21_000 + Math.floor(Math.random() * 400);
    if ((await isFree(port)) && (await isFree(port + 100))) return port;
  }
}

/**
 * Starts a node with the groups of schemas that requires TLS, a client certificate and a token. It uses lockstep
 * serve, because lockstep dev has no TLS.
 */
export async function startCluster(t) {
  let node;
  t.after(() => node?.kill("SIGKILL") && once(node, "exit"));
  const cwd = await folder(t);
  for (const args of ["ca", "node n1 --host 127.0.0.1", "client alice"])
    await run(program, ["cert", ...args.split(" ")], { cwd });
  const files = (name) => ({
    LOCKSTEP_CACERT: join(cwd, "ca.crt"),
    LOCKSTEP_CERT: join(cwd, `${name}.crt`),
    LOCKSTEP_KEY: join(cwd, `${name}.key`),
  });
  const port = await freePort();
  const servers = `127.0.0.1:${port}`;
  const flags = `--name n1 --data data --http ${servers} --raft 127.0.0.1:${port + 100} --bootstrap --client-cert-auth`;
  const log = join(cwd, "log");
  node = spawn(program, ["serve", ...flags.split(" ")], {
    cwd,
    env: { ...process.env, ...files("n1") },
    stdio: ["ignore", "ignore", openSync(log, "w")],
  });
  const env = { ...process.env, ...files("alice"), LOCKSTEP_SERVER: servers };
  await eventually("the node", async () => {
    assert.equal(node.exitCode, null, readFileSync(log, "utf8"));
    return /^n1 +available/m.test(await run(program, ["status"], { env }).catch(String));
  });
  for (const [group, schema] of Object.entries(schemas)) {
    await run(program, ["group", "create", group, "--copies", "1"], { env });
    await run(program, ["schema", "apply", group, join(root, schema)], { env });
  }
  await run(program, ["auth", "enable", "--out", "token"], { env, cwd });
  const read = (name) => readFileSync(join(cwd, name));
  env.LOCKSTEP_TOKEN = read("token").toString().trim();
  const options = {
    servers,
    token: env.LOCKSTEP_TOKEN,
    tls: { ca: read("ca.crt"), cert: read("alice.crt"), key: read("alice.key") },
  };
  const connect = (more) => new Client({ ...options, ...more });
  const client = connect();
  return { cwd, env, port, options, connect, client, shop: client.group("shop") };
}

/** Passes connections on to the node, until cut breaks them. */
export async function relay(t, port) {
  const sockets = [];
  const cut = () => {
    for (const socket of sockets.splice(0)) socket.destroy();
  };
  // A client doesn't notice a cut between two requests, but it must notice a lost answer.
  let passing = Infinity;
  const loseAnswer = (afterBytes = 0) => {
    passing = afterBytes;
  };
  const server = net.createServer((near) => {
    const far = net.connect(port, "127.0.0.1");
    for (const socket of [near, far]) sockets.push(socket.on("error", () => {}));
    far.on("data", (data) => {
      passing -= data.length;
      if (passing >= 0) return;
      passing = Infinity;
      cut();
    });
    near.pipe(far).pipe(near);
  });
  t.after(() => {
    server.close();
    cut();
  });
  return { servers: await listen(server), cut, loseAnswer };
}
