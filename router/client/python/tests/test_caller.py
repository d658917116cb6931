"""Cases beside those of callers.py, which makes every kind of call."""

import json
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextvars import ContextVar
from pathlib import Path

from support import Async, Blocking, Mock, problem

import lockstep
from lockstep._caller import Caller, Credentials, may_succeed

SHARED = json.loads((Path(__file__).parents[2] / "testdata" / "succession.json").read_text())
HEADERS = SHARED["headers"]


class Callers(unittest.TestCase):
    def test_which_token_may_succeed_which(self):
        for case in SHARED["cases"]:
            pair = HEADERS[case["held"]], HEADERS[case["offered"]]
            self.assertEqual(may_succeed(*pair, False), case["allowed"] == "at once", case)
            self.assertEqual(may_succeed(*pair, True), case["allowed"] != "never", case)

    def test_another_thread_carries_a_thread_local_token(self):
        local = threading.local()
        local.token = "ann"
        caller = Caller(Credentials(lambda: local.token, None, ""))
        caller.headers()
        with ThreadPoolExecutor() as threads:
            self.assertEqual(
                threads.submit(caller.headers).result(), {"Authorization": "Bearer ann"}
            )

    def test_a_loop_may_store_its_own_new_session(self):
        header = ContextVar("header", default=HEADERS["ann"])
        caller = Caller(Credentials(None, lambda: {"Authorization": header.get()}, ""))
        expired = caller.headers()
        header.set(HEADERS["bob"])
        self.assertFalse(caller.renew(expired))
        header.set(HEADERS["ann renewed"])
        self.assertTrue(caller.renew(expired))
        self.assertEqual(caller.headers(), {"Authorization": HEADERS["ann renewed"]})


class Holds(Blocking, unittest.TestCase):
    def refused_hold(self, first, later):
        """Hold a task at a node that refuses every token. Return the last one that it got."""
        sent, stop = [], threading.Event()

        def refuse(exchange):
            sent.append(exchange.headers.get("Authorization", ""))
            if len(sent) == 4:
                stop.set()
            exchange.answer(problem("unauthenticated", 401, retryable=False), 401)

        def token():
            return HEADERS[later if sent else first].removeprefix("Bearer ")

        task = self.client(Mock(self, refuse).address, token=token).task("sweep")
        task.hold("n1", self.function(print), stop=stop, lease=0.6, on_error=lambda _: None)
        return sent[-1]

    def test_a_hold_ends_if_there_is_only_another_callers_session(self):
        error = self.failure(lockstep.Problem, self.refused_hold, "ann", "ann with other claims")
        self.assertEqual(error.code, "unauthenticated")
        self.assertIn("user, role or claims", str(error))

    def test_a_hold_takes_a_token_that_comes_late(self):
        self.assertEqual(self.refused_hold("none", "plain"), HEADERS["plain"])

    def test_a_hold_waits_for_a_renewal(self):
        for later in "ann", "none":
            self.assertEqual(self.refused_hold("ann", later), HEADERS["ann"])


class AsyncHolds(Async, Holds):
    pass
