// Gives a zone to the times of a CSV column that have no offset, as --time-zone of lockstep import does.

const minute = 60e3, day = 24 * 60 * minute;

/** @typedef {{value?: any, isWallTime?: boolean, hasClock?: boolean, message?: string, ambiguous?: boolean}} Reading a wall time's value ends with Z */

/** inLocalZone returns the instant at which this computer's clock shows a time. @param {Reading} reading @returns {Reading} */
function inLocalZone({ value }) {
  const [, whole, fraction] = /^([^.]*)(.*)Z$/.exec(value);
  const wall = Date.parse(whole + "Z");
  const offsetAt = instant => -Math.round(new Date(instant).getTimezoneOffset() * minute);
  const offsets = new Set([offsetAt(wall - day), offsetAt(wall + day)]);
  const fitting = [...offsets].filter(offset => offsetAt(wall - offset) === offset);
  if (fitting.length === 0) return { message: "this time doesn't exist, because the clocks go forward; correct it or add an offset" };
  if (fitting.length > 1) return { message: "this time occurs twice, because the clocks go back; add an offset" };
  return { value: new Date(wall - fitting[0]).toISOString().replace(/\.\d+Z$/, fraction + "Z") };
}

/** withZone needs no zone for a column of days, which begin at midnight in UTC. @param {Reading[]} column @param {""|"utc"|"local"} zone */
export function withZone(column, zone) {
  if (zone === "local") return column.map(reading => reading.isWallTime ? inLocalZone(reading) : reading);
  if (zone === "utc") return column;
  const needsZone = reading => reading.isWallTime && reading.hasClock;
  return column.map(reading => needsZone(reading) ? { ambiguous: true, message: "it has no offset; choose the time zone" } : reading);
}
