// A group's topics with their consumers, and the newest messages of one topic.

import { ahead, call, path } from "./api.js";
import { h, fill, binarySize, busy, clock, grid, is, number, plural, refusal, span } from "./dom.js";
import { read, write } from "./exact.js";

const every = 1000; // milliseconds between refreshes
const rateOver = 5000; // rates are averages over this time
const newest = 20, longest = 2000; // messages shown, and characters of each

// topics polls by itself, because a caller with rights to a topic may have none to the status.
export function topics(body, group, [only]) {
  const place = h("div", { class: "stack" }, h("p", { class: "quiet" }, "Loading …"));
  let samples = [];
  body.append(place);
  if (only) body.append(messages(group, only));
  const look = async () => {
    try {
      const now = { topics: await list(group), at: performance.now() };
      samples = [...samples.filter(s => now.at - s.at <= rateOver), now];
      const shown = now.topics.filter(t => !only || t.name === only);
      fill(place, shown.length ? shown.map(t => topicOf(group, t, samples)) : h("p", { class: "card empty" },
        only ? "There is no such topic." : ["There are no topics. Declare them in the schema: ", h("code", null, "topics: {orders: {value: {id: string}}}")]));
    } catch (refused) {
      if (!refused.problem) throw refused;
      fill(place, refusal(refused.problem));
    }
    setTimeout(() => place.isConnected && look(), document.hidden ? 10 * every : every);
  };
  look();
}

const list = async group => (await call("GET", path("groups", group, "topics"), { patience: 10000 })).topics;
const named = (items, name) => items?.find(item => item.name === name);
const age = time => time ? span(Math.max(0, Date.now() + ahead() - Date.parse(time))) : "–";
const link = (group, topic) => h("a", { href: `#/groups/${encodeURIComponent(group)}/topics/${encodeURIComponent(topic)}` }, topic);

// rate returns the growth of a counter per second. It is unknown for a counter that is new, was reset or has jumped.
function rate(samples, counter) {
  const from = samples[0], to = samples.at(-1), perSecond = (counter(to.topics) - counter(from.topics)) / (to.at - from.at) * 1000;
  return perSecond >= 0 && perSecond < 1e8 ? number(perSecond) : "–";
}

const columns = ["Waiting", "Leased", "Oldest", "Acks/s", "Redelivered", "Dead letters"];

function topicOf(group, t, samples) {
  const full = t.bytes / Number(t.max_size);
  return h("section", { id: "topic-" + t.name },
    h("div", { class: "head" }, h("h2", null, link(group, t.name)), full >= .8 && h("span", { class: "tag warn" }, Math.floor(full * 100) + "% full"),
      h("span", { class: "quiet" }, `${plural(t.messages, "message")}, ${binarySize(t.bytes)} of ${binarySize(Number(t.max_size))}`, t.oldest && `, oldest ${age(t.oldest)}`,
        `, appends/s: ${rate(samples, all => named(all, t.name)?.next_offset)}`)),
    !t.consumers?.length ? h("p", { class: "card empty" }, "The topic has no consumers.") : h("div", { class: "scroll", tabindex: 0 }, h("table", { class: "list consumers" },
      h("thead", null, h("tr", null, ["Consumer", "Status", ...columns, "Actions"].map(words => h("th", { scope: "col" }, words)))),
      h("tbody", null, t.consumers.map(c => consumerOf(group, c, rate(samples, all => named(named(all, t.name)?.consumers, c.name)?.acknowledged)))))));
}

function consumerOf(group, c, acks) {
  const button = (action, words, more) => h("button", {
    class: "small", "data-do": action, "data-group": group, "data-topic": c.topic, "data-name": c.name, "aria-label": `${words} … (${c.name} of ${c.topic})`, ...more,
  }, words + " …");
  const open = c.waiting + c.leased > 0;
  const cells = [number(c.waiting), number(c.leased), age(c.oldest), acks, number(c.redelivered),
    [c.dead > 0 ? is("warning", number(c.dead)) : "0", c.dead_letters && h("small", null, "in ", link(group, c.dead_letters))]];
  return h("tr", null,
    h("th", { scope: "row" }, c.name, h("small", null, c.mode, c.push && ", pushes to " + c.push.url), c.filter && h("small", null, h("code", null, c.filter))),
    h("td", null, c.paused ? is("warning", "paused") : c.dead > 0 ? is("warning", "has dead letters") : open ? is("notice", "has messages") : is("available", "up to date"),
      c.last_error && (open || c.dead > 0) && h("small", null, "Last error: ", c.last_error)),
    cells.map((cell, i) => h("td", { "data-of": columns[i] }, cell)),
    h("td", null, h("div", { class: "buttons" }, c.paused ? button("resume", "Resume", { "data-url": c.push?.url }) : button("pause", "Pause"),
      c.dead > 0 && button("redrive", "Redrive", { "data-dead": c.dead }))));
}

// messages shows the end of a topic. Reading it changes no consumer.
function messages(group, name) {
  const place = h("div"), again = h("button", { class: "small end" }, "Refresh");
  const look = () => busy(again, place, async () => {
    const t = named(await list(group), name), offset = t ? Math.max(t.first_offset, t.next_offset - newest) : 0;
    const since = start => call("GET", `${path("groups", group, "topics", name)}?follow=false&${start}&limit=${newest}`, { accept: "application/x-ndjson" });
    const text = await since("offset=" + offset).catch(refused => {
      if (refused.problem?.code !== "unknown_revision") throw refused;
      return since("from=" + refused.problem.revision); // the offsets have jumped
    });
    const lines = text.split("\n").filter(Boolean).map(read), failed = lines.find(line => line.offset === undefined);
    if (failed) return refusal(failed.error ?? failed);
    return grid(["Offset", "Time", "Id", "Key", "Value"], lines.reverse().map(m => [number(m.offset), clock(m.time), m.id, m.key, [valueOf(m),
      m.dead && h("p", { class: "quiet" }, `${m.dead.consumer} of ${m.dead.topic} gave up after ${plural(m.dead.attempts, "attempt")}: ${m.dead.reason}`)]]), "The topic is empty.");
  });
  again.addEventListener("click", look);
  look();
  return h("section", { id: "messages" }, h("div", { class: "head" }, h("h2", null, "Newest messages"), again), place);
}

function valueOf(message) {
  const text = write(message.value);
  return [h("code", { class: "value" }, text.slice(0, longest)), text.length > longest && h("small", null, ` … and ${plural(text.length - longest, "more character")}`)];
}
