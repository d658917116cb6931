"""The blocking client. Its classes run the methods of their async twins with `_threads`."""

from __future__ import annotations

import functools
from collections.abc import (
    AsyncGenerator,
    Awaitable,
    Callable,
    Coroutine,
    Generator,
    Iterable,
    Iterator,
)
from contextlib import AbstractContextManager
from typing import Any, Concatenate, Generic, ParamSpec, TypeVar

from ._answers import FileInfo, Read
from ._certify import AsyncAttempt, Backoff, Certified, Writes, advised
from ._client import AsyncClient, BaseClient
from ._download import AsyncDownload
from ._environment import OWN_GROUP
from ._files import AsyncFiles
from ._group import ATTEMPTS, STALL, WINDOW, AsyncGroup
from ._handlers import refuse_unrunnable
from ._ledger import Line
from ._messages import Appended, Delivery, Message, NewMessage
from ._runtime import Stop
from ._sql import AsyncSQLRows, Column, Params
from ._stream import AsyncStream
from ._task import LEASE, AsyncTask, Held
from ._threads import Threads, run
from ._topic import AsyncConsumer, AsyncTopic, Start
from ._transaction import AsyncTx, Finished
from ._values import Duration, Key, Shape
from ._work import GRACE, doubling

P = ParamSpec("P")
T = TypeVar("T")
R = TypeVar("R")


def _begin(
    method: Callable[Concatenate[Any, P], R], twin: Any, /, *args: P.args, **kwargs: P.kwargs
) -> R:
    """Call a twin's method. Wrong arguments must name the class that the program uses."""
    try:
        return method(twin, *args, **kwargs)
    except TypeError as error:
        if str(error).startswith(f"{method.__qualname__}()"):
            raise TypeError(str(error).removeprefix("Async")) from None
        raise


def _blocking(
    method: Callable[Concatenate[Any, P], Coroutine[Any, Any, R]],
) -> Callable[Concatenate[Any, P], R]:
    """Make a method with the same parameters and documentation that waits for the result."""

    @functools.wraps(method)
    def call(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> R:
        return run(_begin(method, self._twin, *args, **kwargs))

    return call


def _iterating(
    method: Callable[Concatenate[Any, P], AsyncGenerator[R, None]],
) -> Callable[Concatenate[Any, P], Generator[R, None, None]]:
    """Do the same for a method that returns an iterator."""

    @functools.wraps(method)
    def call(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> Generator[R, None, None]:
        return _iterate(_begin(method, self._twin, *args, **kwargs))

    return call


def _iterate(items: AsyncGenerator[R, None]) -> Generator[R, None, None]:
    try:
        while True:
            try:
                item = run(items.__anext__())
            except StopAsyncIteration:
                return
            yield item
    finally:
        run(items.aclose())


def _awaitable(function: Callable[[T], R]) -> Callable[[T], Awaitable[R]]:
    """Adapt a function of the program. The twin checks its result."""
    refuse_unrunnable(function, blocking=True)

    async def call(argument: T) -> R:
        return function(argument)

    return call


class Client(BaseClient):
    """A client whose calls block. Threads may share it, and it stays usable after a fork."""

    _runtime = Threads

    @property
    def _twin(self) -> AsyncClient:
        twin = AsyncClient.__new__(AsyncClient)
        twin._core = self._core
        return twin

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def group(self, name: str = OWN_GROUP) -> Group:
        """Refer to a group, by default the task's own in LOCKSTEP_GROUP. This sends no request."""
        return Group(self._twin.group(name))

    def task(self, name: str, *, group: str | None = None) -> Task:
        """Refer to a task. `group` is needed for the tasks that every group has."""
        return Task(self._twin.task(name, group=group))

    close = _blocking(AsyncClient.close)
    tasks = _blocking(AsyncClient.tasks)
    session = _blocking(AsyncClient.session)
    request = _blocking(AsyncClient.request)


class Group:
    """A group of the cluster. `timeout` limits a call with all its attempts."""

    def __init__(self, twin: AsyncGroup) -> None:
        self._twin = twin
        self.name = twin.name
        self.files = Files(twin.files)

    call = _blocking(AsyncGroup.call)
    transact = _blocking(AsyncGroup.transact)
    execute = _blocking(AsyncGroup.execute)
    outcome = _blocking(AsyncGroup.outcome)
    across = _blocking(AsyncGroup.across)
    commit = _blocking(AsyncGroup.commit)
    abort = _blocking(AsyncGroup.abort)
    transact_many = _iterating(AsyncGroup.transact_many)
    query = _blocking(AsyncGroup.query)
    query_pages = _iterating(AsyncGroup.query_pages)
    row = _blocking(AsyncGroup.row)
    page = _blocking(AsyncGroup.page)
    rows = _iterating(AsyncGroup.rows)
    sql = _blocking(AsyncGroup.sql)
    watch = _iterating(AsyncGroup.watch)
    watch_sql = _iterating(AsyncGroup.watch_sql)
    changes = _iterating(AsyncGroup.changes)
    topics = _blocking(AsyncGroup.topics)

    def transaction(
        self, work: Callable[[Tx], T], *, id: str | None = None, timeout: Duration | None = None
    ) -> Finished[T]:
        """Run `work` as one SQL transaction. It may run again. See AsyncGroup.transaction."""
        adapted = _awaitable(work)
        return run(self._twin.transaction(lambda tx: adapted(Tx(tx)), id=id, timeout=timeout))

    def certify(
        self,
        compute: Callable[[Attempt], T],
        *,
        read: Read | None = None,
        attempts: int = ATTEMPTS,
        backoff: Backoff = advised,
        timeout: Duration | None = None,
    ) -> Certified[T]:
        """Let `compute` read rows and say what to write. See AsyncGroup.certify."""
        adapted = _awaitable(compute)
        return run(
            self._twin.certify(
                lambda attempt: adapted(Attempt(attempt)),
                read=read,
                attempts=attempts,
                backoff=backoff,
                timeout=timeout,
            )
        )

    def stream(
        self, *, ordered: bool = False, window: int = WINDOW, stall: Duration = STALL
    ) -> Stream:
        """Return a stream of transactions. See AsyncGroup.stream."""
        return Stream(self._twin.stream(ordered=ordered, window=window, stall=stall))

    def sql_stream(
        self,
        sql: str,
        params: Params | None = None,
        *,
        read: Read | None = None,
        timeout: Duration | None = None,
    ) -> SQLRows:
        """Run a statement whose result may have any length. Only `timeout` limits its time."""
        return SQLRows(self._twin.sql_stream(sql, params, read=read, timeout=timeout))

    def topic(self, name: str, *, shape: Shape | None = None) -> Topic[Any]:
        """Refer to a topic. `shape` decodes the values of its messages."""
        return Topic(self._twin.topic(name, shape=shape))


class Tx:
    """The statements of one call of a transaction function."""

    def __init__(self, twin: AsyncTx) -> None:
        self._twin = twin
        self.id = twin.id

    sql = _blocking(AsyncTx.sql)
    execute = _blocking(AsyncTx.execute)

    def nested(self) -> AbstractContextManager[None]:
        """Undo the statements of a `with` block if it raises. The transaction can then go on."""
        return self._twin.nested()


class Attempt(Writes):
    """One attempt of `certify`."""

    def __init__(self, twin: AsyncAttempt) -> None:
        super().__init__(twin._draft)
        self._twin = twin

    def row(self, table: str, key: Key, *, shape: Shape | None = None) -> Any:
        """Return a row or None, and make the writes depend on that being unchanged."""
        return run(self._twin.row(table, key, shape=shape))


class Stream:
    """Sends transactions, and returns their answers in the order sent. See AsyncStream.

    Use it in `with`. One thread may send while another one receives.
    """

    def __init__(self, twin: AsyncStream) -> None:
        self._twin = twin

    def __enter__(self) -> Stream:
        return self

    def __exit__(self, kind: type[BaseException] | None, *exception: object) -> None:
        run(self._twin.__aexit__(kind))

    def __iter__(self) -> Iterator[Line]:
        return iter(self.receive, None)

    def close_send(self) -> None:
        """Say that no more lines follow. The remaining answers can still be received."""
        self._twin.close_send()

    send = _blocking(AsyncStream.send)
    receive = _blocking(AsyncStream.receive)
    close = _blocking(AsyncStream.close)


class SQLRows:
    """A result of any length. Enter it with `with`, and iterate. See AsyncSQLRows."""

    revision: int
    columns: list[Column]

    def __init__(self, twin: AsyncSQLRows) -> None:
        self._twin = twin

    def __enter__(self) -> SQLRows:
        run(self._twin.__aenter__())
        self.revision, self.columns = self._twin.revision, self._twin.columns
        return self

    def __exit__(self, *exception: object) -> None:
        run(self._twin.__aexit__())

    def __iter__(self) -> SQLRows:
        return self

    def __next__(self) -> tuple[Any, ...]:
        try:
            return run(self._twin.__anext__())
        except StopAsyncIteration:
            raise StopIteration from None


class Files:
    """A group's files."""

    def __init__(self, twin: AsyncFiles) -> None:
        self._twin = twin

    put = _blocking(AsyncFiles.put)
    stat = _blocking(AsyncFiles.stat)
    remove = _blocking(AsyncFiles.remove)
    list = _iterating(AsyncFiles.list)
    uploads = _iterating(AsyncFiles.uploads)
    cancel_upload = _blocking(AsyncFiles.cancel_upload)

    def get(
        self,
        path: str,
        *,
        offset: int = 0,
        length: int | None = None,
        if_match: str | None = None,
        read: Read | None = None,
        timeout: Duration | None = None,
    ) -> Download:
        """Return a download, which begins when it is entered. See AsyncFiles.get."""
        return Download(
            self._twin.get(
                path, offset=offset, length=length, if_match=if_match, read=read, timeout=timeout
            )
        )


class Download:
    """A file's content. Enter it with `with`, and iterate or `read`. See AsyncDownload."""

    info: FileInfo

    def __init__(self, twin: AsyncDownload) -> None:
        self._twin = twin

    def __enter__(self) -> Download:
        self.info = run(self._twin.__aenter__()).info
        return self

    def __exit__(self, *exception: object) -> None:
        run(self._twin.__aexit__())

    def __iter__(self) -> Download:
        return self

    def __next__(self) -> bytes:
        try:
            return run(self._twin.__anext__())
        except StopAsyncIteration:
            raise StopIteration from None

    read = _blocking(AsyncDownload.read)


class Topic(Generic[T]):
    """An ordered list of messages that a group's schema declares."""

    def __init__(self, twin: AsyncTopic[T]) -> None:
        self._twin = twin
        self.name = twin.name

    def append(
        self,
        value: T,
        *,
        key: str | None = None,
        id: str | None = None,
        delay: Duration | None = None,
        timeout: Duration | None = None,
    ) -> Appended:
        """Append a message. After an unknown outcome, appending again is safe only with `id`."""
        return run(self._twin.append(value, key=key, id=id, delay=delay, timeout=timeout))

    def append_many(
        self,
        messages: Iterable[NewMessage[T]],
        *,
        id: str | None = None,
        timeout: Duration | None = None,
    ) -> Appended:
        """Append all messages or none. The same messages under the same id are appended once."""
        return run(self._twin.append_many(messages, id=id, timeout=timeout))

    def read(
        self, *, start: Start | None = None, offset: int | None = None, follow: bool = False
    ) -> Generator[Message[T], None, None]:
        """Iterate over messages without consuming them. See AsyncTopic.read."""
        return _iterate(self._twin.read(start=start, offset=offset, follow=follow))

    def consumer(self, name: str) -> Consumer[T]:
        """Refer to a consumer. Its `put` creates it."""
        return Consumer(self._twin.consumer(name))

    consumers = _blocking(AsyncTopic.consumers)


class Consumer(Generic[T]):
    """A position in a topic that the group remembers."""

    def __init__(self, twin: AsyncConsumer[T]) -> None:
        self._twin = twin
        self.name = twin.name

    put = _blocking(AsyncConsumer.put)
    info = _blocking(AsyncConsumer.info)
    delete = _blocking(AsyncConsumer.delete)
    pause = _blocking(AsyncConsumer.pause)
    resume = _blocking(AsyncConsumer.resume)
    seek = _blocking(AsyncConsumer.seek)
    redrive = _blocking(AsyncConsumer.redrive)
    dead = _blocking(AsyncConsumer.dead)
    discard = _blocking(AsyncConsumer.discard)
    ack = _blocking(AsyncConsumer.ack)
    retry = _blocking(AsyncConsumer.retry)
    release = _blocking(AsyncConsumer.release)
    extend = _blocking(AsyncConsumer.extend)

    def receive(
        self,
        *,
        limit: int = 1,
        wait: Duration = 0,
        lease: Duration | None = None,
        timeout: Duration | None = None,
    ) -> list[Delivery[T]]:
        """Lease messages, and `wait` for the first one. Most programs use `work` instead."""
        return run(self._twin.receive(limit=limit, wait=wait, lease=lease, timeout=timeout))

    def ack_and_receive(
        self,
        *receipts: str,
        limit: int = 1,
        wait: Duration = 0,
        lease: Duration | None = None,
        timeout: Duration | None = None,
    ) -> tuple[list[Delivery[T]], list[str]]:
        """`ack` and then `receive`, in one request. See AsyncConsumer.ack_and_receive."""
        both = self._twin.ack_and_receive
        return run(both(*receipts, limit=limit, wait=wait, lease=lease, timeout=timeout))

    def work(
        self,
        handle: Callable[[Delivery[T]], object],
        *,
        stop: Stop | None = None,
        concurrency: int = 1,
        batch: int = 1,
        fetch_ahead: bool = False,
        grace: Duration = GRACE,
        backoff: Callable[[int], float] = doubling,
        on_error: Callable[[Exception], object] | None = None,
    ) -> None:
        """Call `handle` in threads, until `stop` is set or Ctrl-C. See AsyncConsumer.work.

        Threads can't be interrupted. A long handler should raise when `delivery.cancelled` is set.
        """
        run(
            self._twin.work(
                _awaitable(handle),
                stop=stop,
                concurrency=concurrency,
                batch=batch,
                fetch_ahead=fetch_ahead,
                grace=grace,
                backoff=backoff,
                on_error=on_error,
            )
        )


class Task:
    """A task that the cluster assigns to nodes. Its methods return the server's documents."""

    def __init__(self, twin: AsyncTask) -> None:
        self._twin = twin
        self.name = twin.name

    info = _blocking(AsyncTask.info)
    wait = _blocking(AsyncTask.wait)
    put = _blocking(AsyncTask.put)
    delete = _blocking(AsyncTask.delete)
    release = _blocking(AsyncTask.release)

    def hold(
        self,
        node: str,
        work: Callable[[Held], object],
        *,
        stop: Stop | None = None,
        lease: Duration = LEASE,
        on_error: Callable[[Exception], object] | None = None,
    ) -> None:
        """Call `work` in a thread whenever the task is assigned to the node. See AsyncTask.hold.

        Threads can't be interrupted. The work must return when `held.cancelled` is set.
        """
        run(self._twin.hold(node, _awaitable(work), stop=stop, lease=lease, on_error=on_error))
