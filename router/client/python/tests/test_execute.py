"""Transactions of SQL statements."""

import unittest
import urllib.request
from datetime import datetime, timedelta, timezone
from decimal import Decimal

import cluster
from support import COMMITTED, PATIENCE, Async, Blocking, Mock, problem

from lockstep import (
    Aborted,
    Column,
    Contended,
    LockstepError,
    Problem,
    Read,
    Statement,
    StatementResult,
    new_id,
)


class Execute(Blocking, unittest.TestCase):
    def setUp(self):
        self.main = self.client(cluster.servers()).group("main")
        self.key = new_id()
        self.main.execute(
            [Statement("insert into accounts (id, balance) values (?, 0)", [self.key])]
        )
        sql = "update accounts set balance = balance + 1 where id = :id returning balance"
        self.add = Statement(sql, {"id": self.key}, expect_changes=1)

    def balance(self):
        return self.main.row("accounts", self.key)["balance"]

    def behind(self, script):
        return self.client(Mock(self, script).address).group("main")

    def pass_on(self, exchange):
        url = f"http://{cluster.servers()[0]}{exchange.path}"
        request = urllib.request.Request(url, exchange.body, {"Content-Type": "application/json"})
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(request, timeout=PATIENCE) as answer:
            return answer.read()

    def test_results_are_decoded_as_by_sql(self):
        at = datetime(2026, 1, 2, tzinfo=timezone.utc)
        row = self.key, 2**60, b"\xff", at, 2**64 - 1, 0.5, timedelta(seconds=90)
        names = "name, n, raw, at, big, ratio, took"
        insert = f"""insert into "values" ({names}, extra) values (?, ?, ?, ?, ?, ?, ?, '1')"""
        select = f"""select {names}, ? + ? from "values" where name = ?"""
        params = Decimal("0.10"), Decimal("0.20"), self.key
        outcome = self.main.execute([Statement(insert, row), self.add, Statement(select, params)])
        inserted, added, selected = outcome.result
        self.assertEqual(inserted, StatementResult(1, [], []))
        self.assertEqual(added, StatementResult(1, [Column("balance", "int")], [(1,)]))
        self.assertEqual(added.dicts(), [{"balance": 1}])
        self.assertEqual(selected.rows, [(*row, Decimal("0.30"))])
        session = Read(consistency="session", min_revision=outcome.revision)
        self.assertEqual(self.main.sql(select, params, read=session).rows, selected.rows)

    def test_a_retry_takes_effect_once(self):
        answers = []

        def script(exchange):
            answers.append(self.pass_on(exchange))
            exchange.answer(answers[-1], cut=len(answers) == 1)

        first = self.behind(script).execute([self.add])
        self.assertEqual((len(answers), first.result[0].rows), (2, [(1,)]))
        self.assertEqual(self.main.execute([self.add], id=first.id), first)
        self.assertEqual(self.balance(), 1)

    def test_the_document_of_an_error_settles_it(self):
        def script(exchange):
            self.pass_on(exchange)
            exchange.answer(b"the answer was lost", 500)

        error = self.failure(LockstepError, self.behind(script).execute, [self.add])
        self.assertEqual(error.outcome, "unknown")
        self.assertEqual(self.main.transact(error.document).id, error.id)
        self.assertEqual(self.balance(), 1)

    def test_aborts_refusals_and_mistakes(self):
        unexpected = Statement(self.add.sql, self.add.params, expect_changes=0)
        abort = self.failure(Aborted, self.main.execute, [self.add, unexpected])
        self.assertEqual((abort.code, abort.step), ("unexpected_changes", "statements[1]"))
        self.assertEqual(self.balance(), 0)
        refusal = self.failure(Problem, self.main.execute, [Statement("delete from missing")])
        self.assertEqual((type(refusal), refusal.code), (Problem, "unknown_table"))
        for wrong in self.add.sql, [self.add.sql], self.add:
            self.assertIn("[Statement(", str(self.failure(TypeError, self.main.execute, wrong)))

    def test_a_node_gives_up_after_conflicts(self):
        group = self.behind(lambda e: e.answer(problem("contended", 409, retryable=False), 409))
        error = self.failure(Contended, group.execute, [self.add])
        self.assertEqual((error.outcome, error.status), ("not_applied", 409))

    def test_an_unreadable_result_was_applied(self):
        result = [{"changes": 1, "columns": [{"name": "n", "type": "int"}], "rows": [["x"]]}]
        group = self.behind(lambda e: e.answer({**COMMITTED, "result": result}))
        self.assertEqual(self.failure(LockstepError, group.execute, [self.add]).outcome, "applied")


class AsyncExecute(Async, Execute):
    pass
