// Finds the rows that are totals of others, by the rule of lockstep import (cmd/lockstep/tabular/totals.go).

import { numeric } from "./cells.js";

const totalWords = new Set(("total totals subtotal sub-total sum summe zwischensumme gesamt gesamtsumme gesamtergebnis ergebnis " +
  "somme sous-total suma totale totaal").split(" "));
const tolerance = 0.005; // a saved sheet has rounded numbers, but the total of the exact ones

/** @param {import("./csvread.js").CSVRecord} record */
function hasTotalLabel(record) {
  const label = record.cells.find(c => c.text)?.text ?? "";
  const words = label.toLowerCase().replace(/^[ :*]+|[ :*]+$/g, "").split(" ");
  return totalWords.has(words[0]) || totalWords.has(words.at(-1));
}

/**
 * totalFinder returns a test that must get each row once, in their order. A total has a label such as "Total", and a
 * number that is the sum of those above it. Either alone may be data.
 * @param {{type: string}[]} columns @returns {(record: import("./csvread.js").CSVRecord, values: unknown[]) => boolean}
 */
export function totalFinder(columns) {
  const all = columns.map(() => 0);
  const sinceLastTotal = columns.map(() => 0);
  return (record, values) => {
    const amounts = values.map((value, i) => numeric(columns[i]) ? Number(value) : 0);
    const isSum = (amount, i) => [all[i], sinceLastTotal[i]].some(sum => Math.abs(sum - amount) < tolerance * Math.abs(amount));
    if (hasTotalLabel(record) && amounts.some(isSum)) {
      sinceLastTotal.fill(0);
      return true;
    }
    amounts.forEach((amount, i) => {
      all[i] += amount;
      sinceLastTotal[i] += amount;
    });
    return false;
  };
}
