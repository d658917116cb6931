// A group's folders, files and unfinished uploads.

import { call, failure, newID, path, Refused } from "./api.js";
import { h, binarySize, clock, field, plural, query, settings, to } from "./dom.js";
import { act, ask, dialog, offer } from "./dialog.js";
import { get, needs, refreshing } from "./refresh.js";
import { fileAddress, save, upload } from "./transfer.js";
import { link, listing, moment, pager, titled } from "./parts.js";

const every = 4000; // milliseconds between refreshes
const listed = 100, mostRequests = 20; // for one page
const mostDownloadBytes = 2 ** 30; // the browser keeps a download until it is whole
const highest = "\u{10FFFF}";

/** files shows the page that the settings prefix and after name. @param {HTMLElement} body @param {string} group */
export function files(body, group) {
  const prefix = settings().get("prefix") ?? "", after = settings().get("after") ?? "", here = ["groups", group, "files"];
  const folder = prefix.slice(0, prefix.lastIndexOf("/") + 1), begins = h("input", { value: prefix, autocomplete: "off", spellcheck: "false" });
  const form = h("form", { class: "row" }, field("prefix", "Path begins with", "", begins), h("button", null, "Show"));
  form.addEventListener("submit", e => {
    e.preventDefault();
    location.hash = to(...here) + query({ prefix: begins.value });
  });
  const list = refreshing(every, async () => {
    const page = await entries(group, prefix, after);
    const empty = prefix || after || page.usage?.files ? "There are no files here that you may see." : "The group has no files yet.";
    return [page.usage && usage(page.usage), listing(["Name", "Size", "Type", "Modified", "Expires", "Actions"], page.found.map(f => row(here, folder, f)), empty),
      pager(here, { prefix, after }, page.next)];
  }, needs("If your role covers only some paths, enter their beginning above, such as invoices/."));
  body.append(h("div", { class: "head" }, crumbs(here, folder), act("uploadFiles", "Upload …", "", { group, name: folder }, "main end")), form, list,
    refreshing(every, () => unfinished(group, prefix), problem => problem.code !== "forbidden" && h("p", { class: "quiet" }, "Unfinished uploads can't be listed now.")));
}

// entries lists what lies directly below a prefix. The API knows only paths, so this skips over the content of each folder.
async function entries(group, prefix, after) {
  const found = [];
  let usage;
  for (let i = 0; i < mostRequests; i++) {
    const page = await get(path("groups", group, "files"), { prefix, after, limit: listed + 1 });
    usage ??= page.usage;
    for (const f of page.files) {
      const slash = f.path.indexOf("/", prefix.length), entry = slash < 0 ? f : { path: f.path.slice(0, slash + 1), folder: true };
      if (entry.path === found.at(-1)?.path) continue;
      if (found.length === listed) return { found, usage, next: after };
      found.push(entry);
      after = entry.folder && !f.path.startsWith(entry.path + highest) ? entry.path + highest : f.path;
    }
    if (!page.next) return { found, usage };
  }
  return { found, usage, next: after };
}

function crumbs(here, folder) {
  const names = folder.split("/").slice(0, -1), step = (words, i) => i === names.length ? words : link(here, { prefix: names.slice(0, i).map(n => n + "/").join("") }, words);
  return h("h2", { class: "crumbs" }, ["All files", ...names].map((n, i) => [i > 0 && " / ", step(n, i)]));
}

function usage(u) {
  const used = u.bytes + u.upload_bytes;
  return h("p", { class: "usage quiet" }, u.quota && h("progress", { value: used, max: u.quota, "aria-label": "Share of the quota in use" }),
    h("span", { class: used >= 0.9 * u.quota && "warn" }, `${u.folder ? "The folder " + u.folder : "The group"} has ${plural(u.files, "file")} with ${binarySize(u.bytes)}`,
      u.uploads > 0 && `, and ${plural(u.uploads, "unfinished upload")} with ${binarySize(u.upload_bytes)}`, ".", u.quota && ` Its quota is ${binarySize(u.quota)}.`));
}

function row(here, folder, f) {
  const name = f.path.slice(folder.length), data = { group: here[1], name: f.path, size: f.size, hash: f.sha256 };
  if (f.folder) return [link(here, { prefix: f.path }, name), null, "folder", null, null, null];
  return [h("span", { class: "value", title: "SHA-256 " + f.sha256 }, name), binarySize(f.size), f.type, clock(f.modified), f.expires && moment(f.expires),
    [act("saveFile", "Download", name, data), act("deleteFile", "Delete …", name, data)]];
}

async function unfinished(group, prefix) {
  const { uploads, next } = await get(path("groups", group, "uploads"), { prefix, limit: listed });
  return uploads.length > 0 && titled("Unfinished uploads", null, h("p", { class: "quiet" }, "They count against the quota until they finish or expire."),
    listing(["Path", "Received", "Owner", "Expires", "Actions"], uploads.map(u => [u.path, binarySize(u.received) + (u.size ? " of " + binarySize(u.size) : ""), u.owner,
      moment(u.expires), act("cancelUpload", "Cancel …", u.path, { group, name: u.path, topic: u.id, owner: u.owner })])),
    next && h("p", { class: "quiet" }, `These are the first ${listed}. Enter a longer beginning of the path to see others.`));
}

// stoppable runs a transfer. Unlike other actions, it ends with its dialog.
const stoppable = run => async (...given) => {
  const close = Object.assign(dialog.querySelector("[data-do=close]"), { textContent: "Stop", title: "" });
  try {
    return await run(...given);
  } finally {
    close.textContent = "Close";
  }
};

function uploadFiles({ group, name: folder }) {
  const chosen = h("input", { type: "file", multiple: true, required: true }), stored = new Map(); // another attempt skips the stored files
  ask("Upload files to " + group, "Upload", [
    field("upload-files", "Files", "up to 4 GiB each", chosen),
    field("upload-folder", "Folder", "optional, such as invoices/2026", h("input", { name: "folder", value: folder, autocomplete: "off", spellcheck: "false" })),
    h("label", { class: "check" }, h("input", { type: "checkbox", name: "replace" }), "Replace files that have the same name"),
  ], stoppable(async (tell, form) => {
    const all = [...chosen.files], into = form.get("folder").replace(/([^/])$/, "$1/");
    for (const [i, file] of all.entries()) {
      const name = into + file.name, count = all.length > 1 ? ` (${i + 1} of ${all.length})` : "";
      const progress = bytes => tell(`Sending ${name}${count}: ${binarySize(bytes)} of ${binarySize(file.size)}`, bytes / (file.size || 1));
      if (stored.get(file) !== name && !await upload(group, name, file, form.has("replace"), progress).catch(refused => notStored(refused, name, i))) return null;
      stored.set(file, name);
    }
    return all.length === 1 ? `${into}${all[0].name} is stored.` : `${all.length} files are stored.`;
  }));
  chosen.focus();
}

function notStored(refused, name, before) {
  if (!refused.problem) throw refused;
  const why = refused.problem.code === "changed" ? `${name} exists, and was left as it is. Tick Replace to overwrite it, or choose another folder.` : `${name}: ${refused.problem.detail}`;
  throw new Refused({ ...refused.problem, errors: null, detail: (before ? `Stored so far: ${plural(before, "file")}. ` : "") + why }, refused.status);
}

function saveFile({ group, name, size }) {
  if (size > mostDownloadBytes) {
    return ask("This file is too large for the console", null, h("p", null, `It has ${binarySize(Number(size))}. Download it with `,
      h("code", null, `lockstep file get ${group} PATH FILE`), ", which also continues after a failure."));
  }
  ask("Download " + name, "Download", null, stoppable(async tell => {
    await save(group, name, bytes => tell(`Received ${binarySize(bytes)} of ${binarySize(Number(size))}`, bytes / (Number(size) || 1)));
    if (tell("Saving", 1)) dialog.close();
  }));
  dialog.querySelector("form").requestSubmit();
}

function deleteFile({ group, name, size, hash }) {
  const headers = { "If-Match": `"${hash}"`, "Idempotency-Key": newID() };
  ask(`Delete ${name}?`, "Delete", [
    h("p", null, `This removes the file (${binarySize(Number(size))}) for good. Only a backup can bring it back.`),
    name.startsWith("$tasks/") && h("p", { class: "warning" }, "It belongs to a version of a deployed task. Without it, no node can start that version."),
  ], async () => {
    await call("DELETE", fileAddress(group, "files", name), { headers }).catch(refused => {
      throw refused.problem?.code === "changed" ? failure("Nothing was deleted", "changed",
        "The file was replaced or removed meanwhile. Close this and look again.") : refused;
    });
    return `${name} is deleted.`;
  });
}

const cancelUpload = ({ group, name, topic: id, owner }) => ask(`Cancel the upload of ${name}?`, "Discard the upload",
  h("p", null, "What has arrived is discarded, and its sender must begin again. A file at this path stays."), async () => {
    const mine = (await get("/v1/auth")).caller?.name ?? ""; // older formats refuse an owner
    const { status } = await call("DELETE", fileAddress(group, "uploads", name) + "?" + new URLSearchParams(owner === mine ? { id } : { id, owner }));
    return status === "absent" ? "The upload had already ended." : "The upload is cancelled.";
  });

offer({ saveFile });
offer({ uploadFiles, deleteFile }, "write");
offer({ cancelUpload }, "change");
