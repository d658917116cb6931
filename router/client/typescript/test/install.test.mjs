import assert from "node:assert/strict";
import { cp, mkdir, readdir, symlink, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { folder, root, run } from "./support.mjs";

const subfolder = "router/client/typescript";

const program = `import { Client, decode, type Int, LockstepError } from "lockstep-client";
const bank = new Client({ servers: ["127.0.0.1:7400"] }).group("bank");
export async function unused(): Promise<Int> {
  // @ts-expect-error: the types know the options
  await bank.row("accounts", "alice", { consistency: "strong" });
  return (await bank.call<Int>("balance", { id: "alice" }, { shape: "int" })).result;
}
console.log(bank.name, decode<Int>("int", "9007199254740993"), LockstepError.name);
`;

/** npm test passes its own settings on in the environment, such as its folder. */
const env = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^npm_(package|lifecycle|config_local_prefix)/.test(name)),
);

async function installAndUse(t, source) {
  const cwd = await folder(t);
  await writeFile(join(cwd, "package.json"), '{"type": "module"}');
  await run("npm", ["install", "--prefer-offline", "--no-audit", "--no-fund", source], { cwd, env });
  assert.deepEqual(
    (await readdir(join(cwd, "node_modules"))).filter((name) => !name.startsWith(".")),
    ["lockstep-client"],
  );
  await writeFile(join(cwd, "main.ts"), program);
  await run(
    join(root, "node_modules/.bin/tsc"),
    ["--strict", "--target", "es2022", "--module", "nodenext", "main.ts"],
    { cwd },
  );
  assert.equal(await run(process.execPath, ["main.js"], { cwd }), "bank 9007199254740993n LockstepError");
}

/** Returns a copy of the package in a repository with the project's layout, so that npm leaves dist alone here. */
async function copy(t) {
  const top = await folder(t);
  await mkdir(join(top, subfolder), { recursive: true });
  const filter = (path) => !["node_modules", "dist"].includes(basename(path));
  await cp(root, join(top, subfolder), { recursive: true, filter });
  return top;
}

test("installs from npm pack", async (t) => {
  const cwd = join(await copy(t), subfolder);
  await symlink(join(root, "node_modules"), join(cwd, "node_modules"));
  const file = (await run("npm", ["pack", "--silent"], { cwd, env })).split("\n").at(-1);
  await installAndUse(t, join(cwd, file));
});

test("installs from a git URL, by the commands of the README", async (t) => {
  const cwd = await copy(t);
  const git = (...args) => run("git", ["-c", "user.name=test", "-c", "user.email=test@example.org", ...args], { cwd });
  await git("init");
  await git("add", ".");
  await git("commit", "-m", "all");
  await git("branch", "-f", "npm", await git("commit-tree", "-m", "lockstep-client", `HEAD:${subfolder}`));
  await installAndUse(t, `git+${pathToFileURL(cwd)}#npm`);
});
