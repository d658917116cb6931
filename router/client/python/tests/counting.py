"""Lets functions read and increment one row, and prints their values.

python3 counting.py SERVERS GROUP CALLERS EACH
"""

import asyncio
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "src"))

import lockstep

servers, group, callers, each = sys.argv[1:]


async def increment(tx):
    [(count,)] = (await tx.sql("select count from counts where key = 'one'")).rows
    await tx.sql("update counts set count = ? where key = 'one'", [count + 1])
    return count + 1


async def calling(client):
    for _ in range(int(each)):
        done = await client.group(group).transaction(increment)
        print(f"{done.value:03}")


async def main():
    async with lockstep.AsyncClient(servers.split(","), timeout=300) as client:
        await asyncio.gather(*(calling(client) for _ in range(int(callers))))


asyncio.run(main())
