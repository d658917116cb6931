"""Transactions and reads, against a real cluster."""

import asyncio
import copy
import pickle
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal

import cluster
from support import PATIENCE, Async, Blocking, eventually, on_loop

import lockstep
from lockstep import Aborted, Problem, Read, new_id

ACCOUNT = {"fields": {"id": "string", "balance": "int"}}
VALUES = {"n": "int", "raw": "bytes", "at": "timestamp", "big": "uint", "ratio": "double"}
VALUES |= {"took": "duration", "extra": "json"}


def record(key):
    return {"procedure": "record", "params": {"key": key}}


class Live(Blocking, unittest.TestCase):
    def setUp(self):
        self.cluster = self.client(cluster.servers())
        self.main = self.cluster.group("main")
        self.key = new_id()
        self.opened = self.main.call("open", {"id": self.key, "balance": 100})

    def add(self, amount, **options):
        return self.main.call("add", {"id": self.key, "amount": amount}, **options)

    def balance(self, **options):
        return self.main.row("accounts", self.key, shape=ACCOUNT, **options)["balance"]

    def test_an_id_is_executed_once(self):
        first = self.add(2**60, id=new_id(), shape="int")
        self.assertEqual((first.committed, first.result), (True, 2**60 + 100))
        self.assertEqual(self.add(2**60, id=first.id, shape="int"), first)
        self.assertEqual(self.main.outcome(first.id).revision, first.revision)
        self.assertEqual(self.balance(), 2**60 + 100)
        self.assertEqual(self.balance(read=Read(at_revision=self.opened.revision)), 100)
        session = Read(consistency="session", min_revision=first.revision)
        self.assertEqual(self.balance(read=session), 2**60 + 100)

    def test_params_of_steps_keep_their_types(self):
        params = {"a": Decimal(100), "lines": [{"b": Decimal("9.50")}], "day": date(2026, 3, 1)}
        result = "[params.a + params.lines[0].b, 'due ' + params.day, params.day.month()]"
        document = {"steps": [], "params": params, "return": result}
        (line,) = self.main.transact_many([document])
        (part,) = self.main.across([{"group": "main", **document}]).parts
        for got in self.main.transact(document), self.main.query(document), line.outcome, part:
            self.assertEqual(got.result, ["109.50", "due 2026-03-01", 3])

    def test_certify_writes_back_what_it_has_read(self):
        key = self.key, 2**60, b"\xff", datetime(2026, 1, 1, tzinfo=timezone.utc)
        row = dict(zip(("name", "n", "raw", "at"), key, strict=True))
        row |= {"big": 1, "took": timedelta(seconds=1), "extra": {}}

        def copy(tx):
            read = tx.row("values", key)
            tx.upsert("values", {name: read[name] for name in read if name != "_revision"})

        for ratio in 2, 1e17, 1e20, 0.5:
            group, wanted = self.cluster.group("main"), row | {"ratio": ratio}
            group.certify(self.function(lambda tx, row=wanted: tx.upsert("values", row)))
            revision = group.certify(self.function(copy)).outcome.revision
            found = group.row("values", key, shape={"fields": VALUES})
            self.assertEqual(found, wanted | {"_revision": revision})

    def test_mistakes_that_only_a_node_shows(self):
        error = self.failure(Problem, self.main.row, "values", "a")
        self.assertRegex(str(error), "4 columns and 1 were given: give a tuple[^=]*$")
        secure = self.client(
            "https://" + self.cluster.servers[0].removeprefix("http://"), dial_patience=0.01
        )
        error = self.failure(lockstep.Unavailable, secure.group("main").row, "accounts", "a")
        self.assertIn("write its address with http://", str(error))

    def test_aborts_and_rejections(self):
        abort = pickle.loads(pickle.dumps(self.failure(Aborted, self.add, -101)))
        facts = abort.code, abort.outcome, abort.retryable, abort.step
        self.assertEqual(facts, ("insufficient_funds", "not_applied", False, "steps[1]"))
        again = self.failure(Aborted, self.main.transact, abort.document)
        self.assertEqual(again.revision, abort.revision)
        rejection = self.failure(Problem, self.add, "much")
        self.assertNotIsInstance(rejection, Aborted)
        self.assertIn("amount", str(rejection))
        self.assertEqual(self.failure(Problem, self.main.outcome, "never").outcome, "unknown")
        self.assertEqual(self.failure(Problem, self.main.row, "nothing", 1).code, "unknown_table")

    def test_a_wrong_shape_does_not_hide_a_commit(self):
        error = self.failure(lockstep.LockstepError, self.add, 1, shape="bytes")
        self.assertEqual((error.code, error.outcome), ("wrong_shape", "applied"))

    def test_every_type_as_value_key_and_sql_parameter(self):
        at = datetime(2026, 3, 1, 12, 0, 0, 250, timezone(timedelta(hours=2)))
        name, took = f"{self.key} /?&=+%ü", -timedelta(days=2, microseconds=5)
        row = {"name": name, "n": -(2**63), "raw": b"\xfb\xff", "at": at, "big": 2**64 - 1}
        row |= {"ratio": 2.0, "took": took, "extra": {"n": 2**60, "text": "7"}}
        self.main.certify(self.function(lambda attempt: attempt.insert("values", row)))
        read = self.main.row("values", (name, -(2**63), b"\xfb\xff", at), shape={"fields": VALUES})
        self.assertEqual(read, {**row, "_revision": read["_revision"]})
        self.assertIs(type(read["ratio"]), float)
        listed = self.main.rows("values", prefix=name, shape={"fields": VALUES})
        self.assertEqual(list(listed), [read])
        sql = 'select * from "values" where name = ? and at = ? and took = ? and raw = bytes(?)'
        self.assertEqual(self.main.sql(sql, [name, at, took, b"\xfb\xff"]).dicts(), [row])
        self.assertIsNone(self.main.row("values", (name, 0, b"", at)))

    def test_times_keep_their_nanoseconds(self):
        texts = ["1969-12-31T23:59:59.123456789Z", "-0.000000001s"]
        insert = """insert into "values" (name, n, raw, at, big, ratio, took, extra)
            values (?, 0, x'', ?, 0, 0, ?, 1) returning at, took"""
        (done,) = self.main.execute([lockstep.Statement(insert, [self.key, *texts])]).result
        at, took = done.rows[0]
        cut = datetime(1969, 12, 31, 23, 59, 59, 123456, timezone.utc)
        self.assertTrue(cut < at < cut + timedelta(microseconds=1))
        self.assertEqual(len({at, cut, copy.deepcopy(at)}), 2)
        find = 'select count(*) from "values" where name = ? and at = ? and took = ?'
        for same in at, at.astimezone(timezone(timedelta(hours=2))), pickle.loads(pickle.dumps(at)):
            self.assertEqual(self.main.sql(find, [self.key, same, took]).rows, [(1,)])
            row = self.main.row("values", (self.key, 0, b"", same))
            self.assertEqual([row["at"], row["took"]], texts)

    def test_pages(self):
        amount = self.opened.revision + 10**6
        keys = [f"{self.key}-{n}" for n in range(5)]
        for key in keys:
            self.main.call("open", {"id": key, "balance": amount})
        rows = self.main.rows("accounts", index="by_balance", prefix=amount, page_size=2)
        self.assertEqual([row["id"] for row in rows], keys)
        scan = {"table": "accounts", "index": "by_balance", "prefix": [amount], "as": "all"}
        query = {"steps": [{"scan": scan}], "return": "all.map(a, a.id)"}
        pages = [page.result for page in self.main.query_pages(query, page_size=2)]
        self.assertEqual(pages, [keys[:2], keys[2:4], keys[4:]])
        scan["limit"] = 2
        result = self.main.query(query, explain=True)
        self.assertEqual(
            (result.truncated, result.explain["steps"][0]["kind"]), (["steps[0]"], "scan")
        )

    def test_streamed_sql(self):
        sql = "with recursive c(n) as (select 1 union all select n + 1 from c where n < :last) "
        with self.main.sql_stream(sql + "select n from c", {"last": 300}) as rows:
            self.assertEqual([column.name for column in rows.columns], ["n"])
            self.assertEqual(list(rows), [(n,) for n in range(1, 301)])

    def test_certify_repeats_after_a_conflict(self):
        seen = []

        def double(attempt, conflicts=1):
            seen.append(attempt.row("accounts", self.key)["balance"])
            self.assertIsNone(attempt.row("accounts", "nobody"))
            if len(seen) <= conflicts:
                with lockstep.outside_transaction():
                    self.add(1)
            attempt.update("accounts", self.key, {"balance": 2 * seen[-1]})
            return seen[-1]

        done = self.main.certify(
            self.function(double),
            read=Read(consistency="session", min_revision=self.opened.revision),
        )
        self.assertEqual((done.value, done.attempts, self.balance()), (101, 2, 202))
        always = self.function(lambda attempt: double(attempt, 99))
        error = self.failure(lockstep.Contended, self.main.certify, always, attempts=2)
        self.assertEqual((error.outcome, self.balance()), ("not_applied", 204))

    def test_across_groups(self):
        def parts(amount):
            params = {"id": self.key, "amount": -amount}
            pay = {"group": "main", "procedure": "add", "params": params}
            return [{"group": "other", **record(new_id())}, pay]

        self.assertEqual(self.main.across(parts(1)).parts[1].result, 99)
        abort = self.failure(Aborted, self.main.across, parts(500))
        self.assertEqual((abort.part, abort.group), (1, "main"))
        held = self.main.across(parts(2), hold=timedelta(minutes=1))
        self.assertEqual(held.status, "prepared")
        self.assertTrue(self.main.commit(held.id).committed)
        self.assertEqual(self.failure(Problem, self.main.abort, held.id).code, "already_committed")
        self.assertEqual(self.main.abort(self.main.across(parts(4), hold=60).id).status, "aborted")
        self.assertEqual(self.balance(), 97)

    def test_a_stream_answers_in_order(self):
        add = {"procedure": "add", "params": {"id": self.key, "amount": -1}}
        lines = list(self.main.transact_many([add] * 102 + [{"procedure": "no"}], window=40))
        self.assertEqual([line.outcome.result for line in lines[:100]], list(range(99, -1, -1)))
        self.assertEqual([type(line.error) for line in lines[100:]], [Aborted, Aborted, Problem])
        self.assertEqual(lines[100].error.code, "insufficient_funds")

    def test_an_ordered_stream_ends_at_a_refusal(self):
        with self.main.stream(ordered=True) as stream:
            id = stream.send(record(self.key))
            self.assertEqual(stream.receive().outcome.id, id)
            stream.send({"procedure": "no"})
            self.assertIsInstance(stream.receive().error, Problem)
            error = self.failure(lockstep.LockstepError, stream.receive)
            self.assertEqual((error.code, error.outcome), ("stream_ended", "not_applied"))

    def test_leaving_a_stream_waits_for_its_lines_and_reports_errors(self):
        with self.assertRaises(Aborted), self.main.stream() as stream:
            for key in (self.key, self.key, self.key + "2"):
                stream.send(record(key))
        self.assertIsNotNone(self.main.row("records", self.key + "2"))

    def test_changes(self):
        revisions = [self.add(2**60).revision, self.add(1).revision]
        options = {"after": self.opened.revision, "shapes": {"accounts": ACCOUNT}}
        shown = []
        events = list(
            self.main.changes(**options, follow=False, on_shown=lambda *s: shown.append(s))
        )
        self.assertEqual([event.revision for event in events], revisions)
        self.assertEqual(events[0].changes[0].new["balance"], 2**60 + 100)
        self.assertIn("accounts", shown[0][0])
        feed = self.main.changes(**options, tables=["accounts"], where="op == 'update'")
        self.assertEqual([next(feed), next(feed)], events)
        later = self.add(1)
        self.assertEqual(next(feed).id, later.id)
        feed.close()
        error = self.failure(Problem, next, self.main.changes(after=10**9))
        self.assertEqual(error.code, "unknown_revision")

    def test_changes_from_now(self):
        feed = self.main.changes(tables=["accounts"])
        with ThreadPoolExecutor(1) as pool:
            first = pool.submit(next, feed)
            eventually(lambda: self.add(1) and first.done())
        feed.close()
        self.assertEqual(first.result().changes[0].op, "update")

    def test_compression(self):
        client = self.client(cluster.servers(), compression="gzip")
        group, text = client.group("main"), "lockstep " * 20_000
        echo = {"steps": [], "params": {"text": text}, "return": "params.text"}
        self.assertEqual(group.transact(echo).result, text)
        answer = client.request("POST", "/v1/groups/main/query", echo)
        self.assertEqual(answer.headers["content-encoding"], "gzip")
        feed = group.changes(after=self.opened.revision, tables=["records"])
        with group.stream() as stream:
            for n in range(2):
                stream.send(record(f"{self.key}-{n}"))
                self.assertEqual(stream.receive().outcome.id, next(feed).id)
        feed.close()
        with group.sql_stream("select ?", [text]) as rows:
            self.assertEqual(list(rows), [(text,)])

    def test_a_body_that_is_too_large_is_a_definite_refusal(self):
        error = self.failure(Problem, self.main.transact, record("x" * (6 << 20)))
        self.assertEqual((error.status, error.outcome), (413, "not_applied"))

    def test_concurrent_calls(self):
        with ThreadPoolExecutor(8) as pool:
            results = pool.map(lambda _: self.add(1).result, range(40))
        self.assertEqual(sorted(results), list(range(101, 141)))


class AsyncLive(Async, Live):
    pass


class Secure(Blocking, unittest.TestCase):
    def setUp(self):
        self.address, self.files, self.token = cluster.secure()

    def main(self, token, **options):
        return self.client(self.address, token, **self.files | options).group("main")

    def test_certificates_and_a_token(self):
        main = self.main(lambda: self.token)
        self.assertTrue(main.transact(record(new_id())).committed)
        lines = main.transact_many(record(new_id()) for _ in range(200))
        self.assertEqual([line.error for line in lines], [None] * 200)

    def test_a_wrong_token(self):
        error = self.failure(Problem, self.main("wrong").transact, record("a"))
        self.assertEqual((error.code, error.outcome), ("unauthenticated", "not_applied"))
        line = next(lines := self.main("wrong").transact_many([record("a")]))
        lines.close()
        self.assertEqual((line.error.code, line.error.outcome), ("unauthenticated", "not_applied"))

    def test_missing_certificates_name_the_fix(self):
        for options, fix in ({"ca": None}, "ca="), ({"cert": None, "key": None}, "cert="):
            main = self.main(self.token, dial_patience=0.01, timeout=5, **options)
            error = self.failure(lockstep.Unavailable, main.transact, record("a"))
            self.assertEqual(error.outcome, "not_applied")
            self.assertIn(fix, str(error))

    def test_a_session_has_only_its_role(self):
        client = self.client(self.address, self.token, **self.files)
        session = client.session(role="reader", expires=timedelta(minutes=5))
        self.assertLessEqual(session.expires, datetime.now(timezone.utc) + timedelta(minutes=5))
        self.assertNotIn(session.token, repr(session))
        main = self.main(session.token)
        self.assertIsNone(main.row("accounts", "nobody"))
        self.assertEqual(self.failure(Problem, main.transact, record("a")).code, "forbidden")


class AsyncSecure(Async, Secure):
    pass


class Programs(unittest.TestCase):
    def test_an_async_client_outlives_its_event_loop(self):
        client = lockstep.AsyncClient(cluster.servers())
        for _ in range(2):
            self.assertIsNone(asyncio.run(client.group("main").row("accounts", "nobody")))
        on_loop(client.close())

    def test_the_program_for_kill_tests(self):
        prefix = new_id()
        command = [sys.executable, cluster.HERE / "killed.py", ",".join(cluster.servers())]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        with subprocess.Popen([*command, "main", prefix], **pipes) as program:
            lines = [program.stdout.readline() for _ in range(1000)]  # enough for batches
            program.stdin.close()
            lines += program.stdout
            self.assertEqual(program.wait(PATIENCE), 0)
        with lockstep.Client(cluster.servers()) as client:
            sql = "select key from records where instr(key, ?) = 1"
            stored = client.group("main").sql(sql, [prefix]).rows
        self.assertCountEqual(lines, [f"committed {key}\n" for (key,) in stored])
