// Takes the currency off an amount, by the rules of lockstep import (cmd/lockstep/tabular/money.go).

const spaces = " \u00a0\u202f\u2009", opening = "([-−–+(]?)", closing = "([-)]?)", word = String.raw`([\p{L}\p{Sc}]+|\p{L}+\.|)`;
const figures = String.raw`([.,]?\d(?:[\d.,'’${spaces}]*\d)?|-)([.,](?:--?|[–—])|)`; // a dash stands for no cents, as in 12.–, or for zero
const amountForm = new RegExp(`^${[opening, word, opening, figures, closing, word, closing].join(`[${spaces}]*(?![${spaces}])`)}$`, "u");
const longestAmount = 200; // the patterns are slow on long texts
const sign = /^[A-Z]{0,3}\p{Sc}$/u;
const dashForZero = /^[^\d$£]*[-–][.,]\d[^$£]*$/; // 50 centimes in Switzerland, and a debt elsewhere
const words = new Set([...Intl.supportedValuesOf("currency"), ..."Fr SFr kr Kr zł Kč Ft lei лв руб грн TL Rs Rp RM 円 元 원".split(" ")]);

/** cutCurrency leaves any text but an amount as it is. @param {string} text @returns {{text: string, currency?: string}} */
export function cutCurrency(text) {
  const m = text.length <= longestAmount && !dashForZero.test(text) && amountForm.exec(text);
  if (!m) return { text };
  const [, outer, before, inner, digits, dash, innerEnd, after, outerEnd] = m, currency = (after || before).replace(/\.$/, "");
  if (before && after && (!sign.test(before) || sign.test(after))) return { text }; // unlike $5.00 USD
  if (currency ? currency === "¢" || !sign.test(currency) && !words.has(currency) : !dash) return { text };
  const abbreviated = words.has(currency) && digits[0] === "." && text.includes(currency + digits); // the point of Rs.50 belongs to the word
  const number = abbreviated ? digits.slice(1) : digits === "-" ? "0" : digits;
  return { text: (outer + inner).replaceAll("–", "-") + number + (dash && dash[0] + "00") + innerEnd + outerEnd, currency };
}
