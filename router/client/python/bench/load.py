"""Makes transfers or reads through one AsyncClient, and prints its figures as one line of JSON.

    PYTHONPATH=src python3 bench/load.py --servers a,b,c --group bank --accounts 10000

The group needs the procedure `transfer` and the accounts. `bench` creates both.
"""

import argparse
import asyncio
import json
import sys
import time
from dataclasses import dataclass, field
from functools import partial
from random import random

import lockstep

MAX_AMOUNT = 100


@dataclass
class Tally:
    """The calls that have ended since `began`."""

    began: float = field(default_factory=time.perf_counter)
    cpu_began: float = field(default_factory=time.process_time)
    latencies: list[float] = field(default_factory=list)
    aborted: int = 0

    def report(self, counted: str) -> dict[str, float]:
        seconds, cpu = time.perf_counter() - self.began, time.process_time() - self.cpu_began
        ordered = sorted(self.latencies) or [0.0]
        return {
            counted: len(self.latencies) - self.aborted,
            "aborted": self.aborted,
            "seconds": seconds,
            "p50_ms": 1000 * ordered[len(ordered) // 2],
            "p99_ms": 1000 * ordered[len(ordered) * 99 // 100],
            "cpu_seconds": cpu,
        }


class Load:
    def __init__(self, group: lockstep.AsyncGroup, prefix: str, accounts: int) -> None:
        self._group = group
        self._accounts = [f"{prefix}{n}" for n in range(accounts)]
        self._tally = Tally()
        self._stopping = False

    async def measure(self, options: argparse.Namespace) -> dict[str, float]:
        reads = options.read is not None
        work = partial(self._read, options.read) if reads else self._transfer
        running = asyncio.gather(*(work() for _ in range(options.callers)))
        await asyncio.wait([running], timeout=options.warmup)
        self._tally = Tally()
        await asyncio.wait([running], timeout=options.duration)
        report = self._tally.report("reads" if reads else "committed")
        self._stopping = True
        await running
        return report

    async def _read(self, balance: int) -> None:
        accounts, count = self._accounts, len(self._accounts)
        while not self._stopping:
            account = accounts[int(random() * count)]
            began = time.perf_counter()
            row = await self._group.row("accounts", [account])
            if row is None or row["id"] != account or row["balance"] != balance:
                raise ValueError(f"the read of {account} gave {row}")
            self._tally.latencies.append(time.perf_counter() - began)

    async def _transfer(self) -> None:
        accounts, count = self._accounts, len(self._accounts)
        while not self._stopping:
            # randrange would take a tenth of the time that is measured.
            source, target = int(random() * count), int(random() * (count - 1))
            params = {
                "from": accounts[source],
                "to": accounts[target + (target >= source)],
                "amount": 1 + int(random() * MAX_AMOUNT),
            }
            began = time.perf_counter()
            try:
                await self._group.call("transfer", params)
            except lockstep.Aborted as error:
                if error.code != "insufficient_funds":
                    raise
                self._tally.aborted += 1
            self._tally.latencies.append(time.perf_counter() - began)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="Make transfers or reads through one AsyncClient.")
    parser.add_argument("--servers", required=True, help="nodes, separated by commas")
    parser.add_argument("--group", required=True)
    parser.add_argument("--accounts", type=int, required=True, help="how many accounts exist")
    parser.add_argument("--prefix", default="a", help="an account's id is this and a number from 0")
    parser.add_argument("--callers", type=int, default=64)
    parser.add_argument("--warmup", type=float, default=1, help="in seconds")
    parser.add_argument("--duration", type=float, default=10, help="in seconds")
    parser.add_argument("--read", type=int, help="read the accounts, which must have this balance")
    options = parser.parse_args()
    if options.accounts < 2 or options.callers < 1 or options.duration <= 0:
        parser.error("give at least 2 accounts, 1 caller and a positive duration")
    return options


async def main(options: argparse.Namespace) -> None:
    async with lockstep.AsyncClient(options.servers) as client:
        load = Load(client.group(options.group), options.prefix, options.accounts)
        print(json.dumps(await load.measure(options)))


if __name__ == "__main__":
    try:
        asyncio.run(main(parse_arguments()))
    except lockstep.LockstepError as error:
        sys.exit(f"load.py: {error}")
