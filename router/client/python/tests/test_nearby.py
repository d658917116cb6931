"""Runs the cases with nearby servers that all clients share."""

import json
import unittest
from functools import partial
from pathlib import Path
from unittest import mock

import test_retries
from support import PATIENCE, Async, Blocking, Mock

import lockstep

DATA = json.loads((Path(__file__).resolve().parents[2] / "testdata/nearby.json").read_text())
RESPONSES = test_retries.DATA["responses"] | DATA["responses"]


def download(group):
    with group.files.get("a.txt") as file:
        file.read()


CALLS = {
    "write": lambda group: group.call("transfer"),
    "query": lambda group: group.query({"procedure": "transfer"}),
    "local": lambda group: group.query(
        {"procedure": "transfer"}, read=lockstep.Read(consistency="local")
    ),
    "row": lambda group: group.row("accounts", "a"),
    "sql": lambda group: group.sql("select 1"),
    "changes": lambda group: list(group.changes(follow=False)),
    "file": download,
}


class Nearby(unittest.TestCase):
    def test_shared_cases(self):
        for case in DATA["cases"]:
            for kind in (Blocking, Async):
                clock = mock.patch("lockstep._avoidance.time", monotonic=lambda: self.now)
                with self.subTest(case["name"], client=kind.__name__), clock:
                    self.run_case(kind, **case)

    def run_case(self, kind, name, nearby, steps):
        self.now = 0
        servers = [Mock(self, partial(self.serve, n)).address for n in range(4)]
        near = [servers[n] for n in nearby]
        with kind.new_client(servers, nearby=near, attempt_timeout=PATIENCE) as client:
            for step in steps:
                self.run_step(client, **step)

    def run_step(self, client, call, attempts, group="bank", after_ms=0, code=None):
        self.now += after_ms / 1000
        self.attempts, self.seen, got = attempts, [], None
        try:
            CALLS[call](client.group(group))
        except lockstep.LockstepError as error:
            got = error.code
        self.assertEqual((got, self.seen), (code, [attempt["server"] for attempt in attempts]))

    def serve(self, server, exchange):
        self.seen.append(server)
        response = RESPONSES[self.attempts[len(self.seen) - 1]["response"]]
        test_retries.Script.respond(exchange, **response)

    def test_a_nearby_server_must_be_one_of_the_servers(self):
        with self.assertRaisesRegex(ValueError, "is not one of the servers"):
            lockstep.Client("127.0.0.1:1", nearby="127.0.0.1:2")
        with self.assertRaisesRegex(TypeError, "give addresses"):
            lockstep.Client("127.0.0.1:1", nearby=True)
