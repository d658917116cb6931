"""Cases beside those of callers.py, which makes every kind of call."""

import json
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextvars import ContextVar
from pathlib import Path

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
