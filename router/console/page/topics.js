// A group's topics with their consumers, and the newest messages of one topic.

import { ahead, call, path } from "./api.js";
import { h, binarySize, busy, clock, is, number, plural, refusal, span } from "./dom.js";
import { read, write } from "./exact.js";
import { act, ask, offer } from "./dialog.js";
import { link, listing } from "./parts.js";
import { get, refreshing } from "./refresh.js";

const every = 1000; // milliseconds between refreshes
const rateOver = 5000; // rates are averages over this time
const newest = 20, longest = 2000; // messages shown, and characters of each

// topics polls by itself, because a caller with rights to a topic may have none to the status.
export function topics(body, group, [only]) {
  let samples = [];
  body.append(refreshing(every, async () => {
    const now = { topics: await list(group), at: performance.now() }, shown = now.topics.filter(t => !only || t.name === only);
    samples = [...samples.filter(s => now.at - s.at <= rateOver), now];
    return shown.length ? shown.map(t => topicOf(group, t, samples)) : h("p", { class: "card empty" },
      only ? "There is no such topic." : ["There are no topics. Declare them in the schema: ", h("code", null, "topics: {orders: {value: {id: string}}}")]);
  }));
  if (only) body.append(messages(group, only));
}

const list = async group => (await get(path("groups", group, "topics"))).topics;
const named = (items, name) => items?.find(item => item.name === name);
const age = time => time ? span(Math.max(0, Date.now() + ahead() - Date.parse(time))) : "–";
const topicLink = (group, topic) => link(["groups", group, "topics", topic], {}, topic);

// rate returns the growth of a counter per second. It is unknown for a counter that is new, was reset or has jumped.
function rate(samples, counter) {
  const from = samples[0], to = samples.at(-1), perSecond = (counter(to.topics) - counter(from.topics)) / (to.at - from.at) * 1000;
  return perSecond >= 0 && perSecond < 1e8 ? number(perSecond) : "–";
}

const columns = ["Consumer", "Status", "Waiting", "Leased", "Oldest", "Acks/s", "Redelivered", "Dead letters", "Actions"];

function topicOf(group, t, samples) {
  const full = t.bytes / Number(t.max_size);
  return h("section", { id: "topic-" + t.name },
    h("div", { class: "head" }, h("h2", null, topicLink(group, t.name)), full >= .8 && h("span", { class: "tag warn" }, Math.floor(full * 100) + "% full"),
      h("span", { class: "quiet" }, `${plural(t.messages, "message")}, ${binarySize(t.bytes)} of ${binarySize(Number(t.max_size))}`, t.oldest && `, oldest ${age(t.oldest)}`,
        `, appends/s: ${rate(samples, all => named(all, t.name)?.next_offset)}`)),
    listing(columns, (t.consumers ?? []).map(c => consumerOf(group, c, rate(samples, all => named(named(all, t.name)?.consumers, c.name)?.acknowledged))),
      "The topic has no consumers.", "consumers"));
}

function consumerOf(group, c, acks) {
  const button = (action, words, more) => act(action, words + " …", `${c.name} of ${c.topic}`, { group, topic: c.topic, name: c.name, ...more });
  const open = c.waiting + c.leased > 0;
  return [
    [c.name, h("small", null, c.mode, c.push && ", pushes to " + c.push.url), c.filter && h("small", null, h("code", null, c.filter))],
    [c.paused ? is("warning", "paused") : c.dead > 0 ? is("warning", "has dead letters") : open ? is("notice", "has messages") : is("available", "up to date"),
      c.last_error && (open || c.dead > 0) && h("small", null, "Last error: ", c.last_error)],
    number(c.waiting), number(c.leased), age(c.oldest), acks, number(c.redelivered),
    [c.dead > 0 ? is("warning", number(c.dead)) : "0", c.dead_letters && h("small", null, "in ", topicLink(group, c.dead_letters))],
    [c.paused ? button("resume", "Resume", { url: c.push?.url }) : button("pause", "Pause"), c.dead > 0 && button("redrive", "Redrive", { dead: c.dead })],
  ];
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
    return listing(["Offset", "Time", "Id", "Key", "Value"], lines.reverse().map(m => [number(m.offset), clock(m.time), m.id, m.key, [valueOf(m),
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

offer({
  pause: ({ group, topic, name }) => ask(`Pause ${name}?`, "Pause", [h("p", null, `It gets no messages of ${topic} until you resume it. They wait in the topic.`)], async () => {
    await call("POST", path("groups", group, "topics", topic, "consumers", name, "pause"), { body: {} });
    return `${name} is paused.`;
  }),

  resume: ({ group, topic, name, url }) => ask(`Resume ${name}?`, "Resume", [h("p", null, `It gets the waiting messages of ${topic}.`),
    url && h("p", { class: "warning" }, "They are posted to ", h("code", null, url), ". In a forked or restored group, the receiver may have got them before.")], async () => {
    await call("POST", path("groups", group, "topics", topic, "consumers", name, "resume"), { body: {} });
    return `${name} is resumed.`;
  }),

  redrive: ({ group, topic, name, dead }) => ask(`Redrive the dead letters of ${name}?`, "Redrive", [h("p", null, "This consumer gets them again, with the same ids. Other consumers don't.")], async tell => {
    let sent = 0;
    for (let more = true; more && sent < Number(dead);) { // messages that die again must not keep this going
      const done = await call("POST", path("groups", group, "topics", topic, "consumers", name, "redrive"), { body: {} });
      sent += done.count;
      more = done.more;
      tell(`Redriving: ${number(sent)} so far`, sent / dead);
    }
    return `${name} gets ${plural(sent, "message")} again.`;
  }),
}, "change");
