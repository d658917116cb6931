"""A task's command connects from its environment, and stops when it is fenced."""

import os
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import cluster
from support import COMMITTED, PATIENCE, Async, Blocking, Bridge, Mock, eventually, problem

import lockstep


class Environment(Blocking, unittest.TestCase):
    def from_environment(self, **options):
        return lockstep.Client.from_environment(**options)

    def connect(self, **values):
        names = "server", "group", "token", "token_file", "cacert", "cert", "key"
        variables = {f"LOCKSTEP_{name.upper()}": str(values.get(name, "")) for name in names}
        patch = mock.patch.dict(os.environ, variables)
        patch.start()
        self.addCleanup(patch.stop)
        client = self.from_environment(timeout=PATIENCE)
        self.addCleanup(client.close)
        return client

    def test_a_task_connects(self):
        def echo(exchange):
            result = f"{exchange.headers['Authorization']} {exchange.path}"
            exchange.answer({**COMMITTED, "result": result})

        server = Mock(self, echo).address
        with tempfile.TemporaryDirectory() as folder:
            (file := Path(folder, "token")).write_text("stored\n")
            for token, sent in ("given", "given"), ("", "stored"):
                client = self.connect(server=server, group="bank", token=token, token_file=file)
                outcome = client.group().transact({"steps": []})
                self.assertEqual(outcome.result, f"Bearer {sent} /v1/groups/bank/transactions")

    def test_a_task_connects_with_tls(self):
        address, files, token = cluster.secure()
        certificates = {"cacert": files["ca"], "cert": files["cert"], "key": files["key"]}
        client = self.connect(
            server=f"https://{address}", group="main", token=token, **certificates
        )
        self.assertEqual(client.group().transact({"steps": [], "return": "7"}).result, 7)

    def test_a_wrong_environment_names_its_variable(self):
        for name, value in ("server", ""), ("token_file", "-"), ("cert", __file__):
            error = self.failure(ValueError, self.connect, **{"server": "127.0.0.1:1", name: value})
            self.assertIn(f"LOCKSTEP_{name.upper()}", str(error))
        error = self.failure(ValueError, self.connect(server="127.0.0.1:1").group)
        self.assertIn("LOCKSTEP_GROUP", str(error))

    def fenced_client(self):
        """Its node delivers two messages, and then refuses all changes."""
        message = {"offset": 1, "revision": 1, "time": "2026-01-01T00:00:00Z", "attempt": 1}
        waiting = [{**message, "id": name, "receipt": name, "value": 1} for name in "AB"]
        self.asked = []

        def script(exchange):
            self.asked.append(exchange.path)
            if waiting and exchange.path.endswith("/receive"):
                messages, waiting[:] = waiting[:], []
                exchange.answer({"lease": "3s", "messages": messages})
            else:
                exchange.answer(problem("fenced", 409, retryable=False), 409)

        return self.client(Mock(self, script).address)

    def test_a_fenced_worker_stops_at_once(self):
        for refused in "extend", "retry":
            handled, errors = [], []

            def handle(delivery, handled=handled, refused=refused):
                handled.append(delivery.id)
                if refused == "retry":
                    raise ValueError("failed")
                eventually(delivery.cancelled.is_set)

            work = self.fenced_client().group("g").topic("t").consumer("c").work
            options = {"batch": 2, "on_error": errors.append}
            error = self.failure(lockstep.Problem, work, self.function(handle), **options)
            self.assertTrue(error.fenced)
            self.assertEqual((handled, len(errors)), (["A"], int(refused == "retry")))
            self.assertNotIn("/v1/groups/g/topics/t/consumers/c", self.asked)  # for its mode

    def test_hold_ends_if_its_caller_is_fenced(self):
        hold, work = self.fenced_client().task("t").hold, self.function(self.fail)
        error = self.failure(lockstep.Problem, hold, "n1", work, on_error=self.fail)
        self.assertTrue(error.fenced)


class AsyncEnvironment(Async, Environment):
    def from_environment(self, **options):
        return Bridge(lockstep.AsyncClient.from_environment(**options))
