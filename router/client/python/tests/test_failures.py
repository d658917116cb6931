"""Streams, feeds, workers and holders whose scripted servers fail."""

import threading
import unittest
from functools import partial
from urllib.parse import parse_qs, urlsplit

from support import COMMITTED, PATIENCE, Async, Blocking, Mock, problem, refusing

import lockstep

TIME = "2026-01-01T00:00:00Z"
DOCUMENTS = [{"id": id} for id in "abc"]


def answering(*answers, seen=None):
    """Script a stream that reads all lines, answers some and breaks off. None commits a line."""

    def script(exchange):
        documents = list(exchange.lines())
        if seen is not None:
            seen.append("".join(document["id"] for document in documents))
        exchange.begin()
        for document, answer in zip(documents, answers, strict=False):
            exchange.line({**(answer or COMMITTED), "id": document["id"]})

    return script


def sending(*lines, seen=None, complete=False):
    def script(exchange):
        if seen is not None:
            seen.append(parse_qs(urlsplit(exchange.path).query))
        exchange.begin()
        for line in lines:
            exchange.line(line)
        if complete:
            exchange.end()

    return script


class Failures(Blocking, unittest.TestCase):
    def group(self, *scripts, **options):
        return self.client([Mock(self, s).address for s in scripts], **options).group("g")

    def outcomes(self, group, **options):
        """Return the outcome of each document, and that of the stream if it fails."""
        found = []
        try:
            for line in group.transact_many(DOCUMENTS, **options):
                found.append(line.error.outcome if line.error else line.id)
        except lockstep.LockstepError as error:
            found.append(f"{error.code} {error.outcome}")
        return found

    def test_a_stream_renews_an_expired_session(self):
        expired = problem("unauthenticated", 401, retryable=False)
        for ordered in False, True:
            seen, tokens = [], ["t2", "t1"]
            scripts = answering(None, expired, expired), answering(None, None, seen=seen)
            group = self.group(*scripts, token=tokens.pop)
            self.assertEqual(self.outcomes(group, ordered=ordered), ["a", "b", "c"])
            self.assertEqual((seen, tokens), (["bc"], []))
        group = self.group(answering(None, expired, expired), token="fixed")
        self.assertEqual(self.outcomes(group), ["a", "not_applied", "not_applied"])

    def test_a_feed_tells_what_it_lacks_and_again_only_if_that_changes(self):
        files = {"revision": 1, "lacks": ["$files"]}
        event = {"id": "a", "revision": 2, "time": TIME, "lacks": ["$tasks/"]}
        group = self.group(sending(files), sending(files, event, {"revision": 2}, complete=True))
        told = []
        events = list(group.changes(after=0, follow=False, on_lacks=told.append))
        self.assertEqual((len(events), told), (1, [["$files"], ["$tasks/"]]))

    def test_feeds_renew_an_expired_session(self):
        expired = problem("unauthenticated", 401, retryable=False)
        a, b = (
            {"id": id, "revision": n, "offset": n, "time": TIME, "value": 1}
            for n, id in enumerate("ab", 1)
        )
        for read in lambda g: g.changes(after=0), lambda g: g.topic("t").read(follow=True):
            tokens = ["t2", "t1"]
            feed = read(self.group(sending(a, expired), sending(b), token=tokens.pop))
            self.assertEqual((next(feed).id, next(feed).id, tokens), ("a", "b", []))
            feed.close()
            feed = read(self.group(sending(expired), token="fixed"))
            self.assertEqual(self.failure(lockstep.Problem, next, feed).code, "unauthenticated")

    def test_a_token_function_must_return_a_string(self):
        error = self.failure(
            TypeError, self.group(None, token=lambda: {"token": "secret"}).call, "p"
        )
        self.assertRegex(str(error), "but got dict: of a session")

    def test_a_refused_lifetime_says_how_it_was_read(self):
        refusal = problem("invalid", 422, retryable=False, errors=[{"pointer": "/expires"}])
        bodies = []

        def script(exchange):
            bodies.append(exchange.body)
            exchange.answer(refusal, 422)

        session = partial(self.client(Mock(self, script).address).session, role="r")
        error = self.failure(lockstep.Problem, session, expires=600_000)
        self.assertIn("600000 was read as seconds", str(error))
        self.assertNotIn("read as", str(self.failure(lockstep.Problem, session, expires="13h")))
        self.assertEqual(bodies[1], b'{"role":"r","expires":"13h"}')

    def test_a_stream_sends_unanswered_lines_again(self):
        seen = []
        group = self.group(answering(None, seen=seen), answering(None, None, seen=seen))
        self.assertEqual((self.outcomes(group), seen), (["a", "b", "c"], ["abc", "bc"]))

    def test_a_stream_leaves_a_silent_server(self):
        group = self.group(lambda exchange: exchange.hang(), answering(None, None, None))
        self.assertEqual(self.outcomes(group, stall=0.2), ["a", "b", "c"])

    def test_a_stream_leaves_a_server_that_is_cut_off(self):
        def always(answer):
            def script(exchange):
                exchange.begin()
                for document in exchange.lines():
                    exchange.line({**answer, **document})

            return script

        with self.group(always(problem("no_quorum", 503)), always(COMMITTED)).stream() as stream:
            stream.send({})
            self.assertTrue(stream.receive().outcome.committed)

    def test_a_stream_with_lines_in_doubt_outlasts_the_quorum_patience(self):
        scripts = [answering(problem("no_quorum", 503)), answering(None, None, None)]
        group = self.group(lambda exchange: scripts.pop(0)(exchange), quorum_patience=1e-6)
        self.assertEqual(self.outcomes(group), ["a", "b", "c"])

    def test_a_refused_line_is_sent_again_and_keeps_its_place(self):
        seen = []
        busy = answering(None, problem("overloaded", 429), None, seen=seen)
        group = self.group(busy, answering(None, seen=seen))
        self.assertEqual((self.outcomes(group), seen), (["a", "b", "c"], ["abc", "b"]))

    def test_a_refused_line_is_sent_again_on_an_open_stream(self):
        def script(exchange):
            exchange.begin()
            for n, document in enumerate(exchange.lines()):
                exchange.line({**(COMMITTED if n else problem("overloaded", 429)), **document})

        with self.group(script).stream() as stream:
            stream.send({})
            self.assertTrue(stream.receive().outcome.committed)

    def test_a_rejection_after_a_lost_line_is_unknown(self):
        invalid = problem("invalid", 422, retryable=False)
        group = self.group(answering(invalid), answering(invalid, None))
        self.assertEqual(self.outcomes(group), ["not_applied", "unknown", "c"])

    def test_an_ordered_stream_proposes_nothing_after_a_refusal(self):
        group = self.group(answering(None, problem("invalid", 422, retryable=False)))
        expected = ["a", "not_applied", "not_applied", "stream_ended not_applied"]
        self.assertEqual(self.outcomes(group, ordered=True), expected)

    def test_a_failed_stream_answers_every_line(self):
        group = self.group(lambda exchange: exchange.hang(), timeout=0.5)
        self.assertEqual(self.outcomes(group), ["unknown"] * 3 + ["unavailable unknown"])
        group = self.client(refusing(self), dial_patience=0.2).group("g")
        self.assertEqual(self.outcomes(group), ["not_applied"] * 3 + ["unavailable not_applied"])

    def test_a_bad_document_does_not_hide_earlier_answers(self):
        lines = self.group(answering(None)).transact_many([{"id": "a"}, {"params": object()}])
        self.assertEqual(next(lines).id, "a")
        self.failure(TypeError, next, lines)

    def test_the_feed_continues_after_its_last_line(self):
        seen, gone = [], problem("compacted", 410, retryable=False)

        def first(exchange):
            lines = [{"revision": 3}] if "follow=false" in exchange.path else []
            sending(*lines, seen=seen)(exchange)

        group = self.group(
            first,
            sending({"revision": 4, "id": "a", "time": TIME}, {"revision": 6}, seen=seen),
            sending({"revision": 7, "id": "b", "time": TIME}, gone, seen=seen),
        )
        feed = group.changes()
        self.assertEqual([next(feed).id, next(feed).id], ["a", "b"])
        self.assertEqual(self.failure(lockstep.Problem, next, feed).code, "compacted")
        self.assertEqual([query.get("from") for query in seen], [None, ["3"], ["3"], ["6"]])

    def test_a_topic_continues_after_its_last_offset(self):
        def message(offset):
            return {"id": "m", "offset": offset, "revision": 2, "value": offset, "time": TIME}

        seen = []
        group = self.group(sending(message(0)), sending(message(1), seen=seen, complete=True))
        self.assertEqual([m.value for m in group.topic("t").read()], [0, 1])
        self.assertEqual(seen, [{"follow": ["false"], "offset": ["1"]}])

    def test_rows_that_end_early_are_an_error(self):
        head = {"revision": 1, "columns": [{"name": "n", "type": "int"}]}
        for end in [], [{"complete": True, "rows": 2}], [problem("timeout")]:
            group = self.group(sending(head, ["1"], *end, complete=True))
            with group.sql_stream("select") as rows:
                self.assertEqual(next(rows), (1,))
                self.failure(lockstep.Incomplete, next, rows)

    def test_a_handler_is_cancelled_if_its_lease_cannot_be_renewed(self):
        message = {"id": "m", "offset": 0, "revision": 1, "time": TIME, "receipt": "r"}
        batch = {"lease": "100ms", "messages": [{**message, "attempt": 1}]}
        stop, errors = threading.Event(), []

        def handle(delivery):
            stop.set()
            delivery.cancelled.wait(PATIENCE)
            raise InterruptedError

        group = self.group(lambda e: e.answer(batch) if "receive" in e.path else e.hang())
        consumer = group.topic("t").consumer("c")
        consumer.work(self.function(handle), stop=stop, on_error=errors.append)
        self.assertIsInstance(errors[-1], lockstep.LeaseLost)

    def test_a_holder_is_cancelled_without_a_majority(self):
        stop, working = threading.Event(), threading.Event()
        task = {"task": "t", "group": "g", "holder": "n1", "epoch": 1}
        server = Mock(self, lambda e: e.answer({**task, "stale": working.is_set()}))

        def work(held):
            working.set()
            if held.cancelled.wait(PATIENCE):
                stop.set()

        hold = self.client(server.address).task("t").hold
        hold("n1", self.function(work), stop=stop, lease=0.4, on_error=lambda _: None)
        self.assertTrue(stop.is_set())


class AsyncFailures(Async, Failures):
    pass
