"""Concurrent reads that share a request."""

import asyncio
import contextvars
import json
import threading
import time
import unittest
from datetime import date
from functools import partial
from unittest import mock

import cluster
from batching import STREAMED, Rig, commit, ids_of, is_batch, success
from support import PATIENCE, Async, Blocking, eventually, on_loop, problem, skipping_time

import lockstep
from lockstep import Read
from lockstep._http import Connection, chunk

# No limit may run out only because the machine is busy.
PATIENT = {"timeout": PATIENCE, "attempt_timeout": PATIENCE}


def patient_batches():
    return mock.patch.multiple("lockstep._batch", _FIRST_AVOIDANCE=PATIENCE, _END_PATIENCE=PATIENCE)


class ReadRig(Rig):
    """Ids that begin with q are queries, those with t are transactions, and the others are rows."""

    @property
    def batches(self):
        return self.core.read_batches

    def call(self, id, params, **options):
        if id.startswith("t"):
            return super().call(id, params, **options)
        if id.startswith("q"):
            return self.group.query({"id": id, **(params or {})}, **options)
        return self.group.row("accounts", (id, *params) if params else id, **options)

    def check(self, calls, results, *requests):
        self.test.assertEqual([result_of(call) for call in calls], results)
        self.test.assertCountEqual([seen[2] for seen in self.seen], requests)
        for _, path, ids, *_ in self.seen:
            self.test.assertEqual(path.endswith("/batch"), len(ids) > 1)


def result_of(call):
    if error := call.exception(PATIENCE):
        return error.code
    answer = call.result()
    return answer["id"] if isinstance(answer, dict) else answer and answer.result


def refusing(**problems):
    """Return a script that refuses the lines with these ids, and answers the last line first."""

    def script(_, exchange):
        if not is_batch(exchange):
            return commit(exchange)
        exchange.begin(200, STREAMED)
        for index, id in reversed(list(enumerate(ids_of(exchange)))):
            status, body = (problems[id]["status"], problems[id]) if id in problems else (200, None)
            exchange.line({"index": index, "status": status, "body": body or success(id)})
        exchange.end()
        exchange.close_connection = False

    return script


def malformed(pointer):
    return problem("malformed", 400, retryable=False, errors=[{"pointer": pointer}])


class Reads(Blocking, unittest.TestCase):
    kind = Blocking

    def setUp(self):
        patch = patient_batches()
        patch.start()
        self.addCleanup(patch.stop)

    def rig(self, *args, **options):
        return ReadRig(self, self.kind, *args, **PATIENT, **options)

    def test_each_line_has_its_own_options_after_the_read(self):
        rig, text = self.rig(), '"]}}\n\\ü'
        rig.hold()
        session = Read(consistency="session")
        calls = [rig.enqueue("a", (text, 2**60, True, b"\xff", date(2026, 1, 2)), read=session)]
        with lockstep.trace("00-a"):
            calls.append(rig.enqueue("q", read=Read(consistency="bounded", max_lag=2)))
        calls += [
            rig.enqueue("b", read=Read(at_revision=7)),
            rig.enqueue("c", read=Read(), timeout=2 * PATIENCE),
        ]
        rig.release()
        rig.check(calls, list("aqbc"), list("aqbc"))
        lines = [json.loads(line) for line in rig.seen[0][4].splitlines()]
        self.assertEqual([next(iter(line)) for line in lines], ["row", "query", "row", "row"])
        self.assertEqual([line.pop("timeout") > PATIENCE for line in lines], [False] * 3 + [True])
        key = ["a", text, str(2**60), "true", "_w", "2026-01-02"]
        want = [
            {"row": {"table": "accounts", "key": key}, "consistency": "session", "min_revision": 0},
            {
                "query": {"id": "q"},
                "consistency": "bounded",
                "max_lag_ms": 2000,
                "traceparent": "00-a",
            },
            {"row": {"table": "accounts", "key": ["b"]}, "at_revision": 7},
            {"row": {"table": "accounts", "key": ["c"]}},
        ]
        self.assertEqual(lines, want)

    def test_what_stays_out_of_a_batch_of_reads(self):
        token = contextvars.ContextVar("token", default="usual")
        rig = self.rig(token=token.get)
        rig.hold()
        calls = [rig.enqueue("a"), rig.enqueue("b"), rig.enqueue("t")]
        options = {"limit": 0}, {"after": "x"}, {"explain": True}, {"params": {"x": "x" * 20_000}}
        calls += [rig.enqueue("q", **option) for option in options]
        token.set("other")
        calls.append(rig.enqueue("c"))
        rig.release()
        rig.check(calls, list("abtqqqqc"), ["a", "b"], *map(list, "tqqqqc"))

    def test_each_read_travels_with_the_credentials_of_its_caller(self):
        user, reused = contextvars.ContextVar("user"), {}

        def headers(name):
            reused.clear()
            reused[name] = f"Bearer {user.get()}"
            return reused

        hooks = [
            (name, {"headers": partial(headers, name)}) for name in ("authorization", "Cookie")
        ]
        for name, hook in ("Authorization", {"token": user.get}), *hooks:
            rig, calls = self.rig(**hook), []
            user.set("ann")
            rig.hold()
            for id, caller in ("a", "ann"), ("b", "bob"), ("q", "ann"), ("c", "bob"):
                user.set(caller)
                calls.append(rig.enqueue(id))
            rig.release()
            rig.check(calls, list("abqc"), ["a", "q"], ["b"], ["c"])
            sent = {ids[0]: given[name] for _, _, ids, given, _ in rig.seen}
            self.assertEqual(sent, {"a": "Bearer ann", "b": "Bearer bob", "c": "Bearer bob"})

    def test_batches_can_be_turned_off(self):
        rig = self.rig(batches=False)
        rig.check(rig.together("a", "q"), ["a", "q"], ["a"], ["q"])

    def test_each_read_has_its_own_error_and_retries(self):
        script = refusing(
            b=problem("not_found", 404, retryable=False),
            c=problem("forbidden", 403, retryable=False),
            d=problem("no_quorum"),
            e=malformed("/min_revision"),
            f={"status": 200},
        )
        rig = self.rig(script, 2)
        want = ["a", None, "forbidden", "d", "e", "f"]
        rig.check(rig.together(*"abcdef"), want, list("abcdef"), ["d"], ["e"], ["f"])
        servers = {ids[0]: server for server, _, ids, *_ in rig.seen}
        self.assertEqual(servers, {"a": 0, "d": 1, "e": 0, "f": 1})
        self.assertEqual(rig.batches._avoidance._avoided, {})

    def test_earlier_nodes_and_gateways_get_single_reads_unnoticed(self):
        def whole(status, _, exchange):
            exchange.answer(b"no", status) if is_batch(exchange) else commit(exchange)

        scripts = [partial(whole, status) for status in (403, 404, 405, 501)]
        for script in *scripts, refusing(a=malformed("/row"), q=malformed("/query")):
            rig = self.rig(script, on_retry=lambda *_: self.fail("on_retry was called"))
            rig.check(rig.together("a", "q"), ["a", "q"], ["a", "q"], ["a"], ["q"])
            rig.seen.clear()
            rig.check(rig.together("b", "c"), ["b", "c"], ["b"], ["c"])
            self.assertEqual(rig.core.batches._avoidance._avoided, {})

    def test_an_ignored_at_revision_is_an_error(self):
        def script(_, exchange):
            if not is_batch(exchange):
                return commit(exchange, {"Lockstep-Revision": "7"})
            exchange.begin(200, STREAMED)
            for index, id in enumerate(ids_of(exchange)):
                exchange.line({"index": index, "status": 200, "revision": 7, "body": success(id)})

        rig = self.rig(script)
        rig.hold()
        calls = [rig.enqueue(id, read=Read(at_revision=n)) for id, n in (("a", 7), ("b", 6))]
        rig.release()
        rig.check(calls, ["a", "not_implemented"], ["a", "b"], ["b"])

    def test_a_slow_read_holds_back_no_other_and_a_lost_one_is_repeated(self):
        lose = threading.Event()

        def script(_, exchange):
            if not is_batch(exchange):
                return commit(exchange)
            exchange.begin(200, STREAMED)
            exchange.line({"index": 1, "status": 200, "body": success("b")})
            lose.wait(PATIENCE)

        def leave_late(*arguments):
            """On a busy machine, the first read of a queue may wake up long after its turn."""
            late = time.monotonic() + 0.1
            eventually(lambda: len(rig.queued()) != 2 or time.monotonic() > late)
            return leave(*arguments)

        rig = self.rig(script)
        leave, rig.batches._leave = rig.batches._leave, leave_late
        slow, fast = rig.together("a", "b")
        rig.check([fast, rig.start("c")], ["b", "c"], ["a", "b"], ["c"])
        self.assertFalse(slow.done())
        lose.set()
        self.assertEqual(result_of(slow), "a")

    def test_a_read_that_times_out_has_applied_nothing(self):
        rig = self.rig(lambda _, exchange: exchange.hang())
        errors = [call.exception() for call in rig.time_out_in_a_batch("a", "q")]
        self.assertEqual({(e.code, e.outcome) for e in errors}, {("unavailable", "not_applied")})

    def test_a_batch_goes_to_the_nearby_server_and_writes_do_not_follow(self):
        rig = self.rig(count=2, nearby=[1])
        rig.check(rig.together("a", "q"), ["a", "q"], ["a", "q"])
        rig.start("t").result(PATIENCE)
        self.assertEqual([seen[0] for seen in rig.seen], [1, 0])

    def test_close_ends_an_answer_that_has_all_its_lines(self):
        rig = self.rig(lambda _, exchange: (commit(exchange, end=False), exchange.hang()))
        with mock.patch("lockstep._batch._END_PATIENCE", 2 * PATIENCE):
            rig.check(rig.together("a", "b"), ["a", "b"], ["a", "b"])
            rig.client.close()
        self.assertEqual(rig.batches._carried, {})


class AsyncReads(Async, Reads):
    kind = Async

    def test_cancelling_a_read_leaves_the_others(self):
        def script(_, exchange):
            calls[0].cancel()
            eventually(lambda: [len(b.waiting) for b in list(rig.batches._carried)] == [1])
            commit(exchange)

        rig = self.rig(script)
        rig.hold()
        calls = [rig.enqueue("a"), rig.enqueue("b")]
        rig.release()
        rig.check(calls[1:], ["b"], ["a", "b"])

    def two_waves(self, caller):
        """Run a lone caller, and 64 whose answers arrive at once."""
        finished = threading.Event()

        def script(_, exchange):
            if not is_batch(exchange):
                finished.wait(PATIENCE)  # in an empty lane, the first of a wave would go alone
                return commit(exchange)
            ids = enumerate(ids_of(exchange))
            lines = [json.dumps({"index": n, "status": 200, "body": success(id)}) for n, id in ids]
            exchange.begin(200, STREAMED)
            exchange.wfile.write(chunk("\n".join([*lines, ""]).encode()) + chunk(b""))
            exchange.close_connection = False

        async def scenario():
            lone = asyncio.create_task(rig.group.row("accounts", "lone"))
            await asyncio.gather(*(caller(rig.group, str(n)) for n in range(64)))
            finished.set()
            await lone

        rig = self.rig(script)
        asyncio.run(scenario(), debug=False)
        return sorted(len(seen[2]) for seen in rig.seen)

    def test_many_callers_divide_so_that_the_node_works_while_the_program_does(self):
        async def caller(group, id):
            for _ in range(2):
                self.assertEqual((await group.row("accounts", id))["id"], id)

        self.assertEqual(self.two_waves(caller), [1, 32, 32, 64])

    def test_answers_of_a_later_wave_count_after_the_loop_has_stalled(self):
        async def caller(group, id):
            await group.row("accounts", id, timeout=PATIENCE / 2)

        async def stalling(connection, deadline, read=Connection.read_lines):
            if lines := await read(connection, deadline):
                skip(PATIENCE / 2 + 1)
            return lines

        with mock.patch.object(Connection, "read_lines", stalling), skipping_time() as skip:
            self.assertEqual(self.two_waves(caller), [1, 64])


class RealNodes(unittest.TestCase):
    @patient_batches()
    def test_combined_reads_get_the_answers_of_single_ones(self):
        servers, key = cluster.servers(), lockstep.new_id() + ' "&ü\n'
        with lockstep.Client(servers, **PATIENT) as client:
            opened = client.group("main").call("open", {"id": key, "balance": 1}).revision
            added = client.group("main").call("add", {"id": key, "amount": 1}).revision
        past, session = Read(at_revision=opened), Read(consistency="session", min_revision=added)
        get = {"get": {"table": "accounts", "key": ["params.id"], "as": "a"}}
        query = {"params": {"id": key}, "steps": [get], "return": "a.balance"}

        async def read_all(batches):
            async with lockstep.AsyncClient(servers, batches=batches, **PATIENT) as client:
                group, reads = client.group("main"), client._core.read_batches
                reads._post = mock.Mock(wraps=reads._post)
                answers = await asyncio.gather(
                    *(group.row("accounts", key, read=r) for r in (None, None, past, session)),
                    group.query(query, read=past),
                    group.query({"procedure": "open", "params": {"id": key, "balance": 1}}),
                    group.row("accounts", "nobody"),
                    group.row("accounts", (key, 1)),
                    group.row("accounts", key, read=Read(at_revision=0)),
                    group.row("accounts", key, read=Read(consistency="local", max_lag=0)),
                    group.row("missing", key),
                    return_exceptions=True,
                )
                self.assertEqual((reads._post.called, reads._avoidance._avoided), (batches, {}))
                return [str(a) if isinstance(a, lockstep.Problem) else a for a in answers]

        combined = on_loop(read_all(True))
        self.assertEqual([row["balance"] for row in combined[:4]], [2, 2, 1, 2])
        self.assertEqual(combined[4].result, 1)
        self.assertEqual(combined, on_loop(read_all(False)))
