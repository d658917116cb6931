"""Live queries, against scripted servers and a real cluster."""

import asyncio
import json
import threading
import unittest
from decimal import Decimal
from unittest import mock
from urllib.parse import parse_qsl, urlsplit

import cluster
from support import Async, Blocking, Mock, eventually, on_loop, problem, refusing

import lockstep

QUERY = {"procedure": "p"}
EXPIRED = problem("unauthenticated", 401, retryable=False)
ABORT = {"hash": "p", "problem": problem("not_found", 409, retryable=False, revision=1)}


def answer(revision, item):
    return lambda exchange: exchange.answer({"revision": revision, "results": [item]})


def result(revision, value):
    return answer(
        revision, {"hash": f"h{value}", "answer": {"revision": revision, "result": value}}
    )


def refusal(document):
    return lambda exchange: exchange.answer(document, document["status"])


def cut(exchange):
    exchange.close_connection = True


class Watch(Blocking, unittest.TestCase):
    def group(self, *steps, servers=1, **options):
        """Return a group whose servers answer each request with the next step."""
        self.asked, self.queries = [], []

        def script(exchange):
            (query,) = json.loads(exchange.body)["queries"]
            revision = dict(parse_qsl(urlsplit(exchange.path).query)).get("min_revision")
            self.queries.append(query)
            self.asked.append((self.mocks.index(exchange.server), revision, query.get("hash")))
            steps[len(self.asked) - 1](exchange)

        self.mocks = [Mock(self, script) for _ in range(servers)]
        return self.client([one.address for one in self.mocks], **options).group("g")

    def results(self, watch, count):
        found = [next(watch).result for _ in range(count)]
        watch.close()
        return found

    def test_only_changes_are_yielded_and_failures_lead_to_the_next_server(self):
        steps = answer(6, {"hash": "h1"}), cut, refusal(problem("no_quorum")), result(7, 2)
        group = self.group(result(5, 1), *steps, servers=2, attempt_timeout=60)
        self.assertEqual(self.results(group.watch(QUERY), 2), [1, 2])
        later = [(0, "5", "h1"), (0, "6", "h1"), (1, "6", "h1"), (0, "6", "h1")]
        self.assertEqual(self.asked, [(0, None, None), *later])

    def test_an_outage_is_raised_only_before_the_first_result(self):
        group = self.group(
            result(5, 1), refusal(problem("no_quorum")), result(6, 2), quorum_patience=0.001
        )
        self.assertEqual(self.results(group.watch(QUERY), 2), [1, 2])
        nobody = self.client(refusing(self), dial_patience=0.01).group("g")
        self.failure(lockstep.Unavailable, next, nobody.watch(QUERY))

    def test_it_continues_in_a_group_that_was_created_anew(self):
        unknown = refusal(problem("unknown_revision", 404, retryable=False))
        group = self.group(result(50, 1), unknown, result(3, 2), result(4, 3))
        self.assertEqual(self.results(group.watch(QUERY), 3), [1, 2, 3])
        self.assertEqual([revision for _, revision, _ in self.asked], [None, "50", None, "3"])

    def test_sessions_are_renewed_until_one_is_refused_without_waiting(self):
        expired = refusal(EXPIRED)
        steps = result(5, 1), expired, result(5, 1), expired, result(6, 2), expired, expired
        watch = self.group(*steps, token=lambda: "t").watch(QUERY, on_error=self.fail)
        self.assertEqual([next(watch).result, next(watch).result], [1, 2])
        self.assertEqual(self.failure(lockstep.Problem, next, watch).code, "unauthenticated")
        hashes = [hash for _, _, hash in self.asked]
        self.assertEqual(hashes, [None, "h1", None, "h1", None, "h2", None])
        self.failure(lockstep.Problem, next, self.group(expired, token="fixed").watch(QUERY))

    def test_an_error_of_the_query_is_raised_or_told(self):
        self.failure(lockstep.Aborted, next, self.group(answer(1, ABORT)).watch(QUERY))
        errors = []
        group = self.group(
            answer(1, ABORT), answer(2, {"hash": "p"}), result(3, "x"), result(4, "7")
        )
        watch = group.watch(QUERY, shape="int", on_error=self.function(errors.append))
        self.assertEqual(self.results(watch, 1), [7])
        self.assertEqual([error.code for error in errors], ["not_found", "wrong_shape"])

    @mock.patch("lockstep._watch._WAIT", 0)
    def test_a_query_that_keeps_timing_out_is_raised_or_told_once(self):
        # With this advice, each call gives up after one attempt.
        late = refusal({**problem("deadline_exceeded", 504), "retry_after_ms": 600})
        watch = self.group(result(5, 1), late, result(6, 2), timeout=0.5).watch(QUERY)
        self.assertEqual(next(watch).result, 1)
        self.assertEqual(self.failure(lockstep.Problem, next, watch).code, "deadline_exceeded")
        errors = []
        group = self.group(late, result(5, 1), late, late, result(6, 1), timeout=0.5)
        watch = group.watch(QUERY, on_error=self.function(errors.append))
        self.assertEqual(self.results(watch, 2), [1, 1])
        self.assertEqual([error.code for error in errors], ["deadline_exceeded"] * 2)

    def test_sql_has_its_types(self):
        rows = {"revision": 1, "columns": [{"name": "n", "type": "int"}], "rows": [[str(2**60)]]}
        watch = self.group(answer(1, {"hash": "h", "answer": rows})).watch_sql(
            "s", [Decimal("1.50")]
        )
        self.assertEqual(next(watch).dicts(), [{"n": 2**60}])
        watch.close()
        sent = {"sql": "s", "params": ["1.50"], "text_types": ["decimal"]}
        self.assertEqual(self.queries, [{"sql": sent}])

    def test_stop_ends_a_waiting_request(self):
        stop = threading.Event()

        def hold(exchange):
            stop.set()
            exchange.hang()

        watch = self.group(result(5, 1), hold).watch(QUERY, stop=stop)
        self.assertEqual([one.result for one in watch], [1])
        eventually(lambda: self.mocks[0].closed == self.mocks[0].accepted)
        forbidden = refusal(problem("forbidden", 403, retryable=False))
        watch = self.group(forbidden).watch(QUERY, stop=threading.Event())
        self.assertEqual(self.failure(lockstep.Problem, next, watch).code, "forbidden")

    def test_a_session_may_name_a_user_and_claims(self):
        bodies = []

        def script(exchange):
            bodies.append(json.loads(exchange.body))
            exchange.answer({"token": "t", "expires": "2026-01-01T00:00:00Z"})

        named = {"role": "member", "user": "ann@example.org", "claims": {"tenant": 7}}
        self.assertEqual(self.client(Mock(self, script).address).session(**named).token, "t")
        self.assertEqual(bodies, [named])

    def test_a_cluster_reports_changes(self):
        group, key = self.client(cluster.servers()).group("main"), lockstep.new_id()
        sql = "select balance from accounts where id = ?"
        query = {"body": "get accounts[params.id] as a\nreturn a.balance", "params": {"id": key}}
        errors = []

        def open_account(error):
            errors.append(error.code)
            with lockstep.Client(cluster.servers()) as other:
                other.group("main").call("open", {"id": key, "balance": 1})

        rows = group.watch_sql(sql, [key])
        balances = group.watch(query, shape="int", on_error=self.function(open_account))
        self.assertEqual(next(rows).rows, [])
        self.assertEqual((next(balances).result, errors), (1, ["not_found"]))
        added = group.call("add", {"id": key, "amount": 2**60 - 1})
        self.assertEqual(self.results(balances, 1), [2**60])
        # The node that answers may not have the last write yet.
        last = next(one for one in rows if one.revision >= added.revision)
        self.assertEqual(last.rows, [(2**60,)])
        rows.close()


class AsyncWatch(Async, Watch):
    def test_cancelling_the_task_ends_a_waiting_request(self):
        for stop in None, asyncio.Event():
            watch = self.group(lambda exchange: exchange.hang()).watch(QUERY, stop=stop).target

            async def begin(watch=watch):
                return asyncio.ensure_future(anext(watch))

            async def cancel(task):
                task.cancel()
                await asyncio.wait([task])
                return task.cancelled()

            task = on_loop(begin())
            eventually(lambda: self.asked)
            self.assertTrue(on_loop(cancel(task)))
            eventually(lambda: self.mocks[0].closed == 1)
