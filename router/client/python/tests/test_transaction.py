"""Transactions that are functions."""

import asyncio
import contextlib
import threading
import unittest
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import cluster
from support import PATIENCE, Async, Blocking, Mock, eventually

from lockstep import (
    AsyncClient,
    Client,
    LockstepError,
    Problem,
    Statement,
    new_id,
    outside_transaction,
)

ADD = "update accounts set balance = balance + 1 where id = ?"


def create(key):
    return Statement("insert into accounts (id, balance) values (?, 0)", [key])


def pass_on(path, body):
    """Return a node's answer and its status."""
    url = f"http://{cluster.servers()[0]}{path}"
    request = urllib.request.Request(url, body, {"Content-Type": "application/json"})
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with direct.open(request, timeout=PATIENCE) as answer:
            return answer.read(), answer.status
    except urllib.error.HTTPError as refusal:
        with refusal:
            return refusal.read(), refusal.code


class Transaction(Blocking, unittest.TestCase):
    def setUp(self):
        self.main = self.client(cluster.servers()).group("main")
        self.key = new_id()
        self.main.execute([create(self.key)])

    def balance(self, key=None):
        return (self.main.row("accounts", key or self.key) or {}).get("balance")

    def set_balance(self, balance):
        sql = "update accounts set balance = ? where id = ?"
        with outside_transaction():
            self.main.execute([Statement(sql, [balance, self.key])])

    def increment(self, tx):
        [(balance,)] = tx.sql("select balance from accounts where id = ?", [self.key]).rows
        tx.sql("update accounts set balance = ? where id = ?", [balance + 1, self.key])
        return balance + 1

    def test_functions_that_increment_one_row_all_succeed(self):
        work = self.function(self.increment)
        with ThreadPoolExecutor(4) as pool:
            values = pool.map(lambda _: self.main.transaction(work).value, range(8))
        self.assertEqual((sorted(values), self.balance()), (list(range(1, 9)), 8))

    def test_an_id_commits_once(self):
        work, id = self.function(self.increment), new_id()
        self.assertEqual(self.main.transaction(work, id=id).outcome.id, id)
        error = self.failure(LockstepError, self.main.transaction, work, id=id)
        self.assertEqual((error.code, error.outcome), ("already_committed", "applied"))
        self.assertEqual(self.balance(), 1)

    def test_a_statements_error_may_be_caught_but_not_a_difference(self):
        undone, keys = new_id(), []

        def work(tx):
            self.increment(tx)
            failure = self.failure(Problem, tx.execute, [create(undone), create(self.key)])
            self.assertEqual((type(failure), failure.code), (Problem, "already_exists"))
            keys.append(new_id())
            if len(keys) == 1:
                self.set_balance(10)
                # A lagging node sees the difference only later.
                self.failure(Problem, eventually, lambda: tx.sql("select 1") is None)
                self.failure(Problem, tx.execute, [create(keys[0])])
            else:
                tx.execute([create(keys[1])])

        self.assertEqual(self.main.transaction(self.function(work)).attempts, 2)
        self.assertEqual(list(map(self.balance, [self.key, undone, *keys])), [11, None, None, 0])

    def test_a_write_beside_tx_is_refused_in_the_functions_threads(self):
        client, add = Client(cluster.servers()), [Statement(ADD, [self.key])]
        self.addCleanup(client.close)

        def write():
            with contextlib.suppress(LockstepError):
                client.group("main").execute(add)

        def in_thread(_):
            thread = threading.Thread(target=write)
            thread.start()
            thread.join()

        with ThreadPoolExecutor(1) as pool:
            for work in in_thread, lambda _: pool.submit(write).result():
                for run in self.main.transaction, self.main.certify:
                    error = self.failure(LockstepError, run, self.function(work))
                    self.assertEqual((error.code, self.balance()), ("outside_transaction", 0))
            pool.submit(write).result()  # a function has started its thread, but doesn't own it
        self.assertEqual(self.balance(), 1)

    def test_a_write_beside_tx_is_refused_even_if_the_error_is_caught(self):
        add, other = Statement(ADD, [self.key]), self.client(cluster.servers()).group("main")
        opening = {"procedure": "open", "params": {"id": new_id(), "balance": 1}}
        writes = {
            "execute": lambda: self.main.execute([add]),
            "transact": lambda: self.main.transact(opening),
            "transaction": lambda: self.main.transaction(self.function(self.increment)),
            "stream": lambda: list(self.main.transact_many([opening])),
            "file": lambda: self.main.files.put(self.key, "text"),
            "another client": lambda: other.execute([add]),
        }
        for name, write in writes.items():

            def work(tx, write=write):
                tx.execute([add])
                self.assertEqual(self.balance(), 0)  # it may read
                self.assertEqual(self.failure(LockstepError, write).code, "outside_transaction")

            def compute(attempt, write=write):
                attempt.update("accounts", self.key, {"balance": 1})
                self.failure(LockstepError, write)

            for run, function in (self.main.transaction, work), (self.main.certify, compute):
                error = self.failure(LockstepError, run, self.function(function))
                got = error.code, error.outcome, self.balance()
                self.assertEqual(got, ("outside_transaction", "not_applied", 0), name)
        self.assertIsNone(self.balance(opening["params"]["id"]))
        self.assertIsNone(self.main.files.stat(self.key))

    def test_a_late_commit_gives_the_value_of_its_attempt(self):
        kept = []

        def script(exchange):
            if exchange.path.endswith("/execute") and not kept:
                kept.append((exchange.path, exchange.body))
                self.set_balance(50)
                exchange.answer(b"{}", cut=True)
            else:
                exchange.answer(*pass_on(exchange.path, exchange.body))

        def work(tx):
            value = self.increment(tx)
            if kept:
                self.set_balance(0)
                # A node that lags behind that write sees a difference, and records nothing.
                eventually(lambda: pass_on(*kept[0])[1] == 200)
                raise KeyError("the second attempt fails")
            return value

        behind = self.client(Mock(self, script).address).group("main")
        finished = behind.transaction(self.function(work))
        self.assertEqual((finished.value, finished.attempts, self.balance()), (1, 2, 1))

    def test_a_contended_commit_runs_the_function_again(self):
        refused = []

        def script(exchange):
            if exchange.path.endswith("/execute") and not refused:
                refused.append(exchange.path)
                exchange.answer({"status": 409, "code": "contended", "outcome": "unknown"}, 409)
            else:
                exchange.answer(*pass_on(exchange.path, exchange.body))

        behind = self.client(Mock(self, script).address).group("main")
        finished = behind.transaction(self.function(self.increment))
        self.assertEqual((finished.value, finished.attempts, self.balance()), (1, 2, 1))


class AsyncTransaction(Async, Transaction):
    def test_statements_keep_their_order_and_nest(self):
        change = "update accounts set balance = balance * 10 + ? where id = ?"

        async def work(tx):
            await asyncio.gather(*(tx.sql(change, [digit, self.key]) for digit in (1, 2, 3)))
            with self.assertRaises(KeyError), tx.nested():
                await tx.sql(change, [4, self.key])
                raise KeyError
            await tx.sql(change, [5, self.key])

        async def main():
            async with AsyncClient(cluster.servers()) as client:
                await client.group("main").transaction(work)

        asyncio.run(main())
        self.assertEqual(self.balance(), 1235)

    def test_a_rollback_or_a_cancellation_never_commits_a_part(self):

        async def block(tx, fails):
            with tx.nested():
                await tx.sql(ADD, [self.key])
                if fails:
                    await tx.sql("select 1")  # the other block writes meanwhile
                    raise KeyError

        async def overlapping(tx):
            await asyncio.gather(block(tx, True), block(tx, False), return_exceptions=True)

        async def impatient(tx):
            await tx.sql(ADD, [self.key])
            second = asyncio.create_task(tx.sql(ADD, [self.key]))
            await asyncio.sleep(0)
            second.cancel()
            await asyncio.wait([second])

        async def main(work):
            async with AsyncClient(cluster.servers()) as client:
                await client.group("main").transaction(work)

        for work, reason in (overlapping, "from outside"), (impatient, "cancelled"):
            self.assertIn(reason, str(self.failure(RuntimeError, asyncio.run, main(work))))
        self.assertEqual(self.balance(), 0)

    def test_a_function_that_forgets_to_await_a_statement_commits_nothing(self):
        tasks = []

        async def twice(tx):
            await tx.sql(ADD, [self.key])
            await tx.sql(ADD, [self.key])

        async def not_begun(tx):
            tasks.append(asyncio.create_task(twice(tx)))

        async def running(tx):
            await not_begun(tx)
            await asyncio.sleep(0)

        async def in_a_task_of_a_task(tx):
            tasks.append(asyncio.create_task(asyncio.wait_for(twice(tx), PATIENCE)))

        async def never_run(tx):
            tx.sql(ADD, [self.key])

        async def in_a_block(tx):
            with tx.nested():
                await running(tx)
            await tx.sql("select 1")
            await asyncio.wait(tasks)

        async def main(mistake):
            async def work(tx):
                await tx.sql(ADD, [self.key])
                await mistake(tx)

            async with AsyncClient(cluster.servers()) as client:
                try:
                    await client.group("main").transaction(work)
                finally:
                    await asyncio.gather(*tasks, return_exceptions=True)
                    tasks.clear()

        for mistake in not_begun, running, in_a_task_of_a_task, never_run, in_a_block:
            with self.subTest(mistake.__name__):
                error = self.failure(RuntimeError, asyncio.run, main(mistake))
                self.assertIn("await every statement", str(error))
                self.assertEqual(self.balance(), 0)

    def test_the_other_statements_of_a_failed_block_do_not_prevent_the_commit(self):
        async def work(tx, cancels):
            await tx.sql(ADD, [self.key])
            with contextlib.suppress(LockstepError), tx.nested():
                failing = asyncio.ensure_future(tx.sql("select from"))
                later = asyncio.ensure_future(tx.sql(ADD, [self.key]))
                later.add_done_callback(lambda done: done.cancelled() or done.exception())
                try:
                    await failing
                finally:
                    if cancels:
                        later.cancel()

        async def main(cancels):
            async with AsyncClient(cluster.servers()) as client:
                await client.group("main").transaction(lambda tx: work(tx, cancels))

        asyncio.run(main(cancels=False))
        asyncio.run(main(cancels=True))
        self.assertEqual(self.balance(), 2)

    def test_a_function_may_take_the_errors_of_its_tasks_and_threads(self):
        async def work(tx):
            later = asyncio.create_task(tx.sql("select from"))
            both = tx.sql("select from"), tx.sql(ADD, [self.key])
            await asyncio.gather(*both, return_exceptions=True)
            with self.assertRaises(Problem):
                await later

        def threaded(tx):
            with ThreadPoolExecutor(1) as pool, self.assertRaises(Problem):
                pool.submit(tx.sql, "select from").result()
            tx.sql(ADD, [self.key])

        async def main():
            async with AsyncClient(cluster.servers()) as client:
                await client.group("main").transaction(work)

        asyncio.run(main())
        with Client(cluster.servers()) as client:
            client.group("main").transaction(threaded)
        self.assertEqual(self.balance(), 2)

    def test_a_failed_block_does_not_keep_the_write_of_a_thread(self):
        def work(tx):
            with contextlib.suppress(KeyError), tx.nested(), ThreadPoolExecutor(1) as pool:
                pool.submit(tx.sql, ADD, [self.key]).result()
                raise KeyError

        with Client(cluster.servers()) as client:
            error = self.failure(RuntimeError, client.group("main").transaction, work)
        self.assertIn("their own thread", str(error))
        self.assertEqual(self.balance(), 0)

    def test_a_write_that_is_under_way_outlasts_a_later_block_that_fails(self):
        async def optional(tx):
            with contextlib.suppress(LockstepError), tx.nested():
                await tx.execute([create(self.key)])

        async def work(tx):
            await asyncio.gather(tx.sql(ADD, [self.key]), optional(tx))

        async def main():
            async with AsyncClient(cluster.servers()) as client:
                await client.group("main").transaction(work)

        asyncio.run(main())
        self.assertEqual(self.balance(), 1)
