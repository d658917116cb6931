import { Client } from "lockstep-client";

const shape = { fields: { balance: "int" } };
const maxEvents = 8;
const accounts = new Map();
const $ = (id) => document.getElementById(id);

async function ask(method, path) {
  const response = await fetch(path, { method });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

/** The client calls token again whenever its session has expired. */
const client = new Client({
  servers: await ask("GET", "/servers"),
  token: async () => (await ask("POST", "/session")).token,
});
const bank = client.group("bank");

async function follow() {
  // All pages are read at one revision, and the feed begins right after it. So no change is missed.
  // The first request has a short timeout, so that a wrong setup shows soon, such as a missing origin in cors_origins.
  const { revision } = await bank.query({ steps: [] }, { timeout: 3000 });
  accounts.clear();
  for await (const row of bank.rows("accounts", { atRevision: revision, shape })) accounts.set(row.id, row);
  draw(revision, []);

  for await (const event of bank.changes({ from: revision, tables: ["accounts"], shapes: { accounts: shape } })) {
    for (const change of event.changes) {
      if (change.new) accounts.set(change.new.id, change.new);
      else accounts.delete(change.old.id);
    }
    draw(
      event.revision,
      event.changes.map((change) => change.new?.id),
    );
    log(event);
  }
}

/** Text from the database is only ever added as text. */
function element(tag, className, ...children) {
  const node = Object.assign(document.createElement(tag), { className });
  node.append(...children);
  return node;
}

const balanceOf = (row) => BigInt(row?.balance ?? 0);
const format = (amount, signDisplay) => amount.toLocaleString("en", { signDisplay });

function draw(revision, changed) {
  const rows = [...accounts.values()].sort((a, b) => a.id.localeCompare(b.id));
  const total = rows.reduce((sum, row) => sum + balanceOf(row), 0n);
  const items = rows.map((row) => {
    const share = Object.assign(element("meter", ""), { value: Number(row.balance) / (Number(total) || 1) });
    share.ariaLabel = "Share of the total";
    const name = element("span", "", row.owner, " ", element("small", "", row.id));
    const item = element(
      "li",
      changed.includes(row.id) ? "changed" : "",
      name,
      element("b", "", format(row.balance)),
      share,
    );
    item.dataset.id = row.id;
    return item;
  });
  $("accounts").replaceChildren(...items);
  $("total").textContent = `${format(total)} in all`;
  show("live", `Live at revision ${revision}`);
}

function log(event) {
  const parts = event.changes.map((change) => {
    const amount = balanceOf(change.new) - balanceOf(change.old);
    return element(
      "span",
      "",
      (change.new ?? change.old).owner,
      " ",
      element("b", amount < 0 ? "less" : "more", format(amount, "always")),
    );
  });
  $("events").prepend(element("li", "", element("small", "", new Date(event.time).toLocaleTimeString()), ...parts));
  $("events").children[maxEvents]?.remove();
}

function show(className, textContent) {
  Object.assign($("status"), { className, textContent });
}

$("write").addEventListener("click", async () => {
  $("refusal").textContent = await bank.call("open", { id: "visitor", owner: "Visitor", balance: 1000 }).then(
    () => "The write was committed.",
    (error) => error.message,
  );
});

// The client outlasts the failure of a node by itself. This loop starts over after a longer outage.
for (;;) {
  await follow().catch((error) => show("failed", error.message));
  await new Promise((resolve) => setTimeout(resolve, 3000));
}
