"""Makes calls leave in one batch, and answers batches."""

import asyncio
import contextvars
import gzip
import json
import threading
from concurrent import futures
from functools import partial
from urllib.parse import parse_qs, urlsplit

from support import COMMITTED, PATIENCE, Async, Mock, eventually, on_loop

from lockstep import _batch

STREAMED = {"Content-Type": "application/x-ndjson", "Transfer-Encoding": "chunked"}


def is_batch(exchange):
    return exchange.path.endswith("/batch")


def lines_of(exchange):
    compressed = exchange.headers.get("Content-Encoding") == "gzip"
    body = gzip.decompress(exchange.body) if compressed else exchange.body
    return [json.loads(line) for line in body.removesuffix(b"\n").split(b"\n")]


def ids_of(exchange):
    """The id of a row is the first part of its key."""
    if exchange.command == "GET":
        return parse_qs(urlsplit(exchange.path).query)["key"][:1]
    calls = [line.get("transaction") or line.get("query") or line for line in lines_of(exchange)]
    return [call["row"]["key"][0] if "row" in call else call["id"] for call in calls]


def success(id):
    """Return what passes for an outcome, a row and the answer to a query."""
    return {**COMMITTED, "id": id, "result": id, "_revision": 7}


def commit(exchange, headers=None, end=True):
    """Answer a single request or a batch. Each answer has the id of its call."""
    if not is_batch(exchange):
        return exchange.answer(success(ids_of(exchange)[0]), 200, headers)
    exchange.begin(200, STREAMED | (headers or {}))
    for index, id in enumerate(ids_of(exchange)):
        exchange.line({"index": index, "status": 200, "body": success(id)})
    if end:
        exchange.end()
        exchange.close_connection = False


def watch_batches(core):
    """Return a list that grows with each batch that a server accepts."""
    accepted, post = [], core.batches._post

    async def watched(*arguments):
        await post(*arguments)
        accepted.append(True)

    core.batches._post = watched
    return accepted


class Rig:
    """A client with mock servers. Its calls can be held in the queue, to leave together."""

    def __init__(self, test, kind, script=lambda _, exchange: commit(exchange), count=1, **options):
        self.test, self.kind, self.script = test, kind, script
        self.seen, self.holding, self.holders = [], [], []
        self.mocks = [Mock(test, partial(self.serve, n)) for n in range(count)]
        servers = [server.address for server in self.mocks]
        nearby = [servers[n] for n in options.pop("nearby", ())]
        self.client = kind.new_client(servers, nearby=nearby, **options)
        test.addCleanup(self.client.close)
        self.core = getattr(self.client, "target", self.client)._core
        self.group = getattr(self.client, "target", self.client).group("bank")

    @property
    def batches(self):
        return self.core.batches

    def call(self, id, params, **options):
        return self.group.call("p", params, id=id, **options)

    def serve(self, server, exchange):
        if "hold" in ids_of(exchange):
            self.holding.append(released := threading.Event())
            released.wait(PATIENCE)
            return commit(exchange)
        self.seen.append((server, exchange.path, ids_of(exchange), exchange.headers, exchange.body))
        self.script(server, exchange)

    def start(self, id, params=None, **options):
        """Begin a call with this thread's context, and return its future."""
        call = partial(self.call, id, params, **options)
        if self.kind is Async:
            loop = on_loop(running_loop())
            return asyncio.run_coroutine_threadsafe(call(), loop)
        pool = futures.ThreadPoolExecutor(1)
        try:
            return pool.submit(contextvars.copy_context().run, call)
        finally:
            pool.shutdown(wait=False)

    def hold(self):
        """Keep so many requests in flight that further calls wait until `release`."""
        eventually(lambda: not self.batches._lanes)
        self.batches.linger = PATIENCE
        for n in range(_batch.BUSY_REQUESTS):
            self.holders.append(self.start("hold"))
            eventually(lambda n=n: len(self.holding) > n)

    def queued(self):
        lanes = list(self.batches._lanes.values())
        return [call for lane in lanes if (queue := lane.queue) for call in list(queue.waiting)]

    def enqueue(self, id, params=None, **options):
        call, member = self.start(id, params, **options), f'"{id}"'.encode()
        eventually(lambda: call.done() or any(member in other.members for other in self.queued()))
        return call

    def release(self):
        for released in self.holding:
            released.set()
        for holder in self.holders:
            holder.result(PATIENCE)
        self.holding, self.holders = [], []
        eventually(lambda: not self.queued())  # or the test's next call could still join them

    def together(self, *ids):
        self.hold()
        calls = [self.enqueue(id) for id in ids]
        self.release()
        return calls

    def time_out_in_a_batch(self, *ids, left=None):
        """Return calls that have ended. On a busy machine, a short time can run out too early."""
        for timeout in 0.5, 2, 8, 32:
            self.seen.clear()
            self.hold()
            calls = [self.enqueue(id, timeout=timeout) for id in ids]
            self.release()
            futures.wait(calls, PATIENCE)
            if left() if left else any(seen[2] == list(ids) for seen in self.seen):
                return calls
            self.batches._avoidance._avoided.clear()
        raise AssertionError("the calls never left in a batch")

    def check_committed(self, calls, *requests):
        """Each request is a list of ids. A request with one id must not be a batch."""
        ids = [call.result(PATIENCE).id for call in calls]
        self.test.assertEqual(sorted(ids), sorted(id for request in requests for id in request))
        self.test.assertEqual(sorted(seen[2] for seen in self.seen), sorted(requests))
        for _, path, ids, *_ in self.seen:
            self.test.assertEqual(path.endswith("/batch"), len(ids) > 1)


async def running_loop():
    return asyncio.get_running_loop()
