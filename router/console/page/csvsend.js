// Sends rows as the batches of an import.

import { newID } from "./api.js";
import { submission } from "./submit.js";

const batchRows = 500, batchCharacters = 250000; // short transactions, so that others continue

/**
 * importOf returns a job. Its run sends the remaining rows, and may be called again after it has thrown or stopped.
 * No row is added twice: a batch keeps its id until its outcome is known, and the group records the position.
 * @param {{existing: string, dry: boolean}} options
 */
export function importOf(table, { columns, places, rows }, { existing, dry }) {
  const id = newID(), refused = new Set(), job = { at: 0, inserted: 0, updated: 0, skipped: 0, rejected: [], stopping: false, batch: null };
  let most = batchRows;

  function nextBatch() {
    let to = job.at;
    for (let size = 0; to < rows.length && to - job.at < most && size < batchCharacters; to++) size += rows[to].record.raw.length;
    const sent = rows.slice(job.at, to).filter(r => !refused.has(r)), progress = dry ? { dry_run: true } : { id, from: job.at, to, done: to === rows.length };
    return { to, sent, request: submission(table.group, { import: { table: table.name, columns: columns.map(c => c.name), rows: sent.map(r => r.values), existing, ...progress } }) };
  }

  function reject(row, message, names = []) {
    const place = names.length === 1 ? places[columns.findIndex(c => c.name === names[0])] : undefined;
    refused.add(row);
    job.rejected.push({ record: row.record, column: names.join(", "), value: row.record.cells[place]?.text, message });
  }

  async function step() {
    const { to, sent, request } = job.batch ??= nextBatch();
    try {
      const { result } = await request.send();
      for (const r of result.rejected) reject(sent[r.row], r.message, r.columns);
      if (result.rejected.length) return; // the batch wrote nothing, and goes again without these rows
      for (const count of ["inserted", "updated", "skipped"]) job[count] += result[count];
      job.at = to;
    } catch (e) {
      if (request.unknown || !sent.length || !(e.status === 413 || e.problem?.code === "cost_exceeded")) throw e;
      if (sent.length === 1) reject(sent[0], e.problem.detail);
      else most = Math.ceil((to - job.at) / 2);
    } finally {
      if (!request.unknown) job.batch = null;
    }
  }

  job.run = async tell => {
    for (job.stopping = false; job.at < rows.length && !job.stopping; tell()) await step();
  };
  job.unsent = () => rows.slice(job.batch?.to ?? job.at).filter(r => !refused.has(r));
  return job;
}
