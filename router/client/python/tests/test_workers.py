"""Topics, workers and tasks, against a real cluster."""

import asyncio
import json
import signal
import subprocess
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

import cluster
from support import PATIENCE, Async, Blocking, Mock, eventually, on_loop, problem

import lockstep
from lockstep import NewMessage, new_id

ORDER = {"fields": {"id": "string", "total": "int"}}


class Background(Blocking, unittest.TestCase):
    def setUp(self):
        self.cluster = self.client(cluster.servers())
        self.main = self.cluster.group("main")
        self.stop, self.errors = threading.Event(), []

    def start(self, call, *args, **options):
        pool = ThreadPoolExecutor(1)
        self.addCleanup(pool.shutdown)
        self.addCleanup(self.stop.set)
        return pool.submit(call, *args, stop=self.stop, on_error=self.errors.append, **options)


class Topics(Background):
    def setUp(self):
        super().setUp()
        self.orders = self.main.topic("orders", shape=ORDER)
        self.billing = self.orders.consumer("billing")
        self.addCleanup(self.billing.delete)

    def prepare(self, count, **settings):
        self.billing.put(start="end", **settings)
        messages = [NewMessage({"id": new_id(), "total": n}) for n in range(count)]
        return self.orders.append_many(messages)

    def counts(self, *names):
        info = self.billing.info()
        return tuple(info[name] for name in names)

    def test_append_and_read(self):
        offset = self.prepare(2).first_offset
        big, id = {"id": "big", "total": 2**62}, new_id()
        self.assertEqual(self.orders.append(big, key="k", id=id).appended, 1)
        self.assertEqual(self.orders.append(big, key="k", id=id).duplicates, 1)
        messages = list(self.orders.read(offset=offset))
        self.assertEqual([m.value["total"] for m in messages], [0, 1, 2**62])
        self.assertEqual((messages[2].id, messages[2].key), (id, "k"))
        self.assertEqual(list(self.orders.read())[-3:], messages)
        self.assertEqual(list(self.orders.read(start="end")), [])
        following = self.orders.read(start=messages[1].revision, follow=True)
        self.assertEqual(next(following), messages[2])
        appended = self.orders.append(big)
        self.assertEqual(next(following).id, appended.id)
        following.close()

    def test_a_consumer_by_hand(self):
        revision = self.prepare(3, attempts=1, dead_letters="dead").revision
        self.assertIn("billing", [consumer["name"] for consumer in self.orders.consumers()])
        self.assertTrue(self.billing.pause()["paused"])
        self.assertEqual(self.billing.receive(wait=0.01), [])
        self.billing.resume()
        a, b, c = (delivery.receipt for delivery in self.billing.receive(limit=3))
        self.billing.extend(a, lease=60)
        self.billing.ack(a)
        self.assertEqual(self.failure(lockstep.LeaseLost, self.billing.ack, a).receipts, [a])
        self.billing.retry(b, reason="no")
        self.billing.release(c)
        self.assertEqual(self.counts("acknowledged", "dead", "waiting"), (1, 1, 1))
        self.assertEqual(self.billing.redrive()["count"], 1)
        self.billing.retry(self.billing.receive()[0].receipt, reason="still no")
        page = self.billing.dead()
        (dead,) = page["messages"]
        self.assertEqual((page["total"], page["more"]), (1, False))
        self.assertTrue(revision < dead["dead_revision"] <= page["revision"])
        self.assertEqual(self.billing.dead(offset=dead["offset"] + 1)["messages"], [])
        self.assertEqual(dead["dead"]["reason"], "still no")
        self.billing.discard(dead["offset"])
        self.assertEqual(self.billing.info()["dead"], 0)
        self.assertEqual(self.billing.seek(revision)["leased"], 0)

    def test_a_worker_retries_and_acknowledges(self):
        self.prepare(6)
        seen = []

        def handle(delivery):
            seen.append((delivery.value["total"], delivery.attempt))
            if len(seen) == 7:
                self.stop.set()
            if (delivery.value["total"], delivery.attempt) == (1, 1):
                raise KeyError("not yet")
            if delivery.value["total"] == 2:
                self.main.call("bill", {"receipt": delivery.receipt, "id": delivery.value["id"]})
                return lockstep.ACKNOWLEDGED

        options = {"concurrency": 2, "batch": 3, "backoff": lambda _: 0}
        self.start(self.billing.work, self.function(handle), **options).result(PATIENCE)
        self.assertCountEqual(seen, [(n, 1) for n in range(6)] + [(1, 2)])
        self.assertEqual([type(error) for error in self.errors], [KeyError])
        self.assertEqual(self.counts("acknowledged", "waiting", "leased"), (6, 0, 0))

    def test_an_ordered_consumer_keeps_its_order_after_a_failure(self):
        self.prepare(3, mode="ordered")
        seen = []

        def handle(delivery):
            seen.append(delivery.value["total"])
            if seen == [0, 1]:
                raise KeyError("not yet")
            if seen[-1] == 2:
                self.stop.set()

        options = {"batch": 3, "backoff": lambda _: 0}
        self.start(self.billing.work, self.function(handle), **options).result(PATIENCE)
        self.assertEqual(seen, [0, 1, 1, 2])

    def test_a_receive_acknowledges(self):
        self.prepare(2)
        (first,), lost = self.billing.ack_and_receive()
        (second,), lost = self.billing.ack_and_receive(first.receipt, "wrong")
        self.assertEqual((second.value["total"], lost), (1, ["wrong"]))
        self.assertEqual(self.billing.ack_and_receive(second.receipt, wait=300), ([], []))
        self.assertEqual(self.counts("acknowledged", "leased"), (2, 0))

    def test_fetching_ahead_keeps_the_order_of_a_key(self):
        self.billing.put(start="end")
        keys = ["k", "k", None, None, "k", None, "k"]
        self.orders.append_many(
            NewMessage({"id": "", "total": n}, key=key) for n, key in enumerate(keys)
        )
        seen = []

        def handle(delivery):
            seen.append(delivery.value["total"])
            if len(seen) == len(keys):
                self.stop.set()

        self.start(self.billing.work, self.function(handle), fetch_ahead=True).result(PATIENCE)
        self.assertEqual([n for n in seen if keys[n]], [0, 1, 4, 6])
        self.assertEqual((self.counts("acknowledged", "redelivered"), self.errors), ((7, 0), []))

    def test_a_stop_gives_back_what_was_fetched_ahead(self):
        self.prepare(3, attempts=1)

        def handle(_):
            eventually(lambda: self.counts("leased") == (2,))
            self.stop.set()

        self.start(self.billing.work, self.function(handle), fetch_ahead=True).result(PATIENCE)
        self.assertEqual(self.counts("acknowledged", "waiting", "leased", "dead"), (1, 2, 0, 0))

    def test_a_lease_is_renewed_until_it_is_lost(self):
        self.prepare(1, lease=1)
        rival, told = [], threading.Event()

        def handle(delivery):
            self.stop.set()
            rival.extend(self.billing.receive(wait=1.3))
            rival.append(delivery.cancelled.is_set())
            self.billing.seek("end")
            if delivery.cancelled.wait(PATIENCE):
                told.set()
                raise InterruptedError

        self.start(self.billing.work, self.function(handle)).result(PATIENCE)
        self.assertTrue(told.wait(PATIENCE))
        self.assertEqual(rival, [False])
        self.assertEqual([type(error) for error in self.errors], [lockstep.LeaseLost])

    def test_after_the_grace_messages_are_given_back(self):
        self.prepare(3, attempts=1, dead_letters="dead")

        def handle(delivery):
            self.stop.set()
            delivery.cancelled.wait(PATIENCE)
            raise InterruptedError

        self.start(self.billing.work, self.function(handle), batch=3, grace=0.01).result(PATIENCE)
        self.assertEqual(self.counts("dead", "waiting", "leased"), (1, 2, 0))

    def test_a_worker_ends_if_repeating_cannot_help(self):
        self.prepare(0)
        work = self.orders.consumer("nobody").work
        error = self.failure(lockstep.Problem, work, self.function(print))
        self.assertEqual(error.code, "unknown_consumer")


class AsyncTopics(Async, Topics):
    def test_a_cancelled_worker_finishes_its_message(self):
        self.prepare(2)

        async def scenario():
            async def handle(delivery):
                if delivery.value["total"] == 0:
                    worker.cancel()
                await self.billing.target.info()

            worker = asyncio.create_task(self.billing.target.work(handle, batch=2))
            await asyncio.wait([worker])
            return worker.cancelled()

        self.assertTrue(on_loop(scenario()))
        self.assertEqual(self.counts("acknowledged", "leased"), (2, 0))


class OlderNodes(Blocking, unittest.TestCase):
    def test_receipts_are_sent_on_their_own(self):
        seen = []

        def script(exchange):
            action, body = exchange.path.split("/")[-1], json.loads(exchange.body)
            seen.append((action, body.get("ack") or body.get("receipts")))
            if "ack" in body:
                errors = [{"pointer": "/ack", "detail": "unknown field"}]
                exchange.answer(problem("malformed", 400, retryable=False, errors=errors), 400)
            elif action == "ack":
                exchange.answer(problem("lease_lost", 409, "applied", False, receipts=["b"]), 409)
            else:
                exchange.answer({"messages": [], "lease": "1s"})

        consumer = self.client(Mock(self, script).address).group("g").topic("t").consumer("c")
        for _ in range(2):
            self.assertEqual(consumer.ack_and_receive("a", "b"), ([], ["b"]))
        separate = [("ack", ["a", "b"]), ("receive", None)]
        self.assertEqual(seen, [("receive", ["a", "b"]), *separate, *separate])


class Scripted(Blocking, unittest.TestCase):
    UNKNOWN_FIELD = problem("malformed", 400, retryable=False, errors=[{"pointer": "/ack"}])
    FORBIDDEN = problem("forbidden", 403, retryable=False)

    def consumer(self, *receives, ack=None):
        """Return a consumer of numbers. Its node repeats the last answer to a receive."""
        self.seen, answers = [], list(receives)

        def script(exchange):
            action, body = exchange.path.split("/")[-1], json.loads(exchange.body)
            self.seen.append(action + "".join(body.get("ack") or body.get("receipts") or ()))
            answer = (action == "ack" and ack) or {"count": 1}
            if action == "receive":
                answer = answers.pop(0) if answers[1:] else answers[0]
            exchange.answer(answer, answer.get("status", 200))

        group = self.client(Mock(self, script).address).group("g")
        return group.topic("t", shape="int").consumer("c")

    @staticmethod
    def message(receipt, value=1, lease="1h"):
        fields = {"id": receipt, "offset": 0, "revision": 1, "time": "2026-01-01T00:00:00Z"}
        message = {**fields, "receipt": receipt, "attempt": 1, "value": value}
        return {"messages": [message], "lease": lease, "acknowledged": 1}

    def work(self, consumer, last, awaited=lambda: True, **options):
        stop, errors = threading.Event(), []

        def handle(delivery):
            eventually(awaited)
            if delivery.id == last:
                stop.set()

        consumer.work(self.function(handle), stop=stop, on_error=errors.append, **options)
        return [error.code for error in errors]

    def test_a_wrong_shape_does_not_hide_the_acknowledgements(self):
        for refusals in [], [self.UNKNOWN_FIELD]:
            with self.subTest(older=bool(refusals)):
                consumer = self.consumer(*refusals, self.message("B", "text"))
                error = self.failure(lockstep.LockstepError, consumer.ack_and_receive, "A")
                self.assertEqual((error.code, error.outcome), ("wrong_shape", "applied"))

    def test_a_refused_receive_does_not_hide_them_either(self):
        consumer = self.consumer(self.UNKNOWN_FIELD, self.FORBIDDEN)
        self.assertEqual(consumer.ack_and_receive("A"), ([], []))

    def test_a_wrong_shape_stops_a_busy_worker(self):
        for ahead, last in (False, "receiveA"), (True, "ackA"):
            consumer = self.consumer(self.message("A"), self.message("B", ""), self.message("C"))
            error = self.failure(
                lockstep.LockstepError, self.work, consumer, "C", fetch_ahead=ahead
            )
            self.assertEqual((error.code, self.seen[-1]), ("wrong_shape", last))

    def test_a_garbled_answer_stops_a_worker_after_its_acknowledgements(self):
        garbled = {"acknowledged": 1, "messages": 1, "lease": "1h"}
        for ahead, last in (False, "receiveB"), (True, "ackB"):
            consumer = self.consumer(self.message("A"), self.message("B"), garbled)
            self.failure(TypeError, self.work, consumer, "C", fetch_ahead=ahead)
            self.assertEqual(self.seen[-1], last)

    def test_a_worker_continues_after_a_failed_acknowledgement(self):
        consumer = self.consumer(self.message("A"), self.FORBIDDEN, self.message("B"))
        self.assertEqual(self.work(consumer, "B"), ["forbidden"])
        self.assertEqual(self.seen, ["receive", "receiveA", "receive", "ackB"])

    def test_what_was_fetched_ahead_is_renewed_and_given_back_last(self):
        consumer = self.consumer(self.message("A"), self.message("B", lease="1500ms"))
        self.work(consumer, "A", lambda: "extendB" in self.seen, fetch_ahead=True)
        requests = [request for request in self.seen if request != "extendB"]
        self.assertEqual(requests, ["receive", "receive", "ackA", "retryB"])

    def test_receipts_that_an_earlier_attempt_may_have_used_are_in_doubt(self):
        answers = {"status": 502}, self.UNKNOWN_FIELD, self.message("B")
        self.assertEqual(self.consumer(*answers).ack_and_receive("A")[1], [])
        lost = problem("lease_lost", 409, retryable=False, receipts=["A"])
        used = self.consumer(*answers, ack=lost)
        error = self.failure(lockstep.LeaseLost, used.ack_and_receive, "A")
        self.assertEqual((error.outcome, error.receipts), ("unknown", ["A"]))

    def test_every_failure_of_the_separate_ack_is_then_in_doubt(self):
        for last in self.FORBIDDEN, problem("unknown_consumer", 409, retryable=False, revision=7):
            consumer = self.consumer({"status": 502}, self.UNKNOWN_FIELD, ack=last)
            error = self.failure(lockstep.Problem, consumer.ack_and_receive, "A")
            self.assertEqual((error.code, error.outcome), (last["code"], "unknown"))
            self.assertNotIsInstance(error, lockstep.Aborted)

    def test_an_answer_must_confirm_the_receipts(self):
        consumer = self.consumer({"messages": [], "lease": "1s"})
        error = self.failure(lockstep.LockstepError, consumer.ack_and_receive, "A", timeout=0.3)
        self.assertEqual(error.outcome, "unknown")


class AsyncScripted(Async, Scripted):
    pass


class Interrupt(unittest.TestCase):
    PROGRAM = """
import signal, sys, lockstep
signal.signal(signal.SIGINT, signal.default_int_handler)
topic = lockstep.Client(sys.argv[1]).group("other").topic("dead")
topic.append(1)
consumer = topic.consumer("interrupted")
consumer.put()
try:
    consumer.work(lambda _: input("handling\\n"))
except KeyboardInterrupt:
    print("acknowledged", consumer.info()["acknowledged"])
"""

    def test_ctrl_c_lets_a_worker_finish_its_message(self):
        command = [sys.executable, "-c", self.PROGRAM, cluster.servers()[0]]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        with subprocess.Popen(command, **pipes) as program:
            self.assertEqual(program.stdout.readline(), "handling\n")
            program.send_signal(signal.SIGINT)
            self.assertEqual(program.communicate("\n", PATIENCE)[0], "acknowledged 1\n")


class Tasks(Background):
    def setUp(self):
        super().setUp()
        self.task = self.cluster.task(type(self).__name__.lower())
        self.task.put({"group": "other", "payload": {"n": 1}})
        self.node = eventually(lambda: self.task.wait(0).get("holder"))

    def test_a_holder_is_cancelled_and_fenced(self):
        other, assignments = self.cluster.group("other"), []

        def work(held):
            assignments.append(held)
            held.cancelled.wait(PATIENCE)

        holding = self.start(self.task.hold, self.node, self.function(work), lease=PATIENCE)
        first = eventually(lambda: assignments)[0]
        self.assertEqual(first.payload, {"n": 1})
        self.assertTrue(other.transact({"steps": [first.expect()]}).committed)
        self.task.release(first.epoch)
        self.assertTrue(first.cancelled.wait(PATIENCE))
        error = self.failure(lockstep.Aborted, other.transact, {"steps": [first.expect()]})
        self.assertEqual(error.code, "fenced")
        second = eventually(lambda: assignments[1:])[0]
        self.stop.set()
        holding.result(PATIENCE)
        self.assertTrue(second.epoch > first.epoch and second.cancelled.is_set())
        self.task.delete(if_version=self.task.info()["version"])
        self.assertNotIn(self.task.name, [task["task"] for task in self.cluster.tasks()])

    def test_work_that_fails_releases_the_task(self):
        self.addCleanup(self.task.delete)

        def work(held):
            raise KeyError(held.epoch)

        holding = self.start(self.task.hold, self.node, self.function(work), lease=PATIENCE)
        epoch = self.failure(KeyError, holding.result, PATIENCE).args[0]
        self.assertGreater(self.task.wait(epoch)["epoch"], epoch)


class AsyncTasks(Async, Tasks):
    pass
