"""Topics and their consumers."""

from __future__ import annotations

import math
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable, Mapping
from contextlib import aclosing, suppress
from typing import Any, Generic, Literal, TypeVar

from ._core import Core
from ._errors import (
    LeaseLost,
    LockstepError,
    Problem,
    Unavailable,
    doubted,
    problem_from,
    refused_at,
)
from ._feed import TopicPosition, follow_feed
from ._messages import Appended, Delivery, Message, NewMessage, message_fields
from ._pinning import keeps_caller, pinned
from ._retry import JSON, NDJSON, Request, path
from ._runtime import Stop
from ._values import (
    Duration,
    Shape,
    encode,
    new_id,
    optional_duration,
    parse_duration,
    present,
    seconds,
)
from ._work import GRACE, Worker, doubling

T = TypeVar("T")
Start = Literal["start", "end"] | int

# For each action of a consumer, a member that its answer has.
_ANSWERS = {"receive": "messages", "pause": "name", "resume": "name", "seek": "name"}
_ANSWERS |= dict.fromkeys(("ack", "retry", "extend", "redrive", "discard"), "count")
# How long a consumer sends separate requests after it has met an older node.
_OLDER_NODE_TIME = 60.0


def _doubted_ack(error: LockstepError) -> LockstepError:
    """A newer node may have taken the receipts under another id. So no abort is definite."""
    if isinstance(error, Problem):
        raw = {name: value for name, value in error.raw.items() if name not in ("id", "revision")}
        unrecorded = problem_from(raw, error.server, error.status)
        unrecorded.retry_after = error.retry_after
        return doubted(unrecorded, None)
    error.outcome, error.id = "unknown", None
    return error


def _once(
    method: str, route: str, group: str, body: bytes | None, id: str | None = None
) -> Request:
    """Return a request that takes effect once, however often it is sent."""
    id = id or new_id()
    headers = {"Idempotency-Key": id}
    return Request(method, route, body=body, headers=headers, group=group, id=id, write=True)


class AsyncTopic(Generic[T]):
    """An ordered list of messages that a group's schema declares."""

    def __init__(self, core: Core, group: str, name: str, shape: Shape | None) -> None:
        self._core = core
        self._group = group
        self._shape = shape
        self._path = path("groups", group, "topics", name)
        self.name = name

    async def append(
        self,
        value: T,
        *,
        key: str | None = None,
        id: str | None = None,
        delay: Duration | None = None,
        timeout: Duration | None = None,
    ) -> Appended:
        """Append a message. After an unknown outcome, appending again is safe only with `id`."""
        message = NewMessage(value, key=key, id=id, delay=delay)
        return await self.append_many([message], timeout=timeout)

    async def append_many(
        self,
        messages: Iterable[NewMessage[T]],
        *,
        id: str | None = None,
        timeout: Duration | None = None,
    ) -> Appended:
        """Append all messages or none. The same messages under the same id are appended once."""
        lines = []
        for m in messages:
            options = present({"key": m.key, "id": m.id, "delay": optional_duration(m.delay)})
            lines.append(encode({"value": m.value, **options}) + b"\n")
        if not lines:
            return Appended(0, 0, 0, None, None)
        request = _once("POST", self._path, self._group, b"".join(lines), id)
        request.headers = {**request.headers, "Content-Type": NDJSON if lines[1:] else JSON}
        raw = await self._core.json(request, "appended", timeout)
        counts = raw["revision"], raw["appended"], raw["duplicates"]
        return Appended(*counts, raw.get("first_offset"), raw.get("id"))

    @keeps_caller
    async def read(
        self, *, start: Start | None = None, offset: int | None = None, follow: bool = False
    ) -> AsyncGenerator[Message[T], None]:
        """Iterate over messages without consuming them. No message is missed or repeated.

        `start` is "start" (the default), "end", or a revision to begin after. To continue later,
        give the last offset plus one as `offset`.
        """
        if start is not None and offset is not None:
            raise ValueError("give start or offset, not both")
        if start == "end":  # a failover before the first message must not move the beginning
            listed = await self._core.json(
                Request("GET", path("groups", self._group, "topics")), "topics", None
            )
            ends = (
                topic["next_offset"] for topic in listed["topics"] if topic["name"] == self.name
            )
            offset = next(ends, None)
        query = {
            "follow": follow,
            "offset": offset,
            "from": (start or 0) if offset is None else None,
        }
        async with aclosing(follow_feed(self._core, self._path, TopicPosition(query))) as feed:
            async for line in feed:
                yield Message(**message_fields(line, self._shape))

    def consumer(self, name: str) -> AsyncConsumer[T]:
        """Refer to a consumer. Its `put` creates it."""
        route = path("groups", self._group, "topics", self.name, "consumers", name)
        return AsyncConsumer(self._core, self._group, route, name, self._shape)

    async def consumers(self, *, timeout: Duration | None = None) -> list[dict[str, Any]]:
        """List the consumers with their settings and counts."""
        request = Request("GET", f"{self._path}/consumers")
        return list((await self._core.json(request, "consumers", timeout))["consumers"])


class AsyncConsumer(Generic[T]):
    """A position in a topic that the group remembers."""

    def __init__(self, core: Core, group: str, route: str, name: str, shape: Shape | None) -> None:
        self._core = core
        self._group = group
        self._path = route
        self._shape = shape
        self._refused_ack = -math.inf  # when a node last refused receipts in a receive
        self.name = name

    async def _act(
        self, action: str, body: Mapping[str, Any], timeout: Duration | None, wait: float = 0
    ) -> dict[str, Any]:
        request = _once("POST", f"{self._path}/{action}", self._group, encode(present(body)))
        request.wait = wait
        needs = "acknowledged" if "ack" in body else _ANSWERS[action]
        return await self._core.json(request, needs, timeout)

    async def put(
        self,
        *,
        start: Start | None = None,
        mode: Literal["shared", "ordered"] | None = None,
        lease: Duration | None = None,
        attempts: int | None = None,
        dead_letters: str | None = None,
        filter: str | None = None,
        push: Mapping[str, Any] | None = None,
        timeout: Duration | None = None,
    ) -> dict[str, Any]:
        """Create the consumer or replace all its settings. It keeps its position."""
        settings = {"from": start, "mode": mode, "lease": optional_duration(lease), "push": push}
        settings |= {"attempts": attempts, "dead_letters": dead_letters, "filter": filter}
        request = _once("PUT", self._path, self._group, encode(present(settings)))
        return await self._core.json(request, "name", timeout)

    async def info(self, *, timeout: Duration | None = None) -> dict[str, Any]:
        """Return the settings, and counts such as waiting, leased and dead."""
        return await self._core.json(Request("GET", self._path), "name", timeout)

    async def delete(self, *, timeout: Duration | None = None) -> None:
        """Remove the consumer. The topic no longer keeps messages for it."""
        await self._core.json(_once("DELETE", self._path, self._group, None), "status", timeout)

    async def pause(self, *, timeout: Duration | None = None) -> dict[str, Any]:
        """Stop deliveries until `resume`."""
        return await self._act("pause", {}, timeout)

    async def resume(self, *, timeout: Duration | None = None) -> dict[str, Any]:
        """Continue deliveries."""
        return await self._act("resume", {}, timeout)

    async def seek(self, start: Start, *, timeout: Duration | None = None) -> dict[str, Any]:
        """Move the consumer, to repeat or skip messages. Earlier receipts become invalid."""
        return await self._act("seek", {"from": start}, timeout)

    async def redrive(
        self, *, limit: int | None = None, timeout: Duration | None = None
    ) -> dict[str, Any]:
        """Deliver dead letters again. The answer has their `count`. Repeat it while `more`."""
        return await self._act("redrive", {"max": limit}, timeout)

    async def dead(
        self, *, offset: int = 0, limit: int = 100, timeout: Duration | None = None
    ) -> dict[str, Any]:
        """List dead `messages` as plain JSON. If `more`, go on with the last offset plus one."""
        request = Request("GET", f"{self._path}/dead", {"offset": offset, "limit": limit})
        return await self._core.json(request, "messages", timeout)

    async def discard(self, *offsets: int, timeout: Duration | None = None) -> None:
        """Delete the dead messages at up to 1,000 offsets, all or none."""
        if offsets:
            await self._act("discard", {"offsets": offsets}, timeout)

    async def receive(
        self,
        *,
        limit: int = 1,
        wait: Duration = 0,
        lease: Duration | None = None,
        timeout: Duration | None = None,
    ) -> list[Delivery[T]]:
        """Lease messages, and `wait` for the first one. Most programs use `work` instead."""
        body = {"max": limit, "wait": optional_duration(wait), "lease": optional_duration(lease)}
        return self._deliveries(await self._act("receive", body, timeout, seconds(wait)))

    async def ack_and_receive(
        self,
        *receipts: str,
        limit: int = 1,
        wait: Duration = 0,
        lease: Duration | None = None,
        timeout: Duration | None = None,
    ) -> tuple[list[Delivery[T]], list[str]]:
        """`ack` and then `receive`, in one request. Return the messages and the lost receipts.

        The other receipts have taken effect unless it raises. With receipts, it doesn't wait for
        messages. If only the receive is refused, as in a closed update window, it returns no
        messages, and the next call without receipts raises the reason.
        """
        if not receipts:
            return await self.receive(limit=limit, wait=wait, lease=lease, timeout=timeout), []
        consumer = pinned(self)
        doubt, lost = False, []
        if time.monotonic() - self._refused_ack > _OLDER_NODE_TIME:
            body = {"max": limit, "lease": optional_duration(lease), "ack": receipts}
            try:
                raw = await consumer._act("receive", body, timeout)
            except Problem as problem:
                if problem.code != "malformed" or not refused_at(problem, "/ack"):
                    raise
                doubt = problem.outcome == "unknown"
            else:
                return self._deliveries(raw), list(raw.get("lost") or ())
            self._refused_ack = time.monotonic()
        try:
            await consumer.ack(*receipts, timeout=timeout)
        except LockstepError as error:
            if doubt:
                raise _doubted_ack(error) from None
            if not isinstance(error, LeaseLost):
                raise
            lost = error.receipts
        with suppress(Problem, Unavailable):  # these would deny the acknowledgements
            return await consumer.receive(limit=limit, lease=lease, timeout=timeout), lost
        return [], lost

    def _deliveries(self, raw: Mapping[str, Any]) -> list[Delivery[T]]:
        granted = parse_duration(raw["lease"])
        return [
            Delivery(
                **message_fields(message, self._shape, "applied"),
                receipt=message["receipt"],
                attempt=message["attempt"],
                lease=granted,
            )
            for message in raw["messages"]
        ]

    async def ack(self, *receipts: str, timeout: Duration | None = None) -> None:
        """Mark messages as done. Like the next three methods, it may raise LeaseLost."""
        if receipts:
            await self._act("ack", {"receipts": receipts}, timeout)

    async def retry(
        self,
        *receipts: str,
        after: Duration | None = None,
        reason: str | None = None,
        timeout: Duration | None = None,
    ) -> None:
        """Give messages back, to be delivered again. Dead letters keep the reason."""
        if receipts:
            reason = reason and reason.encode(errors="replace").decode()  # half a character
            body = {"receipts": receipts, "after": optional_duration(after), "reason": reason}
            await self._act("retry", body, timeout)

    async def release(
        self, *receipts: str, after: Duration | None = None, timeout: Duration | None = None
    ) -> None:
        """Give back messages whose work has not begun. It uses up none of their attempts."""
        if receipts:
            body = {"receipts": receipts, "after": optional_duration(after), "count": False}
            await self._act("retry", body, timeout)

    async def extend(
        self, *receipts: str, lease: Duration | None = None, timeout: Duration | None = None
    ) -> None:
        """Renew leases from now on."""
        if receipts:
            body = {"receipts": receipts, "lease": optional_duration(lease)}
            await self._act("extend", body, timeout)

    async def work(
        self,
        handle: Callable[[Delivery[T]], Awaitable[object]],
        *,
        stop: Stop | None = None,
        concurrency: int = 1,
        batch: int = 1,
        fetch_ahead: bool = False,
        grace: Duration = GRACE,
        backoff: Callable[[int], float] = doubling,
        on_error: Callable[[Exception], object] | None = None,
    ) -> None:
        """Call `handle` for each message, until `stop` is set or this task is cancelled.

        A message is acknowledged if the handler returns, and retried after `backoff(attempt)`
        seconds if it raises. Leases are renewed meanwhile. A handler that loses its lease is
        cancelled. When it stops, the worker finishes its messages for up to `grace`.

        With `fetch_ahead`, it receives the next batch while it handles the present one. No other
        worker gets those messages meanwhile, and a crash costs them an attempt. A clean stop gives
        them back.

        It waits out outages, and raises only if repeating can't help. Other errors go to
        `on_error`, or to the logger "lockstep".
        """
        worker = Worker(
            self._core.runtime, pinned(self), handle, batch, fetch_ahead, backoff, on_error
        )
        await worker.run(concurrency, stop, grace)
