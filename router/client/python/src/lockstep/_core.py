"""Sends a request until it has an answer, by the rules of `_retry`."""

from __future__ import annotations

import copy
import gzip
import logging
import time
from asyncio import CancelledError
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, TypeVar

from ._address import Route
from ._batch import MAX_DOCUMENT_BYTES, Alone, Batches
from ._batch_lines import failure_of, needs_single
from ._caller import Caller
from ._errors import Aborted, Broken, Problem, problem_from, refusal
from ._handlers import Listener
from ._headers import request_head, timeout_header, with_trace
from ._http import Connection, parse_object
from ._nearby import Nearby, Read
from ._pool import Pool
from ._primaries import SHORTCUT_PATIENCE, Primaries
from ._retry import (
    ANSWER_GRACE,
    JSON,
    LONGEST_PAUSE,
    NDJSON,
    Failure,
    Request,
    Response,
    Tries,
    jitter,
    path,
    server_time,
)
from ._runtime import Runtime
from ._settings import Settings
from ._side_writes import refuse_side_write
from ._values import Duration, positive

T = TypeVar("T")

log = logging.getLogger("lockstep")

_OPENING_ROUNDS = 3
_LEAST_COMPRESSED = 1024


@dataclass
class _Usual:
    server: int = 0  # the one that answered last, for a core and all its twins


class Core:
    def __init__(self, runtime: Runtime, settings: Settings) -> None:
        self.runtime = runtime
        self.routes = settings.routes
        self.patience = settings.patience
        self.compression = settings.compression
        self.caller: Caller | None = None  # only a twin from for_call has one
        self.pool = Pool(runtime, settings.routes, settings.tls)
        self.batches = Batches(runtime, self.pool, self._post_batch)
        # Reads never wait for transactions, and a node may accept only batches of those.
        self.read_batches = Batches(runtime, self.pool, self._post_batch, waves=True)
        self.usual = _Usual()
        self.shortcut_patience = SHORTCUT_PATIENCE
        self._settings = settings
        self._head = partial(request_head, settings)
        self._primaries = Primaries()
        self._nearby = Nearby(settings.nearby)
        self._by_authority: dict[str, int] = {}
        for n, route in enumerate(self.routes):
            self._by_authority.setdefault(route.server.authority.lower(), n)
        self._on_retry = settings.on_retry and Listener(
            runtime, settings.on_retry, lambda error: log.warning("on_retry failed", exc_info=error)
        )

    def for_call(self) -> Core:
        """Return a twin whose requests all have the present caller. It shares everything else."""
        if self.caller or not self._settings.credentials.vary:
            return self
        twin = copy.copy(self)
        twin.caller = Caller(self._settings.credentials)
        return twin

    @property
    def renews(self) -> bool:
        """Whether a twin's call can get a new session."""
        return self.caller is not None and self.caller.can_renew

    def _caller_of(self, request: Request) -> Caller | None:
        if request.caller is None and self._settings.credentials.vary:
            request.caller = self.caller or Caller(self._settings.credentials)
        return request.caller

    def _given(self, request: Request) -> Mapping[str, str]:
        """Return the program's headers for an attempt."""
        caller = self._caller_of(request)
        request.sent = caller.headers() if caller else self._settings.credentials.present()
        return with_trace(request.sent)

    async def close(self) -> None:
        self.pool.close()
        await self.batches.close()
        await self.read_batches.close()

    def deadline(self, timeout: Duration | None, wait: float = 0) -> float:
        limit = self.patience.call + wait if timeout is None else positive("timeout", timeout)
        return time.monotonic() + limit

    def tries(self, request: Request) -> Tries:
        return Tries(request, self.routes, self.patience)

    def retrying(self, route: Route, failure: Exception) -> None:
        log.debug("trying again after a failure of %s: %s", route, failure)
        if self._on_retry:
            self._on_retry.tell(route.server.url, failure)

    def pass_over(self, request: Request, route: Route, failure: Failure) -> None:
        """Make a long answer that has broken off continue on another server."""
        n = self.routes.index(route)
        if read := self._near(request, n):
            self._nearby.failed(read, n, failure)
        else:
            self.usual.server = (n + 1) % len(self.routes)

    def _near(self, request: Request, n: int) -> Read | None:
        """Return the kind of read, if the server `n` is asked because it is nearby."""
        return self._nearby.read_of(request) if n in self._nearby.servers else None

    def _order(self, request: Request, first: int) -> list[int]:
        """Return all servers in the order in which a call asks them."""
        usual = [*range(first, len(self.routes)), *range(first)]
        read = self._nearby.read_of(request)
        return self._nearby.order(read, usual) if read else usual

    def _stay(self, request: Request, n: int, headers: Mapping[str, str]) -> None:
        """Record an answer. A nearby server doesn't become current, because writes would follow."""
        if read := self._near(request, n):
            self._nearby.answered(read, n, forwarded="lockstep-served-by" in headers)
        else:
            self.usual.server = n

    def _failed(self, request: Request, n: int, failure: Failure) -> None:
        if read := self._near(request, n):
            self._nearby.failed(read, n, failure)

    async def json(self, request: Request, needs: str, timeout: Duration | None) -> dict[str, Any]:
        """Return an answer with the member `needs`. Any other one can't come from a node."""
        request.needs = needs
        response = await self.send(request, self.deadline(timeout, request.wait))
        document: dict[str, Any] = response.json
        return document

    async def send(self, request: Request, deadline: float) -> Response:
        """Make attempts until there is an answer, a final refusal, or no time left."""
        if request.write:
            refuse_side_write()
        await self._compress(request)
        began = time.monotonic()
        if self._nearby.read_of(request):
            tries, order = self.tries(request), self._order(request, self.usual.server)

            async def attempt(route: Route) -> Response | Failure:
                cutoff = self._nearby.cutoff(request, order, tries.attempts - 1, deadline)
                return await self._attempt(request, deadline, route, cutoff)

            n, response = await self._repeat(tries, began, deadline, attempt, order)
            self._stay(request, n, response.headers)
            return response
        n, cutoff = self._first_server(request, deadline - began)
        result = await self._attempt(request, deadline, self.routes[n], cutoff)
        return await self._conclude(request, began, deadline, n, cutoff, result)

    async def transact(self, request: Request, timeout: Duration | None) -> dict[str, Any]:
        """Like `json` for a transaction from `encode`. Its first attempt may be in a batch."""
        group, body = request.group, request.body
        if not (self._settings.batches and group and body and len(body) <= MAX_DOCUMENT_BYTES):
            return await self.json(request, "status", timeout)
        refuse_side_write()
        request.needs = "status"
        began, deadline = time.monotonic(), self.deadline(timeout)
        n, cutoff = self._first_server(request, deadline - began)
        route, given = self.routes[n], self._given(request)
        asked, limit = self._attempt_time(request, deadline)
        alone = partial(self._attempt, request, deadline, route, cutoff, given)
        body = b'"transaction":' + body
        result = await self.batches.attempt(route, group, given, body, asked, limit, cutoff, alone)
        in_doubt = result is Alone.IN_DOUBT
        if isinstance(result, tuple):
            line, headers = result
            document = line["body"]
            if line["status"] // 100 == 2 and isinstance(document, dict) and "status" in document:
                self._answered(n, cutoff, group, headers)
                return document
            result = failure_of(route, line)
        elif isinstance(result, Alone):
            result = await alone()
        response = await self._conclude(request, began, deadline, n, cutoff, result, in_doubt)
        outcome: dict[str, Any] = response.json
        return outcome

    async def read(
        self, request: Request, needs: str, group: str, members: bytes, timeout: Duration | None
    ) -> dict[str, Any]:
        """Like `json` for a read. Its first attempt may be a line of a batch, with `members`."""
        if not self._settings.batches or len(members) > MAX_DOCUMENT_BYTES:
            return await self.json(request, needs, timeout)
        request.needs = needs
        began, deadline = time.monotonic(), self.deadline(timeout)
        order = self._order(request, self.usual.server) if self._nearby.servers else None
        n = order[0] if order else self.usual.server
        route, given = self.routes[n], self._given(request)
        asked, limit = self._attempt_time(request, deadline)
        alone = partial(self._attempt, request, deadline, route, None, given)
        try:
            result = await self.read_batches.attempt(
                route, group, given, members, asked, limit, None, alone
            )
            if isinstance(result, tuple):
                line, headers = result
                document = line["body"]
                if needs_single(line, request.query):
                    result = await alone()
                elif line["status"] == 200 and isinstance(document, dict) and needs in document:
                    self._stay(request, n, headers)
                    return document
                else:
                    result = failure_of(route, line)
            elif isinstance(result, Alone):
                result = await alone()
        except CancelledError:
            self._nearby.gave_up(request, n, began)
            raise
        if isinstance(result, Response):
            response = result
        else:
            tries, attempt = self.tries(request), partial(self._attempt, request, deadline)
            order = order or self._order(request, n)
            n, response = await self._repeat(tries, began, deadline, attempt, order, result)
        self._stay(request, n, response.headers)
        answer: dict[str, Any] = response.json
        return answer

    def _first_server(self, request: Request, left: float) -> tuple[int, float | None]:
        """Return the server to ask first. If that is a shortcut, also say when to give it up."""
        # A primary that waits on purpose would look like a frozen one.
        n = self._primaries.of(request.group) if request.group and not request.wait else None
        if n is None or n == self.usual.server or left < 2 * self.shortcut_patience:
            return self.usual.server, None
        return n, time.monotonic() + self.shortcut_patience

    async def _conclude(
        self,
        request: Request,
        began: float,
        deadline: float,
        n: int,
        cutoff: float | None,
        result: Response | Failure,
        in_doubt: bool = False,
    ) -> Response:
        """Go on after a first attempt at server `n`. `in_doubt` is what a refused batch left."""
        if isinstance(result, Response):
            self._answered(n, cutoff, request.group, result.headers)
            return result
        tries, attempt = self.tries(request), partial(self._attempt, request, deadline)
        if in_doubt:
            tries.reached = tries.ambiguous = True
        try:
            if cutoff and request.group:
                self._shortcut_failed(n, request.group, tries, result)
                order = self._order(request, self.usual.server)
                n, response = await self._repeat(tries, began, deadline, attempt, order)
            else:
                order = self._order(request, n)
                n, response = await self._repeat(tries, began, deadline, attempt, order, result)
        except Exception as error:
            # If one of the program's functions fails, the caller still needs the outcome and id.
            if tries.ambiguous and error is not tries.final and (doubt := tries.error()) != error:
                raise doubt from error
            raise
        self._answered(n, None, request.group, response.headers)
        return response

    async def begin(self, request: Request, deadline: float) -> Connection:
        """Make attempts as `send` does, but leave the body unread. The caller closes the result."""

        async def attempt(route: Route) -> Connection | Failure:
            asked, limit = self._attempt_time(request, deadline)
            try:
                head = self.head(route, request, timeout_header(asked))
                return await self._exchange(route, request, head, limit)
            except (Problem, Broken) as failure:
                return failure

        tries, began = self.tries(request), time.monotonic()
        order = self._order(request, self.usual.server)
        n, connection = await self._repeat(tries, began, deadline, attempt, order)
        self._stay(request, n, connection.headers)
        return connection

    async def _repeat(
        self,
        tries: Tries,
        began: float,
        deadline: float,
        attempt: Callable[[Route], Awaitable[T | Failure]],
        order: Sequence[int],
        failure: Failure | None = None,
    ) -> tuple[int, T]:
        """Return who answered, and what. With `failure`, the first server was asked already."""
        while True:
            n = order[tries.attempts % len(order)]
            tries.attempts += 1
            with self._nearby.asking(tries.request, n):
                result, failure = failure or await attempt(self.routes[n]), None
            if not isinstance(result, Failure):
                return n, result
            if not tries.note(result):
                self._stay(tries.request, n, {})
                raise tries.error()
            self._failed(tries.request, n, result)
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
        tries, order = self.tries(request), self._order(request, self.usual.server)
        while True:
            n = order[tries.attempts % len(order)]
            cutoff = self._nearby.cutoff(
                request, order, tries.attempts, deadline or self.deadline(None)
            )
            tries.attempts += 1
            route, now = self.routes[n], time.monotonic()
            # A statement may compute for a long time before its first row.
            limit = deadline if request.long else self.deadline(None, request.wait)
            extra = {} if deadline is None else timeout_header(server_time(deadline - now))
            try:
                head = self.head(route, request, extra)
                with self._nearby.asking(request, n):
                    connection = await self._exchange(route, request, head, cutoff or limit)
            except (Problem, Broken) as error:
                failure = error
            else:
                self._stay(request, n, connection.headers)
                return connection
            left = self.patience.call if deadline is None else deadline - time.monotonic()
            if not tries.note(failure):
                raise tries.error()
            self._failed(request, n, failure)
            pause = tries.pause(left)
            if pause is None or tries.attempts == _OPENING_ROUNDS * len(self.routes):
                raise tries.error()
            self.retrying(route, failure)
            if pause:
                await self.runtime.sleep(min(max(pause, jitter(LONGEST_PAUSE)), left))

    async def _compress(self, request: Request) -> None:
        body = request.body
        if "Content-Encoding" in request.headers:
            return
        if self.compression and body and len(body) >= _LEAST_COMPRESSED:
            self._caller_of(request)  # the user may change while this waits
            request.body = await self.runtime.offload(lambda: gzip.compress(body, 1), None)
            request.headers = {**request.headers, "Content-Encoding": "gzip"}

    def _shortcut_failed(self, n: int, group: str, tries: Tries, failure: Failure) -> None:
        again = tries.note(failure)
        self._primaries.tried(n, answered=not again)
        is_difference = isinstance(failure, Problem) and failure.code == "results_changed"
        if not isinstance(failure, Aborted) and not is_difference:
            self._primaries.set(group, None)  # the node may have left the cluster
        if not again:
            raise tries.error()
        self.retrying(self.routes[n], failure)

    def _answered(
        self, n: int, cutoff: float | None, group: str | None, headers: Mapping[str, str]
    ) -> None:
        """Learn where to go next. Only configured addresses count, because they get the token."""
        if cutoff:
            self._primaries.tried(n, answered=True)
        else:
            self.usual.server = n
        address = headers.get("lockstep-primary", "")
        if group and (address or n == self.usual.server):
            self._primaries.set(group, self._by_authority.get(address.lower()))

    def _attempt_time(self, request: Request, deadline: float) -> tuple[float, float]:
        """Return the time that the server gets, and the attempt's deadline."""
        now = time.monotonic()
        asked = server_time(deadline - now)
        if not request.long and len(self.routes) > 1:
            # Work that is too slow for every server gets more time.
            doublings = min(request.exceeded // len(self.routes), 8)
            asked = min(asked, (self.patience.attempt + request.wait) * 2**doublings)
        return asked, min(deadline, now + asked + ANSWER_GRACE)

    async def _attempt(
        self,
        request: Request,
        deadline: float,
        route: Route,
        cutoff: float | None = None,
        given: Mapping[str, str] | None = None,
    ) -> Response | Failure:
        """Make a single request. `given` has the program's headers, if it was asked already."""
        given = self._given(request) if given is None else given
        if self.compression:
            await self._compress(request)
        asked, deadline = self._attempt_time(request, deadline)
        deadline = cutoff or deadline
        head = self._head(route, request, given, timeout_header(asked))
        try:
            connection = await self._exchange(route, request, head, deadline)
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
        self, route: Route, request: Request, head: bytes, deadline: float | None
    ) -> Connection:
        connection = await self.pool.take(route, deadline or self.deadline(None))
        try:
            await self._ask(connection, request, head, deadline)
        except Problem:
            self.pool.give_back(connection)
            raise
        except BaseException:
            connection.tcp.close()
            raise
        return connection

    async def _ask(
        self, connection: Connection, request: Request, head: bytes, deadline: float | None
    ) -> None:
        """Send a request, and read the head of a 2xx answer."""
        complete = True
        try:
            await connection.write(head + (request.body or b""), deadline)
        except Broken as failure:
            # A server may refuse a large body and close. Its answer has the reason.
            if failure.timed_out:
                raise
            complete = False
        await connection.read_head(deadline, has_body=request.method != "HEAD")
        connection.keep &= complete
        await self.check(connection, deadline)

    async def _post_batch(
        self,
        connection: Connection,
        group: str,
        given: Mapping[str, str],
        body: bytes,
        deadline: float,
    ) -> None:
        extra = {"Content-Type": NDJSON}
        if self.compression and len(body) >= _LEAST_COMPRESSED:
            body = gzip.compress(body, 1)  # a batch is too small to be worth a thread
            extra["Content-Encoding"] = "gzip"
        request = Request("POST", path("groups", group, "batch"), body=body)
        head = self._head(connection.route, request, given, extra)
        await self._ask(connection, request, head, deadline)

    async def check(self, connection: Connection, deadline: float | None) -> None:
        """Raise the problem of an answer that is not 2xx."""
        if connection.status // 100 != 2:
            route, advice = connection.route, connection.headers.get("retry-after", "")
            body = await connection.read_body(deadline)
            raise refusal(route.server.url, str(route), connection.status, advice, body)

    def head(self, route: Route, request: Request, extra: Mapping[str, str]) -> bytes:
        return self._head(route, request, self._given(request), extra)
