"""The option typed_expressions reaches every request with SQL, beside the program's preferences."""

import unittest

from support import Async, Blocking, Mock, problem

import lockstep


def first_row(stream):
    with stream as rows:
        return next(iter(rows))


CALLS = {
    "sql": lambda group: group.sql("select 1"),
    "sql_stream": lambda group: first_row(group.sql_stream("select 1")),
    "execute": lambda group: group.execute([lockstep.Statement("select 1")]),
    "watch_sql": lambda group: next(iter(group.watch_sql("select 1"))),
}


class Preferences(Blocking, unittest.TestCase):
    def preferences(self, call, **options):
        sent = []

        def refuse(exchange):
            sent.extend(exchange.headers.get_all("Prefer", []))
            exchange.answer(problem("unknown_group", 404, retryable=False), 404)

        group = self.client(Mock(self, refuse).address, **options).group("g")
        with self.assertRaises(lockstep.LockstepError) as raised:
            call(group)
        self.assertEqual(raised.exception.code, "unknown_group")
        return sent

    def test_only_the_option_asks_for_typed_expressions(self):
        own = {"prefer": "order=written"}
        work = self.function(lambda tx: tx.sql("select 1"))
        calls = {**CALLS, "transaction": lambda group: group.transaction(work)}
        for name, call in calls.items():
            with self.subTest(name):
                self.assertEqual(self.preferences(call), [])
                alone = self.preferences(call, typed_expressions=True)
                self.assertEqual(alone, ["expressions=typed"])
                both = self.preferences(call, typed_expressions=True, headers=own)
                self.assertEqual(both, ["order=written, expressions=typed"])


class AsyncPreferences(Async, Preferences):
    pass
