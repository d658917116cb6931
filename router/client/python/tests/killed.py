"""Writes to a cluster whose nodes are being killed, until standard input closes.

    python3 killed.py SERVERS GROUP PREFIX

It calls the procedure `record` from many threads, from many tasks and through a stream. For each
key, it prints `committed KEY`, `unknown KEY` or `not_applied KEY`. It fails if the threads
or the tasks have sent no batch.
"""

import asyncio
import itertools
import sys
import threading
from collections import deque
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "src"))

from batching import watch_batches

import lockstep

# So many callers share each client that their calls travel in batches.
CALLERS = 12

servers, group, prefix = sys.argv[1:]
stop, printing, numbers = threading.Event(), threading.Lock(), itertools.count()


def keys():
    while not stop.is_set():
        yield f"{prefix}{next(numbers)}"


def report(key, error):
    # The keys are new, so an abort means that a transaction was executed twice.
    if isinstance(error, lockstep.Aborted):
        raise error
    with printing:
        print(error.outcome if error else "committed", key, flush=True)


def call(client):
    for key in keys():
        try:
            client.group(group).call("record", {"key": key})
        except lockstep.LockstepError as error:
            report(key, error)
        else:
            report(key, None)


async def call_async(client):
    for key in keys():
        try:
            await client.group(group).call("record", {"key": key})
        except lockstep.LockstepError as error:
            report(key, error)
        else:
            report(key, None)


def threads():
    with lockstep.Client(servers) as client, ThreadPoolExecutor(CALLERS) as callers:
        batches = watch_batches(client._core)
        list(callers.map(call, [client] * CALLERS))
    assert batches, "the threads have sent no batch"


async def tasks():
    async with lockstep.AsyncClient(servers) as client:
        batches = watch_batches(client._core)
        await asyncio.gather(*map(call_async, [client] * CALLERS))
    assert batches, "the tasks have sent no batch"


def stream():
    sent = deque()

    def documents():
        for key in keys():
            sent.append(key)
            yield {"procedure": "record", "params": {"key": key}}

    with lockstep.Client(servers) as client:
        while not stop.is_set():
            try:
                for line in client.group(group).transact_many(documents(), window=16):
                    report(sent.popleft(), line.error)
            except lockstep.Aborted:
                raise
            except lockstep.LockstepError as error:
                error.outcome = "not_applied"  # the failed stream didn't accept the last key
                while sent:
                    report(sent.popleft(), error)


with ThreadPoolExecutor() as pool:
    writers = [pool.submit(threads), pool.submit(asyncio.run, tasks()), pool.submit(stream)]
    sys.stdin.read()
    stop.set()
for writer in writers:
    writer.result()
