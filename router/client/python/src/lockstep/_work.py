"""Handles a consumer's messages, renews their leases and stops cleanly."""

from __future__ import annotations

import enum
import inspect
import math
import time
from asyncio import CancelledError, wait_for
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from ._core import log
from ._errors import LeaseLost, LockstepError, Problem, Unavailable
from ._handlers import Listener, complete, refuse_unrunnable
from ._messages import Delivery
from ._retry import FIRST_PAUSE, LONGEST_PAUSE, jitter
from ._runtime import POLL, Job, Runtime, Stop
from ._stall import watched
from ._values import Duration, positive, seconds

if TYPE_CHECKING:
    from ._topic import AsyncConsumer

GRACE = 20.0  # Kubernetes kills a process after 30 seconds
# Stopping waits for a receive, because a node could lease messages to an abandoned request.
_RECEIVE_WAIT = 2.0
_LAST_REQUEST = 3.0  # how long a stopping worker waits for a request beyond its normal end
_LONGEST_BACKOFF = 300.0
_LONGEST_DELAY = 366 * 86400.0  # that a group accepts
_RENEWALS = 3  # per lease
_MAX_REASON = 1000  # bytes


class _Result(enum.Enum):
    ACKNOWLEDGED = enum.auto()


ACKNOWLEDGED: Final = _Result.ACKNOWLEDGED
"""A handler returns this if its transaction has acknowledged the message with an ack step."""


def doubling(attempt: int) -> float:
    """Return up to a second after the first attempt, doubling up to five minutes."""
    return jitter(min(2.0 ** min(attempt - 1, 16), _LONGEST_BACKOFF))


def _reason(failure: Exception) -> str:
    text = type(failure).__name__
    with suppress(Exception):  # the exception's __str__ may fail
        text += f": {failure}"
    return text.encode(errors="replace")[:_MAX_REASON].decode(errors="ignore")


def receipts_lost(lost: list[str], of: int) -> LeaseLost:
    """Return the error that ack raises for these lost receipts."""
    error = LeaseLost(f"{len(lost)} of {of} receipts are no longer valid", code="lease_lost")
    error.status, error.raw = 409, {"receipts": lost}
    error.outcome = "applied" if len(lost) < of else "not_applied"
    return error


class Worker:
    """Runs lanes. Each of them receives and handles one batch after another."""

    def __init__(
        self,
        runtime: Runtime,
        consumer: AsyncConsumer[Any],
        handle: Callable[[Delivery[Any]], Awaitable[object]],
        batch: int,
        fetch_ahead: bool,
        backoff: Callable[[int], float],
        on_error: Callable[[Exception], object] | None,
    ) -> None:
        positive("batch", batch)
        refuse_unrunnable(handle, blocking=False)
        self.runtime = runtime
        self.consumer = consumer
        self.handle = handle
        self.out_of_time = False
        self._backoff = backoff
        self._size = batch
        self._fetch_ahead = fetch_ahead
        self._on_error = on_error and Listener(runtime, on_error, self._fail)
        self._monitor = runtime.monitor()
        self._stopping = False
        self._warned = False
        self._raised: list[Exception] = []  # by on_error, while an answer was decoded, or fenced
        self._batches: dict[int, list[_Batch]] = {}  # those that are open, by lane

    def report(self, what: str, error: Exception) -> None:
        if self._on_error:
            try:
                self._on_error.tell(error)
            except Exception as raised:
                self._fail(raised)
        else:
            details = None if isinstance(error, LockstepError) else error
            log.warning("consumer %s, %s: %s", self.consumer.name, what, error, exc_info=details)

    def failed(self, what: str, error: LockstepError) -> None:
        """Handle the error of one of the worker's own requests."""
        if error.fenced:  # the task has another holder, so no handler may go on
            self._fail(error)
            self._cancel_handlers()
        else:
            self.report(what, error)

    def _cancel_handlers(self) -> None:
        self.out_of_time = True
        for batches in list(self._batches.values()):
            for batch in list(batches):
                batch.cancel_handlers()

    def _fail(self, raised: Exception) -> None:
        """Stop the worker, which first settles its messages."""
        with self._monitor:
            self._raised.append(raised)
            self._stopping = True

    def delay(self, attempt: int) -> float:
        """Return a backoff that the group accepts. Otherwise the message would stay leased."""
        try:
            delay = float(min(max(seconds(self._backoff(attempt)), 0), _LONGEST_DELAY))
            if math.isnan(delay):
                raise ValueError("backoff returned nan: return a number of seconds")
        except Exception as error:
            self.report("computing the backoff", error)
            return doubling(attempt)
        return delay

    async def run(self, concurrency: int, stop: Stop | None, grace: Duration) -> None:
        positive("concurrency", concurrency)
        if seconds(grace) < 0:
            raise ValueError(f"grace is {grace!r}: give 0 or more")
        if self.runtime.blocking or inspect.iscoroutinefunction(self.handle):
            await self._run(concurrency, stop, grace)
        else:
            with watched(self.handle, self._renew_stalled) as self.handle:
                await self._run(concurrency, stop, grace)

    async def _renew_stalled(self) -> None:
        for batches in self._batches.values():
            for batch in batches:
                if await batch.renew_stalled() and not self._warned:
                    self._warned = True
                    log.warning(
                        "consumer %s: the handler blocks the event loop, so other messages may "
                        "lose their leases; pass lambda d: asyncio.to_thread(handler, d)",
                        self.consumer.name,
                    )

    async def _run(self, concurrency: int, stop: Stop | None, grace: Duration) -> None:
        lanes = [Job(self.runtime, self._monitor, self._lane(n, stop)) for n in range(concurrency)]

        def ending() -> bool:
            return any(lane.done for lane in lanes) or bool(stop and stop.is_set())

        try:
            while not await self._monitor.until(ending, time.monotonic() + POLL if stop else None):
                pass
        finally:
            await self._stop(lanes, seconds(grace))
            if self._on_error:
                await self._on_error.end()
        for lane in lanes:
            if lane.error is not None and not isinstance(lane.error, CancelledError):
                raise lane.error
        if self._raised:
            raise self._raised[0]

    async def _stop(self, lanes: list[Job[None]], grace: float) -> None:
        def cancel_receives() -> None:
            for n, lane in enumerate(lanes):
                if n not in self._batches:
                    lane.cancel()

        def ended() -> bool:
            return all(lane.done for lane in lanes)

        began, receiving = time.monotonic(), _RECEIVE_WAIT + _LAST_REQUEST
        steps = [(receiving, cancel_receives), (grace, self._cancel_handlers)]
        with self._monitor:
            self._stopping = True
        try:
            for after, step in sorted(steps, key=lambda step: step[0]):
                await self._monitor.until(ended, began + after)
                step()
            await self._monitor.until(ended, began + max(receiving, grace + _LAST_REQUEST))
        finally:
            self._cancel_handlers()
            for lane in lanes:
                lane.cancel()
        await self._monitor.until(ended)

    async def _lane(self, n: int, stop: Stop | None) -> None:
        while not self._told_to_stop(stop):
            try:
                deliveries = await self.consumer.receive(limit=self._size, wait=_RECEIVE_WAIT)
            except LockstepError as error:
                if not error.retryable and not error.fenced:
                    raise
                self.failed("receiving", error)
                pause = jitter(LONGEST_PAUSE)
                await self._monitor.until(lambda: self._stopping, time.monotonic() + pause)
                continue
            if deliveries:
                batches = self._batches[n] = [_Batch(self, deliveries)]
                try:
                    await self._drain(batches, stop)
                finally:
                    del self._batches[n]
                    for batch in batches:
                        await batch.close()

    def _told_to_stop(self, stop: Stop | None) -> bool:
        return self._stopping or bool(stop and stop.is_set())

    async def _drain(self, batches: list[_Batch], stop: Stop | None) -> None:
        """Handle the only open batch, and further ones as long as they come without waiting."""
        present: _Batch | None = batches[0]
        handled = None  # not acknowledged yet
        while present:
            following = None
            if self._fetch_ahead:
                fetch = self._fetch(batches, handled, stop)
                fetching = Job(self.runtime, self.runtime.monitor(), fetch)
                try:
                    await present.process()
                    await fetching.join()
                finally:
                    await fetching.end()
                following = fetching.result()
            else:
                await present.process()
            if following and self._told_to_stop(stop):
                await present.acknowledge()  # first, because there may be no time for both
                await following.release()
                following = None
            handled = present if following else None
            # Further messages may wait for these acknowledgements.
            present = following or await self._fetch(batches, present, stop)

    async def _fetch(
        self, batches: list[_Batch], handled: _Batch | None, stop: Stop | None
    ) -> _Batch | None:
        """Acknowledge and close a batch, and open the next one if there are messages now."""
        done, following = handled.done if handled else [], None
        if not self._told_to_stop(stop) and (done or self._fetch_ahead):
            try:
                deliveries, lost = await self.consumer.ack_and_receive(*done, limit=self._size)
            except (Problem, Unavailable) as error:  # if it lasts, the next receive ends the worker
                self.failed("acknowledging" if done else "fetching ahead", error)
            except Exception as error:  # such as a wrong shape
                self._fail(error)
            else:
                if deliveries:
                    batches.append(following := _Batch(self, deliveries))
                if lost:
                    self.report("acknowledging", receipts_lost(lost, len(done)))
        elif handled:
            await handled.acknowledge()
        if handled:
            batches.remove(handled)
            await handled.close()
        return following


class _Batch:
    """The messages of one receive. Their leases are renewed until it is closed."""

    def __init__(self, worker: Worker, deliveries: list[Delivery[Any]]) -> None:
        self._worker = worker
        self._consumer = worker.consumer
        self._deliveries = deliveries
        self._monitor = worker.runtime.monitor()
        self._leased = {delivery.receipt: delivery for delivery in deliveries}
        self.done: list[str] = []  # handled, and not yet acknowledged
        self._shared: bool | None = None
        self._lease = deliveries[0].lease.total_seconds()
        self._expires = time.monotonic() + self._lease
        self._renewing = Job(worker.runtime, self._monitor, self._renew())

    def cancel_handlers(self) -> None:
        for delivery in self._deliveries:
            delivery.cancelled.set()

    def _drop(self, *receipts: str, lost: bool = False) -> None:
        with self._monitor:
            for receipt in receipts:
                if (delivery := self._leased.pop(receipt, None)) and lost:
                    delivery.cancelled.set()

    def _receipts(self) -> list[str]:
        with self._monitor:
            return list(self._leased)

    async def process(self) -> None:
        """Handle the messages in order. Those in `done` are left to the next receive."""
        for delivery in self._deliveries:
            if self._worker.out_of_time or not await self._handle(delivery):
                await self.release()
                return

    async def release(self) -> None:
        """Give back the messages whose work has not begun."""
        await self.acknowledge()
        await self._give_back(self._consumer.release(*self._receipts()))
        self._drop(*self._receipts())

    async def close(self) -> None:
        self._drop(*self._receipts())
        await self._renewing.end()
        if isinstance(self._renewing.error, Exception):
            raise self._renewing.error

    async def _handle(self, delivery: Delivery[Any]) -> bool:
        """Handle one message, and report whether the next one may follow."""
        worker, receipt, failure = self._worker, delivery.receipt, None
        if not delivery.cancelled.is_set():
            try:
                work = partial(complete, worker.runtime, worker.handle, delivery)
                result = await worker.runtime.call_program(work, delivery._cancellation)
            except Exception as error:
                failure = error
            else:
                if result is ACKNOWLEDGED:
                    self._drop(receipt)
                else:
                    self.done.append(receipt)
                return True
        await self.acknowledge()  # first, or an ordered consumer would repeat these too
        what = f"message {delivery.id}, attempt {delivery.attempt}"
        if worker.out_of_time:
            # It counts, or a message that hangs its handler would never be dead.
            if failure is not None:
                await self._give_back(self._consumer.retry(receipt, reason="the worker stopped"))
                self._drop(receipt)
            return False
        if failure is None or delivery.cancelled.is_set():
            lost = LeaseLost(f"another worker may have message {delivery.id}", code="lease_lost")
            lost.raw, lost.__cause__ = {"receipts": [receipt]}, failure
            worker.report(what, lost)
        else:
            worker.report(what, failure)
            reason, after = _reason(failure), worker.delay(delivery.attempt)
            await self._give_back(self._consumer.retry(receipt, after=after, reason=reason))
            self._drop(receipt)
        is_last = worker.out_of_time or delivery is self._deliveries[-1]
        return not is_last and await self._is_shared()

    async def acknowledge(self) -> None:
        done, self.done = self.done, []
        try:
            await self._consumer.ack(*done)
        except LockstepError as error:
            self._worker.failed("acknowledging", error)
        self._drop(*done)

    async def _give_back(self, request: Awaitable[None]) -> None:
        try:
            await request
        except LeaseLost:
            pass  # the group has already taken them back
        except LockstepError as error:
            self._worker.failed("giving messages back", error)

    async def _is_shared(self) -> bool:
        if self._shared is None:
            try:
                self._shared = (await self._consumer.info())["mode"] == "shared"
            except LockstepError:
                self._shared = False  # keeping the order is the safe choice
        return self._shared

    async def renew_stalled(self) -> bool:
        """Renew from another thread, and report whether it was due. `_renew` reports failures."""
        sent, lease = time.monotonic(), self._lease
        left = self._expires - sent
        if not 0 < left < lease - lease / _RENEWALS:
            return False
        with suppress(Exception):
            with suppress(LeaseLost):  # the others were extended
                await wait_for(
                    self._consumer.extend(*self._leased, lease=lease, timeout=left), left
                )
            self._expires = sent + lease
        return True

    async def _renew(self) -> None:
        """Extend the leases. After a whole lease without success, others may have the messages."""
        lease = self._lease
        while True:
            due = min(time.monotonic() + max(lease / _RENEWALS, FIRST_PAUSE), self._expires)
            if await self._monitor.until(lambda: not self._leased, due):
                return
            sent, expires = time.monotonic(), self._expires
            if sent >= expires:
                self._drop(*self._receipts(), lost=True)
                return
            try:
                await self._consumer.extend(*self._receipts(), lease=lease, timeout=expires - sent)
            except LeaseLost as error:
                self._drop(*error.receipts, lost=True)
            except LockstepError as error:
                self._worker.failed("renewing leases", error)
                continue
            self._expires = max(self._expires, sent + lease)
