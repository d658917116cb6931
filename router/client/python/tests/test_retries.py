"""Runs the retry cases that all clients share."""

import json
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from support import Async, Blocking, Mock, refusing

import lockstep

DATA = json.loads((Path(__file__).resolve().parents[2] / "testdata/retries.json").read_text())


class Script:
    """Answers a case's attempts. Fields are parameters, so an unknown one is an error."""

    def __init__(self, attempts):
        self.expected = [self.attempt(**attempt) for attempt in attempts]
        self.seen, self.primary = [], None
        self.lock = threading.Lock()

    @staticmethod
    def attempt(server, response, min_pause_ms=0):
        return server, DATA["responses"][response], min_pause_ms / 1000

    def serve(self, server, exchange):
        with self.lock:
            if self.primary:
                response = dict(DATA["responses"]["committed"])
                response["headers"] = {**response["headers"], "Lockstep-Primary": self.primary}
                self.primary = None
            else:
                request = exchange.command, exchange.path, exchange.body
                self.seen.append((server, time.monotonic(), request))
                response = self.expected[len(self.seen) - 1][1]
        self.respond(exchange, **response)

    @staticmethod
    def respond(exchange, status=0, headers=None, json=None, text="", fault=None, delay_ms=0):
        time.sleep(delay_ms / 1000)
        if fault == "close":
            exchange.close_connection = True
        elif fault == "hang":
            exchange.hang()
        else:
            cut = {None: False, "cut": True}[fault]
            exchange.answer(json or text.encode(), status, headers, cut=cut)


class Retries(unittest.TestCase):
    def test_shared_cases(self):
        self.assertEqual(set(DATA), {"responses", "cases"})
        with ThreadPoolExecutor(12) as pool:
            runs = [
                (kind, case, pool.submit(self.run_case, kind, **case))
                for case in sorted(DATA["cases"], key=lambda case: case["deadline_ms"])
                for kind in (Blocking, Async)
            ]
        for kind, case, run in runs:
            with self.subTest(case["name"], client=kind.__name__):
                run.result()

    def run_case(self, kind, name, call, servers, deadline_ms, attempts, result, **settings):
        script, primary = Script(attempts), settings.pop("primary", None)
        shortcut = settings.pop("shortcut_patience_ms", 200) / 1000
        make = {
            "up": lambda n: Mock(self, partial(script.serve, n)).address,
            "refusing": lambda _: refusing(self),
        }
        addresses = [make[state](n) for n, state in enumerate(servers)]
        options = {name.removesuffix("_ms"): value / 1000 for name, value in settings.items()}
        with kind.new_client(addresses, **options) as client:
            client._core.shortcut_patience = shortcut
            group = client.group("bank")
            if primary is not None:
                script.primary = addresses[primary]
                group.call("transfer")
            send = {"write": group.transact, "read": group.query}[call]
            try:
                answer = send({"procedure": "transfer"}, timeout=deadline_ms / 1000)
            except lockstep.LockstepError as e:
                got = {"ok": False, "code": e.code, "outcome": e.outcome, "retryable": e.retryable}
            else:
                got = {"ok": answer.revision == 7}
        self.assertEqual(got, result)
        self.assertEqual([seen[0] for seen in script.seen], [a[0] for a in script.expected])
        for n, (_, arrived, request) in enumerate(script.seen):
            self.assertEqual(request, script.seen[0][2])
            self.assertEqual(bool(json.loads(request[2]).get("id")), call == "write")
            if n:
                self.assertGreaterEqual(arrived - script.seen[n - 1][1], script.expected[n][2])
