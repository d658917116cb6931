"""Runs the cases with nearby servers that all clients share."""

import asyncio
import json
import time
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


def first(items):
    for item in items:
        return item
    raise AssertionError("the feed is empty")


def stream(group):
    with group.sql_stream("select 1", timeout=4):
        pass


CALLS = {
    "write": lambda group: group.call("transfer"),
    "query": lambda group: group.query({"procedure": "transfer"}),
    "local": lambda group: group.query(
        {"procedure": "transfer"}, read=lockstep.Read(consistency="local")
    ),
    "row": lambda group: group.row("accounts", "a"),
    "sql": lambda group: group.sql("select 1"),
    "changes": lambda group: first(group.changes(after=0)),
    "history": lambda group: list(group.changes(follow=False)),
    "topic": lambda group: first(group.topic("mail").read(follow=True)),
    "messages": lambda group: list(group.topic("mail").read()),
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

    def with_frozen_nearby(self, asked):
        """Return options with a nearby server that calls `asked` and never answers."""

        def frozen(exchange):
            asked()
            exchange.hang()

        line = json.dumps(RESPONSES["sql"]["json"] | {"result": 1}) + "\n"
        far = Mock(self, lambda exchange: exchange.answer(line.encode())).address
        near = Mock(self, frozen).address
        return {"servers": [far, near], "nearby": near, "attempt_timeout": PATIENCE}

    def test_a_frozen_server_leaves_a_statement_half_of_its_time(self):
        for kind, call in (Blocking, lambda g: g.sql("select 1", timeout=4)), (Async, stream):
            options = self.with_frozen_nearby(lambda: None)
            with self.subTest(kind.__name__), kind.new_client(**options) as client:
                call(client.group("bank"))

    def test_a_server_is_avoided_if_callers_give_up_on_it_for_a_second(self):
        async def run(call):
            def give_up():
                self.now += 0.6
                loop.call_soon_threadsafe(task.cancel)

            loop, cancelled = asyncio.get_running_loop(), []
            async with lockstep.AsyncClient(**self.with_frozen_nearby(give_up)) as client:
                for _ in range(3):
                    task = asyncio.ensure_future(call(client.group("bank")))
                    await asyncio.wait([task])
                    cancelled.append(task.cancelled() or not task.result())
            self.assertEqual(cancelled, [True, True, False])

        async def open_stream(group):
            async with group.sql_stream("select 1"):
                return True

        for call in CALLS["query"], open_stream:
            self.now, clock = time.monotonic(), mock.Mock(monotonic=lambda: self.now)
            with (
                self.subTest(call.__name__),
                mock.patch("lockstep._avoidance.time", clock),
                mock.patch("lockstep._nearby.time", clock),
                mock.patch("lockstep._core.time", clock),
            ):
                asyncio.run(run(call))

    def test_a_nearby_server_must_be_one_of_the_servers(self):
        with self.assertRaisesRegex(ValueError, "is not one of the servers"):
            lockstep.Client("127.0.0.1:1", nearby="127.0.0.1:2")
        with self.assertRaisesRegex(TypeError, "give addresses"):
            lockstep.Client("127.0.0.1:1", nearby=True)
