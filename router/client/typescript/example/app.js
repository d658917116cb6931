import { Client } from "lockstep-client";

const $ = (id) => document.getElementById(id);
const { servers, user, tenant } = await (await fetch("/me")).json();
const team = new Client({ servers, token }).group("team");

// The role decides what a user sees. The conditions here only keep other tenants' writes from waking the queries.
const queries = {
  notes: {
    sql: "select written, author, text from notes where tenant = ? order by written desc limit 50",
    params: [tenant],
  },
  membership: { sql: "select user from members where tenant = ? and user = ?", params: [tenant, user] },
};
let unsure; // the last note whose outcome is unknown

/** The client calls this at first, and whenever its session has expired. */
async function token() {
  const response = await fetch("/session", { method: "POST" });
  if (response.status >= 500) throw new Error(await response.text());
  const session = await response.json();
  if (session.user !== user) location.reload(); // another tab has signed out, or in as somebody else
  return session.token;
}

async function add(event) {
  event.preventDefault();
  if ($("text").readOnly) return;
  const text = $("text").value;
  $("text").readOnly = true;
  try {
    // With the same id, a second try can't add the note twice.
    await team.call("add", { tenant, text }, { id: unsure?.text === text ? unsure.id : undefined });
    unsure = undefined;
    $("text").value = $("refusal").textContent = "";
  } catch (error) {
    if (error.outcome === "unknown") unsure = { text, id: error.id };
    $("refusal").textContent = error.outcome === "unknown" ? "The note may not be saved. Try again." : error.message;
  }
  $("text").readOnly = false;
}

/** Text from the database is only ever added as text. */
function element(tag, ...children) {
  const node = document.createElement(tag);
  node.append(...children);
  return node;
}

/** In an outage, a snapshot has an error beside its last result. */
function statusOf(notes, membership) {
  const error = notes.error ?? membership.error;
  if (error?.retryable) return ["unreachable", "Reconnecting. The notes may be out of date.", error.message];
  if (error) return ["failed", "The notes can't be read.", error.message];
  if (!notes.result || !membership.result) return ["connecting", "Connecting"];
  return membership.result.rows.length > 0 ? ["live", "Live"] : ["removed", `You are not a member of ${tenant}.`];
}

function update(notes, membership) {
  const [name, summary, detail = ""] = statusOf(notes, membership);
  if (document.body.dataset.state !== name) $("status").textContent = summary; // screen readers say it once
  document.body.dataset.state = name;
  $("detail").textContent = detail;
  $("fields").disabled = name === "removed";
  const items = (notes.result?.rows ?? []).map(({ written, author, text }) =>
    element("li", element("span", text), element("small", `${author}, ${new Date(written).toLocaleString()}`)),
  );
  $("notes").replaceChildren(...items);
}

$(user ? "app" : "sign-in").hidden = false;
if (user) {
  $("user").textContent = user;
  $("tenant").textContent = tenant;
  $("add").addEventListener("submit", add);
  const stores = [team.live(queries.notes), team.live(queries.membership)];
  for (const store of stores) store.subscribe(() => update(...stores.map((one) => one.getSnapshot())));
}
