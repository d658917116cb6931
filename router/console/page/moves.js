// The copies that move to other nodes or wait to, and the pause of automatic moves.

import { call } from "./api.js";
import { h, binarySize, clock, is, number, refusal, to } from "./dom.js";
import { act, ask, offer } from "./dialog.js";
import { noteMove } from "./happenings.js";
import { commands } from "./overview.js";
import { moment, roster, titled } from "./parts.js";
import { get } from "./refresh.js";

const recentShown = 10;

offer({
  pauseMoves: () => ask("Pause automatic moves?", "Pause", [
    h("p", null, "Lost copies are not replaced, and nodes are not balanced, until you resume. Moves that have begun finish."),
  ], async () => {
    await call("PUT", "/v1/moves/pause", { body: { paused: true } });
    return "Automatic moves are paused.";
  }),

  resumeMoves: () => ask("Resume automatic moves?", "Resume", [h("p", null, "Moves that are due begin at once.")], async () => {
    await call("PUT", "/v1/moves/pause", { body: { paused: false } });
    return "Automatic moves are resumed.";
  }),
}, "operate");

/**
 * moves is the section of the page of all nodes.
 * @param {{answer?: any, problem?: any}} asked the result of GET /v1/moves
 */
export function moves({ answer, problem }) {
  if (problem) return titled("Moves", null, refusal(problem));
  if (!answer) return null;
  const automatic = Object.values(answer.modes).some(mode => mode !== "manual");
  const pause = answer.paused ? act("resumeMoves", "Resume moves …") : automatic && act("pauseMoves", "Pause moves …");
  return titled("Moves", pause,
    answer.paused && h("p", { class: "warning" }, "Automatic moves are paused."),
    answer.moves.length > 0 ? underWay(answer.moves) : h("p", { class: "card empty" }, idle(automatic)),
    [answer.note, ...answer.warnings ?? []].map(text => text && h("p", { class: "quiet" }, text)),
    answer.recent.length > 0 && roster(["Group", "From", "To", "Ended", "Reason"], answer.recent.slice(0, recentShown).map(ended)));
}

/** underWay lists the moves that run or wait. @param {any[]} list */
export const underWay = list => roster(["Group", "From", "To", "Move", "Reason"], list.map(pending));

/** askMoves records the moves that have ended, because a quick one is in no status. */
export async function askMoves() {
  try {
    const { recent } = await get("/v1/moves");
    recent.forEach(noteMove);
  } catch (refused) {
    if (!refused.problem) throw refused;
  }
}

/** @param {boolean} automatic */
const idle = automatic => automatic ? "No copy needs to move."
  : ["Copies move only when you ask. To have lost ones replaced, run ", h("code", null, "lockstep group settings GROUP moves=heal"), "."];

/** @param {any} m */
const places = m => [h("a", { href: to("groups", m.group) }, m.group), m.from, m.to ?? "–"];

/** @param {any} m */
const pending = m => [...places(m), [m.status === "blocked" ? is("warning", "blocked") : m.status, " ", ...details(m)], m.reason];

/** @param {any} m */
const ended = m => [...places(m), [m.status, " ", clock(m.ended), m.detail && h("small", null, m.detail)], m.reason];

/** @param {any} m */
function details(m) {
  const p = m.progress;
  if (!p || m.detail) return [m.due && ["until ", moment(m.due)], m.detail && h("small", null, m.detail), m.do && h("small", null, commands(m.do))];
  const bar = (done, all) => h("progress", { value: done, max: Math.max(all, done, 1), "aria-label": `Progress of the move of ${m.group}` });
  const loadsState = p.revision === 0 && p.received_bytes > 0;
  if (loadsState) return [bar(p.received_bytes, m.bytes ?? 0), h("small", null, `${binarySize(p.received_bytes)} received`)];
  return [bar(p.revision, p.of), h("small", null, `revision ${number(p.revision)} of ${number(p.of)}`)];
}
