"""Connections, headers and proxies, against scripted servers."""

import asyncio
import gzip
import os
import select
import socket
import subprocess
import sys
import threading
import unittest
from unittest import mock

import cluster
from support import COMMITTED, Async, Blocking, Mock, eventually, on_loop, problem, refusing

import lockstep
from lockstep._threads import Threads, run

PARENT = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"


class Connections(Blocking, unittest.TestCase):
    def test_a_connection_is_kept_until_the_client_closes(self):
        server = Mock(self, lambda exchange: exchange.answer(COMMITTED))
        with self.new_client(server.address) as client:
            for _ in range(3):
                client.group("g").call("p")
        eventually(lambda: server.closed)
        self.assertEqual(server.accepted, 1)

    def test_a_connection_that_the_server_closed_leaves_no_doubt(self):
        def script(exchange):
            exchange.answer(problem("invalid", 422, retryable=False), 422)
            exchange.close_connection = True

        server = Mock(self, script)
        group = self.client(server.address).group("g")
        for n in (1, 2):
            self.assertEqual(self.failure(lockstep.Problem, group.call, "p").outcome, "not_applied")
            eventually(lambda n=n: server.closed == n)

    def test_headers_and_the_deadline(self):
        seen = []
        server = Mock(self, lambda exchange: (seen.append(exchange), exchange.answer(COMMITTED)))
        client = self.client(server.address, "secret\n", headers=lambda: {"x-tenant": "a"})
        with lockstep.trace(PARENT, "a=1"):
            client.group("a/b").call("p", timeout=10)
        names = "Authorization", "X-Tenant", "Traceparent", "Tracestate", "Accept-Encoding"
        values = [seen[0].headers[name] for name in names]
        self.assertEqual(values, ["Bearer secret", "a", PARENT, "a=1", "identity"])
        self.assertTrue(0 < float(seen[0].headers["Request-Timeout"]) <= 9.75)
        self.assertEqual(seen[0].path, "/v1/groups/a%2Fb/transactions")
        client.group("g").call("p")
        self.assertNotIn("Traceparent", seen[0].headers)

    def test_a_header_cannot_add_another(self):
        client = self.client(refusing(self), headers={"X-Name": "a\r\nX-Role: admin"})
        self.assertIn("X-Name", str(self.failure(ValueError, client.group("g").call, "p")))

    def test_only_large_bodies_are_compressed(self):
        def echo(exchange):
            encoding = exchange.headers.get("Content-Encoding")
            body = gzip.decompress(exchange.body) if encoding else exchange.body
            headers = {"Content-Encoding": "gzip", "Was": encoding}
            exchange.answer(gzip.compress(body), 200, headers)

        client = self.client(Mock(self, echo).address, compression="gzip")
        for body, encoding in (b"a", "None"), (b"a" * 10**6, "gzip"):
            answer = client.request("POST", "/", body)
            self.assertEqual((answer.body, answer.headers["was"]), (body, encoding))

    def test_the_size_of_an_answer_is_limited(self):
        body, headers = gzip.compress(b" " * 10**6), {"Content-Encoding": "gzip"}
        client = self.client(Mock(self, lambda e: e.answer(body, 200, headers)).address)
        with mock.patch("lockstep._http.MAX_ANSWER", 10**5):
            error = self.failure(lockstep.Problem, client.group("g").call, "p")
        self.assertEqual((error.code, error.outcome), ("too_large", "unknown"))

    def proxied(self, environment, *args, **options):
        with mock.patch.dict(os.environ, environment, clear=True):
            return self.client(*args, dial_patience=0.01, **options)

    def test_a_proxy_gets_the_whole_url(self):
        seen = []
        proxy = Mock(self, lambda exchange: (seen.append(exchange), exchange.answer(COMMITTED)))
        client = self.proxied({"HTTP_PROXY": f"me:p%40ss@{proxy.address}"}, "node.invalid:7400")
        client.group("g").call("p")
        self.assertEqual(seen[0].path, "http://node.invalid:7400/v1/groups/g/transactions")
        self.assertEqual(seen[0].headers["Proxy-Authorization"], "Basic bWU6cEBzcw==")

    def test_errors_name_the_proxy_without_its_password(self):
        forbidding = Mock(self, lambda exchange: exchange.answer(b"no", 403)).address
        for proxy, scheme, outcome in (
            (refusing(self), "http", "not_applied"),
            (forbidding, "http", "unknown"),
            (forbidding, "https", "not_applied"),
        ):
            environment = {f"{scheme}_proxy": f"http://me:password@{proxy}"}
            group = self.proxied(environment, f"{scheme}://node.invalid").group("g")
            error = self.failure(lockstep.LockstepError, group.call, "p")
            self.assertEqual(error.outcome, outcome)
            self.assertIn(f"through the proxy http://{proxy}", str(error))
            self.assertNotIn("password", str(error))

    def test_tls_through_a_tunnel(self):
        address, files, token = cluster.secure()

        def tunnel(exchange):
            self.assertEqual((exchange.command, exchange.path), ("CONNECT", "node.invalid:443"))
            exchange.begin(200, {"Via": "test"})
            with socket.create_connection(address.split(":")) as node:
                peers = {node: exchange.connection, exchange.connection: node}
                while data := (source := select.select(list(peers), [], [])[0][0]).recv(4096):
                    peers[source].sendall(data)

        environment = {"HTTPS_PROXY": Mock(self, tunnel).address}
        client = self.proxied(environment, "node.invalid", token, **files)
        self.assertIsNone(client.group("main").row("accounts", "nobody"))


class AsyncConnections(Async, Connections):
    def test_cancelling_a_call_closes_its_connection(self):
        arrived = threading.Event()
        server = Mock(self, lambda exchange: (arrived.set(), exchange.hang()))

        async def scenario():
            before = asyncio.all_tasks()
            call = asyncio.create_task(lockstep.AsyncClient(server.address).group("g").call("p"))
            await asyncio.to_thread(arrived.wait)
            call.cancel()
            await asyncio.wait([call])
            return call.cancelled(), asyncio.all_tasks() - before

        self.assertEqual(on_loop(scenario()), (True, set()))
        eventually(lambda: server.closed)


class Waits(unittest.TestCase):
    def test_very_short_waits_of_a_thread_end(self):
        def wait():
            for n in range(20_000):
                run(Threads().sleep(n % 10 * 1e-6))

        thread = threading.Thread(target=wait, daemon=True)
        thread.start()
        eventually(lambda: not thread.is_alive())


class Fork(unittest.TestCase):
    PROGRAM = """
import os, sys, lockstep
group = lockstep.Client(sys.argv[1]).group("g")
port = group.call("p").result
if os.fork() == 0:
    sys.exit(group.call("p").result == port)
assert os.wait()[1] == 0, "the child used its parent's connection"
assert group.call("p").result == port, "the child closed its parent's connection"
"""

    def test_a_child_has_its_own_connections(self):
        server = Mock(self, lambda e: e.answer({**COMMITTED, "result": e.client_address[1]}))
        subprocess.run([sys.executable, "-c", self.PROGRAM, server.address], check=True)
