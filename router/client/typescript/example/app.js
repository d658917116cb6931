import { Client } from "lockstep-client";

const $ = (id) => document.getElementById(id);
const { servers, user, tenant } = await (await fetch("/me")).json();
const team = new Client({ servers, token, onRetry: checkCluster }).group("team");

// The role decides what a user sees. The conditions here only keep other tenants' writes from waking the queries.
const queries = {
  notes: {
    sql: "select written, author, text from notes where tenant = ? order by written desc limit 50",
    params: [tenant],
  },
  membership: { sql: "select user from members where tenant = ? and user = ?", params: [tenant, user] },
};
/** Each query has rows or an error, or neither before its first answer. */
const state = { notes: {}, membership: {}, outage: undefined };
let checking = false;
let unsure; // the last note whose outcome is unknown

/** The client calls this at first, and whenever its session has expired. */
async function token() {
  const response = await fetch("/session", { method: "POST" });
  if (response.status >= 500) throw new Error(await response.text());
  const session = await response.json();
  if (session.user !== user) location.reload(); // another tab has signed out, or in as somebody else
  return session.token;
}

/** A watch keeps its result through an outage and says nothing. So after a failed attempt, read until that works. */
async function checkCluster() {
  if (checking) return;
  checking = true;
  const { sql, params } = queries.membership;
  for (;;) {
    const outage = await team.sql(sql, params, { timeout: 3000 }).then(
      () => undefined,
      (error) => (error.retryable ? error : undefined),
    );
    update({ outage });
    if (!outage) break;
    await new Promise((resolve) => setTimeout(resolve, 1000));
  }
  checking = false;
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

function statusOf({ notes, membership, outage }) {
  const error = notes.error ?? membership.error;
  if (outage) return ["unreachable", "The cluster is unreachable. The notes may be out of date.", outage.message];
  if (error) return ["failed", "The notes can't be read.", error.message];
  if (!notes.rows || !membership.rows) return ["connecting", "Connecting"];
  return membership.rows.length > 0 ? ["live", "Live"] : ["removed", `You are not a member of ${tenant}.`];
}

function update(change) {
  const [name, summary, detail = ""] = statusOf(Object.assign(state, change));
  if (document.body.dataset.state !== name) $("status").textContent = summary; // screen readers say it once
  document.body.dataset.state = name;
  $("detail").textContent = detail;
  $("fields").disabled = name === "removed";
  const items = (state.notes.rows ?? []).map(({ written, author, text }) =>
    element("li", element("span", text), element("small", `${author}, ${new Date(written).toLocaleString()}`)),
  );
  $("notes").replaceChildren(...items);
}

$(user ? "app" : "sign-in").hidden = false;
if (user) {
  $("user").textContent = user;
  $("tenant").textContent = tenant;
  $("add").addEventListener("submit", add);
  for (const [name, query] of Object.entries(queries)) {
    team.watch(query, ({ rows }) => update({ [name]: { rows } }), {
      onError: (error) => update({ [name]: { error } }),
    });
  }
}
