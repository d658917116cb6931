"""Runs one test with both clients, and provides scripted servers."""

import asyncio
import inspect
import json
import socket
import sys
import threading
import time
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from unittest import mock

import lockstep

PATIENCE = 60
COMMITTED = {"id": "t1", "status": "committed", "revision": 7}

_loop = asyncio.new_event_loop()
_loop.set_debug(False)  # it would report every pause of a busy machine
threading.Thread(target=_loop.run_forever, daemon=True).start()


def on_loop(awaitable):
    async def wait():
        return await awaitable

    return asyncio.run_coroutine_threadsafe(wait(), _loop).result(PATIENCE)


class Bridge:
    """Lets blocking test code use an object of the async client, on a real event loop."""

    def __init__(self, target):
        self.target = target

    def __getattr__(self, name):
        member = getattr(self.target, name)
        if not callable(member):
            return Bridge(member) if isinstance(member, lockstep.AsyncFiles) else member

        async def call(*args, **kwargs):
            result = member(*args, **kwargs)
            result = await result if inspect.iscoroutine(result) else result
            is_async = inspect.isasyncgen(result) or type(result).__name__.startswith("Async")
            return Bridge(result) if is_async else result

        return lambda *args, **kwargs: on_loop(call(*args, **kwargs))

    def __enter__(self):
        on_loop(self.target.__aenter__())
        return self

    def __exit__(self, *exception):
        on_loop(self.target.__aexit__(*exception))

    def __iter__(self):
        return self

    def __next__(self):
        try:
            return on_loop(anext(self.target))
        except StopAsyncIteration:
            raise StopIteration from None

    def close(self):
        on_loop(self.target.aclose() if inspect.isasyncgen(self.target) else self.target.close())


class Blocking:
    new_client = lockstep.Client

    def client(self, *args, **options):
        client = self.new_client(*args, **options)
        self.addCleanup(client.close)
        return client

    def failure(self, kind, call, *args, **kwargs):
        with self.assertRaises(kind) as caught:
            call(*args, **kwargs)
        return caught.exception

    def function(self, plain):
        """Turn a blocking function into the kind that this client calls."""
        return plain


class Async(Blocking):
    @staticmethod
    def new_client(*args, **options):
        return Bridge(lockstep.AsyncClient(*args, **options))

    def function(self, plain):
        async def call(argument):
            is_attempt = isinstance(argument, lockstep.AsyncAttempt | lockstep.AsyncTx)
            return await asyncio.to_thread(plain, Bridge(argument) if is_attempt else argument)

        return call


def eventually(condition):
    deadline = time.monotonic() + PATIENCE
    while not (value := condition()):
        if time.monotonic() > deadline:
            raise AssertionError("the condition never became true")
        time.sleep(0.02)
    return value


@contextmanager
def skipping_time():
    """Yield a function that skips seconds, so that limits can be long enough for a busy machine."""
    skipped, now = [], time.monotonic
    quiet = mock.patch("asyncio.log.logger.warning")  # it would report each skip as a slow callback
    with quiet, mock.patch("time.monotonic", lambda: now() + sum(skipped)):
        yield skipped.append


def refusing(test):
    """Return an address that is taken, and where nobody listens."""
    sock = socket.socket()
    test.addCleanup(sock.close)
    sock.bind(("127.0.0.1", 0))
    return f"127.0.0.1:{sock.getsockname()[1]}"


def problem(code, status=503, outcome="not_applied", retryable=True, **more):
    return {"code": code, "status": status, "outcome": outcome, "retryable": retryable, **more}


class Exchange(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.script(self)

    do_POST = do_PUT = do_DELETE = do_CONNECT = do_GET

    def log_message(self, *_):
        pass

    def answer(self, body, status=200, headers=None, *, cut=False):
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.begin(status, {"Content-Length": len(data), **(headers or {})})
        self.wfile.write(data[: len(data) // 2] if cut else data)
        self.close_connection = cut

    def begin(self, status=200, headers=None):
        self.send_response(status)
        for name, value in (headers or {"Transfer-Encoding": "chunked"}).items():
            self.send_header(name, value)
        self.end_headers()
        self.close_connection = True

    def line(self, document):
        data = json.dumps(document).encode() + b"\n"
        self.wfile.write(b"%x\r\n%b\r\n" % (len(data), data))

    def end(self):
        self.wfile.write(b"0\r\n\r\n")

    def lines(self):
        """Iterate over the documents of a streamed request."""
        while size := int(self.rfile.readline().strip() or b"0", 16):
            yield from map(json.loads, self.rfile.read(size + 2).split())

    def hang(self):
        self.close_connection = True
        self.rfile.read()


class Mock(ThreadingHTTPServer):
    """Calls `script` with each Exchange."""

    request_queue_size = 128

    def __init__(self, test, script):
        super().__init__(("127.0.0.1", 0), Exchange)
        self.script, self.test = script, test
        self.address = f"127.0.0.1:{self.server_port}"
        self.accepted, self.closed, self.errors = 0, 0, []
        self.stopping = False
        self.thread = threading.Thread(target=self.accept_all, daemon=True)
        self.thread.start()
        test.addCleanup(self.stop)

    def accept_all(self):
        while not self.stopping:
            self.handle_request()

    def process_request(self, request, address):
        self.accepted += 1
        super().process_request(request, address)

    def close_request(self, request):
        super().close_request(request)
        self.closed += 1

    def handle_error(self, *_):
        if not isinstance(error := sys.exc_info()[1], OSError):
            self.errors.append(error)

    def stop(self):
        self.stopping = True
        with suppress(OSError):
            socket.create_connection(self.server_address).close()
        self.thread.join()
        self.server_close()
        self.test.assertEqual(self.errors, [])
