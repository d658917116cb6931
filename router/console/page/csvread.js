// Reads a CSV file into rows of a table, as lockstep import does.

import { calendar, fractional, isFormula, lacksOffset, numeric, readValue, Unfit, Unreadable } from "./cells.js";
import { cutCurrency } from "./csvmoney.js";
import { totalsAmong } from "./csvtotals.js";
import { withZone } from "./csvzone.js";

/**
 * @typedef {{line: number, raw: string, cells: {text: string, quoted: boolean}[], error?: string, broken: boolean}} CSVRecord
 * @typedef {{record: CSVRecord, column?: string, value?: string, message: string, ambiguous?: boolean}} Rejection
 */

const headerLines = 100; // titles may come before the header
const countsTwice = "this row is a total of other rows, which would then count twice; lockstep import --totals keep adds it";
const fold = name => name.toLowerCase().replace(/[\s_]/g, "");

/** columnFor returns the column that a header names, or "". */
export function columnFor(table, header) {
  const names = c => [c.name, c.renamed_from].filter(Boolean);
  return (table.columns.find(c => names(c).includes(header)) ?? table.columns.find(c => names(c).some(n => fold(n) === fold(header))))?.name ?? "";
}

/** decode throws Unreadable rather than guess an encoding. @param {Uint8Array} bytes @returns {string} */
export function decode(bytes, encoding) {
  const starts = (...these) => these.every((b, i) => bytes[i] === b);
  if (starts(0x50, 0x4b, 3, 4) || starts(0x1f, 0x8b) || starts(0x28, 0xb5, 0x2f, 0xfd)) throw new Unreadable("This is a workbook or a compressed file, not CSV.");
  const used = starts(0xff, 0xfe) ? "utf-16le" : starts(0xfe, 0xff) ? "utf-16be" : starts(0xef, 0xbb, 0xbf) ? "utf-8" : encoding;
  let text;
  try {
    text = new TextDecoder(used, { fatal: true }).decode(bytes);
  } catch {
    const line = new TextDecoder(used).decode(bytes).split("\ufffd", 1)[0].split(/\r\n?|\n/).length;
    throw new Unreadable(`Line ${line} is not valid ${used.toUpperCase()}. Choose the file's encoding; Excel in western countries writes windows-1252.`);
  }
  if (bytes.subarray(0, 2).includes(0) && !used.startsWith("utf-16")) throw new Unreadable("The file looks like UTF-16. Choose its encoding.");
  return text;
}

// cellsOf finds out which cells had quotes, because "" is the empty text and nothing is null. Papa Parse doesn't tell.
function cellsOf(texts, raw, separator) {
  let at = 0;
  return texts.map(text => {
    const quoted = raw[at] === '"';
    at = raw.indexOf(separator, at + text.length + (quoted ? text.split('"').length + 1 : 0)) + 1;
    return { text: quoted ? text : text.trim(), quoted };
  });
}

function records(Papa, text, separator, preview) {
  const list = [], newline = /\r(?!\n)/.test(text) && !/^[^\r]*\r?\n/.test(text) ? "\r" : "\n";
  let at = 0, line = 1;
  Papa.parse(text, {
    delimiter: separator, newline, preview, fastMode: false,
    step({ data, errors, meta }) {
      const raw = text.slice(at, meta.cursor), cells = cellsOf(data, raw, separator);
      const error = errors.length ? 'a quote is not closed, or a quote inside a cell is not written as ""'
        : cells.some(c => !c.quoted && c.text.startsWith('"')) ? "a space comes before the quote of a cell; remove it" : undefined;
      if (cells.some(c => c.text || c.quoted) || error) list.push({ line, raw, cells, error, broken: errors.length > 0 });
      line += raw.split(newline).length - 1;
      at = meta.cursor;
    },
  });
  return list;
}

// mayBeHeader is false if the records above one may be rows. They would be left out because a value looks like a column's name.
function mayBeHeader(record, above) {
  const filled = r => r.cells.filter(c => c.text).length, titles = above.filter(r => !r.raw.startsWith("# "));
  return titles.length <= 2 && titles.every(r => filled(r) < filled(record));
}

/** split finds the separator and the header: those that name most columns. @returns {{separator: string, header: CSVRecord, records: CSVRecord[]}} */
export function split(Papa, table, text) {
  const named = r => new Set(r.cells.map(c => columnFor(table, c.text)).filter(Boolean)).size, declared = /^sep=([^"\r\n])\r?\n/.exec(text)?.[1];
  const [best] = (declared ? [declared] : [",", ";", "\t", "|"])
    .flatMap(separator => records(Papa, text, separator, headerLines).slice(declared ? 1 : 0)
      .flatMap((header, i, all) => mayBeHeader(header, all.slice(0, i)) ? { separator, header, named: named(header), i } : []))
    .sort((a, b) => b.named - a.named || a.i - b.i || b.header.cells.length - a.header.cells.length);
  if (!best) throw new Unreadable("The file is empty.");
  if (best.separator === "\t" && /(^|\t)\\N(\t|$)/m.test(text)) throw new Unreadable("The file has \\N, so its backslashes may be the escapes of a database.");
  const below = records(Papa, text, best.separator).filter(r => r.line > best.header.line), broken = [best.header, ...below].find(r => r.broken);
  if (broken) throw new Unreadable(`Line ${broken.line}: ${broken.error}.`); // it is unknown where the next row begins
  return { ...best, records: below };
}

// unwrapped removes what protects a cell from a spreadsheet: the ' of '=1, or the formula of ="007".
const unwrapped = text => /^="([^"]*)"$/.exec(text)?.[1] ?? (text[0] === "'" && isFormula(text) ? text.slice(1) : text);

// readings returns a cell's value, or why it has none, for each way to read it.
function readings({ type }, cell, ways, separator) {
  if (!cell.text && !cell.quoted) return [{ value: null }];
  if (type === "string") return [{ value: unwrapped(cell.text) }];
  const written = unwrapped(cell.text).replace(/^'(?=.)/, "").trim(), takesMoney = fractional({ type }); // whole numbers may count cents
  const { text, currency } = takesMoney ? cutCurrency(written) : { text: written };
  if (!text && type !== "bytes") return [{ value: null }];
  const pointed = ways.length > 1 && separator === "," && !cell.quoted && takesMoney && !currency; // a comma would need quotes, but €1.234 was formatted for people
  const plain = /^\d+$|^\d{4}-/.test(text);
  return (plain ? [undefined] : pointed ? ["."] : ways).map(way => {
    try {
      return { way, currency, value: readValue(type, text, way), isWallTime: type === "timestamp" && lacksOffset(text.trim()), hasClock: text.includes(":") };
    } catch (e) {
      if (!(e instanceof Unreadable)) throw e;
      return /^(null|\\N|N\/A|NA|none)$/i.test(text) ? { value: null } : { way, message: e.message, fits: e instanceof Unfit };
    }
  });
}

// readColumn lets the cells that have one reading decide about those that have two, such as 1,234.
function readColumn(column, cells, separator, { mark, order }) {
  const [chosen, both, option] = numeric(column) ? [mark, [".", ","], "decimal mark"]
    : calendar(column) ? [order, ["dmy", "mdy"], "order of dates"] : [null, [undefined]];
  const ways = chosen ? [chosen] : both, all = cells.map(cell => readings(column, cell, ways, separator)), fits = r => !r.message || r.fits;
  const allowed = ways.filter(way => all.every(list => !list.some(r => r.way && fits(r)) || list.some(r => r.way === way && fits(r))));
  const currencyOf = list => list.find(r => r.currency)?.currency, currency = all.map(currencyOf).find(Boolean);
  return all.map(list => {
    const own = currencyOf(list);
    if (own && own !== currency) return { message: `the amount is in ${own}, but the column's first is in ${currency}; move the currencies to a column of their own` };
    const [first, second] = list.filter(r => fits(r) && (!r.way || allowed.includes(r.way)));
    if (!first && !list.some(fits)) return list[0];
    if (!first && list.length > 1 && list.every(r => fits(r) && r.value === list[0].value)) return list[0];
    if (!first) return { ambiguous: true, message: `other cells of the column are written another way; choose the ${option}` };
    return !second || first.value === second.value ? first : { ambiguous: true, message: `it can be read in two ways; choose the ${option}` };
  });
}

/**
 * convert reads the records as rows.
 * @param {string[]} mapping for each cell of the header, its column or ""
 * @returns {{columns: object[], rows: {record: CSVRecord, values: unknown[]}[], rejected: Rejection[]}}
 */
export function convert(table, { separator, header, records }, mapping, options) {
  const places = mapping.flatMap((name, i) => name ? [i] : []), columns = places.map(i => table.column(mapping[i])), rows = [], rejected = [];
  const width = header.cells.findLastIndex((c, i) => c.text || mapping[i]) + 1;
  const whole = records.filter(record => {
    const uneven = record.cells.length < width || record.cells.slice(header.cells.length).some(c => c.text);
    const message = record.error ?? (uneven && `the row has ${record.cells.length} cells, and the header has ${header.cells.length}`);
    if (message) rejected.push({ record, message });
    return !message;
  });
  const read = places.map((at, i) => withZone(readColumn(columns[i], whole.map(r => r.cells[at]), separator, options), options.zone));
  const totals = totalsAmong(whole);
  whole.forEach((record, n) => {
    const cells = read.map(column => column[n]), wrong = cells.findIndex(c => c.message);
    if (totals.has(record)) rejected.push({ record, message: countsTwice });
    else if (wrong < 0) rows.push({ record, values: cells.map(c => c.value) });
    else rejected.push({ record, column: columns[wrong].name, value: record.cells[places[wrong]].text, message: cells[wrong].message, ambiguous: cells[wrong].ambiguous });
  });
  return { columns, places, rows, rejected };
}
