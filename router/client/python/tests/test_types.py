"""The types of values at earlier nodes, and with few rights."""

import json
import unittest
from decimal import Decimal

from support import Blocking, Mock, problem


class Types(Blocking, unittest.TestCase):
    def test_an_earlier_node_gets_strings_under_the_same_id(self):
        sent = []

        def script(exchange):
            sent.append(json.loads(exchange.body))
            if "text_types" not in sent[-1]:
                return exchange.answer({"status": "committed"})
            detail = 'unknown field "text_types"'
            return exchange.answer(problem("malformed", 400, retryable=False, detail=detail), 400)

        group = self.client(Mock(self, script).address).group("g")
        with self.assertLogs("lockstep", "WARNING"):
            group.transact({"steps": [], "params": {"a": Decimal(1)}})
            group.transact({"body": "pass", "params": {"a": Decimal(1)}})
        self.assertEqual(sent[0], {**sent[1], "text_types": {"a": "decimal"}})
        self.assertEqual(sent[2], {**sent[3], "text_types": {"a": "decimal"}})

    def test_a_statement_marks_decimals_unless_the_node_is_too_old(self):
        sent = []

        def script(exchange):
            sent.append(json.loads(exchange.body))
            if "text_types" not in sent[-1]:
                return exchange.answer({"revision": 1, "columns": [], "rows": []})
            detail = "/text_types is unknown or has the wrong type"
            return exchange.answer(problem("malformed", 400, retryable=False, detail=detail), 400)

        with self.assertLogs("lockstep", "WARNING"):
            self.client(Mock(self, script).address).group("g").sql("select ? * ?", [3, Decimal(1)])
        self.assertEqual(sent[0], {**sent[1], "text_types": [None, "decimal"]})

    def test_certify_needs_no_right_to_the_schema_to_write_a_decimal(self):
        def script(exchange):
            if exchange.path.endswith("/tables"):
                return exchange.answer({"tables": {"t": {"columns": {"n": {"type": "decimal"}}}}})
            if b"decimal" in exchange.body:
                return exchange.answer({"status": "committed"})
            code = "invalid" if exchange.body else "forbidden"
            return exchange.answer(problem(code, 403, retryable=False), 403)

        group = self.client(Mock(self, script).address).group("g")
        self.assertTrue(group.certify(lambda a: a.insert("t", {"n": "1.50"})).outcome.committed)
