"""Sends a request until it has an answer, by the rules of `_retry`."""

from __future__ import annotations

import gzip
import json
import logging
import ssl
import time
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any, TypeVar
from urllib.parse import quote, urlencode

from ._address import Route
from ._errors import Aborted, Broken, Problem, excerpt, problem_from, refusal
from ._handlers import Listener
from ._http import Connection, head
from ._pool import Pool
from ._primaries import SHORTCUT_PATIENCE, Primaries
from ._retry import JSON, LONGEST_PAUSE, Failure, Patience, Request, Tries, jitter
from ._runtime import Runtime
from ._values import Duration, key_parts, positive, present, url_text

T = TypeVar("T")

log = logging.getLogger("lockstep")

# We wait this much longer than the server, so that its answer with an outcome arrives in time.
_ANSWER_GRACE = 0.25
_OPENING_ROUNDS = 3
_LEAST_COMPRESSED = 1024

_trace: ContextVar[Mapping[str, str] | None] = ContextVar("lockstep_trace", default=None)


@contextmanager
def trace(traceparent: str, tracestate: str | None = None) -> Iterator[None]:
    """Send these W3C trace headers with the requests that this thread or task makes within."""
    token = _trace.set(present({"traceparent": traceparent, "tracestate": tracestate}))
    try:
        yield
    finally:
        _trace.reset(token)


@dataclass(frozen=True)
class Response:
    """A 2xx answer. The names of its headers are in lower case."""

    server: str
    status: int
    headers: Mapping[str, str]
    body: bytes
    json: Any = None
    """The parsed body, if it is JSON."""


@dataclass(frozen=True)
class Settings:
    routes: Sequence[Route]
    patience: Patience
    tls: ssl.SSLContext | None
    compression: bool
    headers: Callable[[], Mapping[str, str]]
    on_retry: Callable[[str, Exception], object] | None
    renews: bool  # each request asks a function for its token


def parse_object(route: Route, data: bytes, needs: str | None = None) -> dict[str, Any]:
    try:
        document = json.loads(data)
    except ValueError:
        document = None
    if not isinstance(document, dict) or (needs and needs not in document):
        raise Broken(f"{route}: the answer is not what a node sends: {excerpt(data)}")
    return document


def server_time(left: float) -> float:
    """Return the time to give to the server if we wait for `left` seconds."""
    return max(left - min(_ANSWER_GRACE, left / 10), 0.001)


class Core:
    def __init__(self, runtime: Runtime, settings: Settings) -> None:
        self.runtime = runtime
        self.routes = settings.routes
        self.patience = settings.patience
        self.compression = settings.compression
        self.renews = settings.renews
        self.pool = Pool(runtime, settings.routes, settings.tls)
        self.current = 0  # the server that answered last
        self.shortcut_patience = SHORTCUT_PATIENCE
        self._settings = settings
        self._primaries = Primaries()
        self._on_retry = settings.on_retry and Listener(
            runtime, settings.on_retry, lambda error: log.warning("on_retry failed", exc_info=error)
        )

    def deadline(self, timeout: Duration | None, wait: float = 0) -> float:
        limit = self.patience.call + wait if timeout is None else positive("timeout", timeout)
        return time.monotonic() + limit

    def tries(self, request: Request) -> Tries:
        return Tries(request, self.routes, self.patience)

    def retrying(self, route: Route, failure: Exception) -> None:
        log.debug("trying again after a failure of %s: %s", route, failure)
        if self._on_retry:
            self._on_retry.tell(route.server.url, failure)

    async def json(self, request: Request, needs: str, timeout: Duration | None) -> dict[str, Any]:
        """Return an answer with the member `needs`. Any other one can't come from a node."""
        request.needs = needs
        response = await self.send(request, self.deadline(timeout, request.wait))
        document: dict[str, Any] = response.json
        return document

    async def send(self, request: Request, deadline: float) -> Response:
        """Make attempts until there is an answer, a final refusal, or no time left."""
        await self._compress(request)
        began = time.monotonic()
        tries = self.tries(request)
        try:
            response = await self._shortcut(request, tries, deadline)
            if response is None:
                response = await self._repeat(
                    tries, began, deadline, lambda route: self._attempt(route, request, deadline)
                )
        except Exception as error:
            # If one of the program's functions fails, the caller still needs the outcome and id.
            if tries.ambiguous and error is not tries.final and (doubt := tries.error()) != error:
                raise doubt from error
            raise
        if request.group:
            self._learn_primary(request.group, response)
        return response

    async def begin(self, request: Request, deadline: float) -> Connection:
        """Make attempts as `send` does, but leave the body unread. The caller closes the result."""

        async def attempt(route: Route) -> Connection | Failure:
            asked, limit = self._attempt_time(request, deadline)
            try:
                return await self._exchange(route, request, _timeout_header(asked), limit)
            except (Problem, Broken) as failure:
                return failure

        return await self._repeat(self.tries(request), time.monotonic(), deadline, attempt)

    async def _repeat(
        self,
        tries: Tries,
        began: float,
        deadline: float,
        attempt: Callable[[Route], Awaitable[T | Failure]],
    ) -> T:
        first = self.current
        while True:
            n = (first + tries.attempts) % len(self.routes)
            tries.attempts += 1
            result = await attempt(self.routes[n])
            if not isinstance(result, Problem | Broken):
                self.current = n
                return result
            if not tries.note(result):
                self.current = n
                raise tries.error()
            pause = tries.pause(deadline - time.monotonic())
            if pause is None or tries.is_hopeless(time.monotonic() - began):
                raise tries.error()
            self.retrying(self.routes[n], result)
            await self.runtime.sleep(pause)
            if time.monotonic() >= deadline:
                raise tries.error()

    async def open(self, request: Request, deadline: float | None) -> Connection:
        """Return a connection with a 2xx answer whose body is a stream. The caller closes it."""
        await self._compress(request)
        tries, first = self.tries(request), self.current
        while True:
            n = (first + tries.attempts) % len(self.routes)
            tries.attempts += 1
            now = time.monotonic()
            # A statement may compute for a long time before its first row.
            limit = deadline if request.long else self.deadline(None, request.wait)
            extra = {} if deadline is None else _timeout_header(server_time(deadline - now))
            try:
                connection = await self._exchange(self.routes[n], request, extra, limit)
            except (Problem, Broken) as error:
                failure = error
            else:
                self.current = n
                return connection
            left = self.patience.call if deadline is None else deadline - time.monotonic()
            pause = tries.pause(left) if tries.note(failure) else None
            if pause is None or tries.attempts == _OPENING_ROUNDS * len(self.routes):
                raise tries.error()
            self.retrying(self.routes[n], failure)
            if pause:
                await self.runtime.sleep(min(max(pause, jitter(LONGEST_PAUSE)), left))

    async def _compress(self, request: Request) -> None:
        body = request.body
        if self.compression and body and len(body) >= _LEAST_COMPRESSED:
            request.body = await self.runtime.offload(lambda: gzip.compress(body, 1), None)
            request.headers = {**request.headers, "Content-Encoding": "gzip"}

    async def _shortcut(self, request: Request, tries: Tries, deadline: float) -> Response | None:
        if not request.group or request.wait:  # a waiting primary would look like a frozen one
            return None
        n, now = self._primaries.of(request.group), time.monotonic()
        if n is None or n == self.current or deadline - now < 2 * self.shortcut_patience:
            return None
        cutoff = now + self.shortcut_patience
        result = await self._attempt(self.routes[n], request, deadline, cutoff)
        if isinstance(result, Response):
            self._primaries.tried(n, answered=True)
            return result
        again = tries.note(result)
        self._primaries.tried(n, answered=not again)
        if not isinstance(result, Aborted):
            self._primaries.set(request.group, None)  # the node may have left the cluster
        if not again:
            raise tries.error()
        self.retrying(self.routes[n], result)
        return None

    def _learn_primary(self, group: str, response: Response) -> None:
        """Ignore addresses that aren't configured, so that the token goes nowhere else."""
        address = response.headers.get("lockstep-primary", "").lower()
        if address or response.server == self.routes[self.current].server.url:
            known = [route.server.authority.lower() for route in self.routes]
            self._primaries.set(group, known.index(address) if address in known else None)

    def _attempt_time(self, request: Request, deadline: float) -> tuple[float, float]:
        """Return the time that the server gets, and the attempt's deadline."""
        now = time.monotonic()
        asked = server_time(deadline - now)
        if not request.long and len(self.routes) > 1:
            asked = min(asked, self.patience.attempt + request.wait)
        return asked, min(deadline, now + asked + _ANSWER_GRACE)

    async def _attempt(
        self, route: Route, request: Request, deadline: float, cutoff: float | None = None
    ) -> Response | Failure:
        asked, deadline = self._attempt_time(request, deadline)
        deadline = cutoff or deadline
        try:
            connection = await self._exchange(route, request, _timeout_header(asked), deadline)
            try:
                body = await connection.read_body(deadline)
                status, headers = connection.status, connection.headers
            finally:
                self.pool.give_back(connection)
            is_json = request.json or (body and headers.get("content-type", "").startswith(JSON))
            document = parse_object(route, body, request.needs) if is_json else None
        except (Problem, Broken) as failure:
            return failure
        # Earlier versions ignore the parameter and answer with the present state.
        wanted = request.query.get("at_revision")
        if wanted and headers.get("lockstep-revision", str(wanted)) != str(wanted):
            detail = "the node runs an earlier version without at_revision: upgrade it first"
            old = {"code": "not_implemented", "outcome": "not_applied", "detail": detail}
            return problem_from(old, route.server.url, 501)
        return Response(route.server.url, status, headers, body, document)

    async def _exchange(
        self, route: Route, request: Request, extra: Mapping[str, str], deadline: float | None
    ) -> Connection:
        data = self.head(route, request, extra) + (request.body or b"")
        connection = await self.pool.take(route, deadline or self.deadline(None))
        try:
            complete = True
            try:
                await connection.write(data, deadline)
            except Broken as failure:
                # A server may refuse a large body and close. Its answer has the reason.
                if failure.timed_out:
                    raise
                complete = False
            await connection.read_head(deadline, has_body=request.method != "HEAD")
            connection.keep &= complete
            await self.check(connection, deadline)
        except Problem:
            self.pool.give_back(connection)
            raise
        except BaseException:
            connection.tcp.close()
            raise
        return connection

    async def check(self, connection: Connection, deadline: float | None) -> None:
        """Raise the problem of an answer that is not 2xx."""
        if connection.status // 100 != 2:
            route, advice = connection.route, connection.headers.get("retry-after", "")
            body = await connection.read_body(deadline)
            raise refusal(route.server.url, str(route), connection.status, advice, body)

    def head(self, route: Route, request: Request, extra: Mapping[str, str]) -> bytes:
        own = {"Accept-Encoding": "gzip" if self.compression else "identity"}
        if request.body is not None:
            own["Content-Type"] = JSON
        framing = {"Host": route.server.authority}
        if "Transfer-Encoding" not in extra and (request.body or request.method != "GET"):
            framing["Content-Length"] = str(len(request.body or b""))
        target = request.path
        if query := present(request.query):
            pairs = [(name, url_text(v)) for name in query for v in key_parts(query[name])]
            target += "?" + urlencode(pairs, quote_via=quote)
        if route.proxy and route.server.scheme == "http":
            target = route.server.url + target
            framing |= present({"Proxy-Authorization": route.proxy.credentials})
        layers = own, self._settings.headers(), _trace.get() or {}, request.headers, extra, framing
        headers = {name.title(): value for layer in layers for name, value in layer.items()}
        return head(request.method, target, headers)


def _timeout_header(seconds: float) -> dict[str, str]:
    return {"Request-Timeout": f"{int(seconds * 1000) / 1000:.3f}".rstrip("0").rstrip(".")}
