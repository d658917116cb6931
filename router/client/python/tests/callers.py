"""The driver of TestEveryCallKeepsItsCaller in ../../conformance, which describes the plan.

Each call has a task. With the blocking client, that task has a thread and a loop of its own.
"""

import asyncio
import inspect
import json
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, aclosing, closing
from contextvars import ContextVar
from functools import partial
from itertools import islice

import lockstep

PLAN = json.load(sys.stdin)
BLOCKING = sys.argv[1] == "blocking"
SELECT = "select n from notes where owner = ?"
SEND_NOTHING = {"close", "from_environment", "servers", "group", "task", "topic", "consumer"}
visits = ContextVar("visits", default=None)


def token():
    visit = visits.get()
    return visit.pop("first", visit["later"]) if visit else PLAN["stranger"]


if BLOCKING:
    client = lockstep.Client(PLAN["server"], token)
else:
    client = lockstep.AsyncClient(
        PLAN["server"], headers=lambda: {"authorization": f"Bearer {token()}"}
    )
group = client.group("g")
files = group.files


def echo(mark):
    return {"procedure": "echo", "params": {"owner": mark}}


def work(mark):
    stop = threading.Event()

    async def handle(_):
        stop.set()

    consumer = group.topic(mark).consumer("worker")
    return consumer.work((lambda _: stop.set()) if BLOCKING else handle, stop=stop)


def hold(mark):
    failures = []  # there is no such task, so it asks again

    def on_error(error):
        failures.append(error)
        if len(failures) == 2:
            raise error

    return client.task(mark).hold("n1", print, lease=12, on_error=on_error)


def long_calls(mark):
    return {
        "Group.call": partial(group.call, "echo", {"owner": mark}),
        "Group.transact": partial(group.transact, echo(mark)),
        "Group.execute": partial(group.execute, [lockstep.Statement(SELECT, [mark])]),
        "Group.transaction": partial(
            group.transaction, lambda tx: tx.sql(SELECT, [mark]), id=lockstep.new_id()
        ),
        "Group.certify": partial(group.certify, lambda tx: tx.row("notes", (mark, 0))),
        "Group.stream": group.stream,
        "Group.transact_many": partial(group.transact_many, [echo(mark)] * 2, window=1),
        "Group.query": partial(group.query, echo(mark)),
        "Group.query_pages": partial(
            group.query_pages, echo(mark) | {"procedure": "list"}, page_size=1
        ),
        "Group.row": partial(group.row, "notes", (mark, 0)),
        "Group.page": partial(group.page, "notes", prefix=mark),
        "Group.rows": partial(group.rows, "notes", prefix=mark, page_size=1),
        "Group.sql": partial(group.sql, SELECT, [mark]),
        "Group.sql_stream": partial(group.sql_stream, SELECT, [mark]),
        "Group.watch": partial(group.watch, echo(mark)),
        "Group.watch_sql": partial(group.watch_sql, SELECT, [mark], stop=threading.Event()),
        "Group.changes": partial(group.changes, after=0, follow=False, topics=[mark]),
        "Files.put": partial(files.put, f"{mark}/new", bytes(300_000)),
        "Files.get": partial(files.get, f"{mark}/0"),
        "Files.list": partial(files.list, mark, page_size=1),
        "Files.uploads": partial(files.uploads, mark),
        "Topic.read": partial(group.topic(mark).read, start="end"),
        "Consumer.work": partial(work, mark),
    }


def short_calls(mark):
    """A node may refuse these."""
    topic, task = group.topic(mark), client.task(mark)
    spare = topic.consumer("spare")
    calls = {
        "Client.tasks": partial(client.tasks, group=mark),
        "Client.session": partial(client.session, role=mark),
        "Task.hold": partial(hold, mark),
    }
    for handle, names, *arguments in [
        (client, "request", "GET", f"/v1/groups/{mark}"),
        (group, "outcome commit abort", mark),
        (group, "across", [{"group": "g", **echo(mark)}]),
        (client.group(mark), "topics"),
        (files, "stat remove", mark),
        (files, "cancel_upload", mark, mark),
        (topic, "append", 1),
        (topic, "append_many", [lockstep.NewMessage(1)]),
        (topic, "consumers"),
        (spare, "put info delete pause resume redrive dead receive"),
        (spare, "ack ack_and_receive retry release extend", mark),
        (spare, "seek discard", 1),
        (task, "info delete"),
        (task, "wait release", 1),
        (task, "put", {}),
    ]:
        for name in names.split():
            calls[kind_of(handle, name)] = partial(getattr(handle, name), *arguments)
    return calls


def kind_of(handle, name):
    return f"{type(handle).__name__.removeprefix('Async')}.{name}"


def check_complete():
    kinds, topic = long_calls("t") | short_calls("t"), group.topic("t")
    for handle in client, group, files, topic, topic.consumer("c"), client.task("t"):
        for name in set(dir(type(handle))) - SEND_NOTHING:
            kind = kind_of(handle, name)
            assert name.startswith("_") or kind in kinds, f"add {kind} to the calls in this file"


async def awaited(value):
    return await value if inspect.isawaitable(value) else value


async def use(result, kind, mark):
    """Make an iterator, a download or a stream send its requests."""
    count, items = 1 if "watch" in kind else 2, []
    async with AsyncExitStack() as stack:
        if inspect.isgenerator(result):
            items = list(islice(stack.enter_context(closing(result)), count))
        elif inspect.isasyncgen(result):
            await stack.enter_async_context(aclosing(result))
            items = [await anext(result, None) for _ in range(count)]
        elif hasattr(result, "__enter__"):
            stack.enter_context(result)
        elif hasattr(result, "__aenter__"):
            await stack.enter_async_context(result)
        if kind == "Group.stream":
            await awaited(result.send(echo(mark)))
    for item in items:
        if isinstance(item, lockstep.Line) and item.error:
            raise item.error


async def ending(visitor, kind, call, long):
    visit, code = dict(visitor), "ok"
    visits.set(visit)
    try:
        result = await awaited(call())
        visit.pop("first", None)
        visits.set(None)
        await use(result, kind, visitor["mark"])
    except lockstep.LockstepError as error:
        code = error.code
    return {"kind": kind, "code": code, "long": long}


async def main():
    check_complete()
    calls = [
        ending(visitor, kind, call, table is long_calls)
        for table in (long_calls, short_calls)
        for visitor in PLAN["visitors"]
        for kind, call in table(visitor["mark"]).items()
    ]
    if BLOCKING:
        with ThreadPoolExecutor(len(calls)) as threads:
            endings = list(threads.map(asyncio.run, calls))
    else:
        endings = await asyncio.gather(*calls)
    await awaited(client.close())
    print(json.dumps(endings))


asyncio.run(main())
