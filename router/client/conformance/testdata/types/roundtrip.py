"""Uses the code for awkward.yaml. mypy --strict fails if a line that ignores an error has none."""

import asyncio
import os
import sys
import threading
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal

import lockstep
from schema import (
    AsyncTable,
    AsyncTypedGroup,
    BillsRow,
    EventsValue,
    PutParams,
    Table,
    ThingsIndex,
    ThingsKey,
    ThingsRow,
    TypedGroup,
    has_code,
)

SERVERS, GROUP = os.environ["LOCKSTEP_SERVER"], sys.argv[1]
BIG = 2**53 + 1
MOMENT = datetime(2026, 1, 2, 3, 4, 5, 123456, timezone(timedelta(hours=1)))
DAY, AMOUNT = date(2026, 3, 1), Decimal("-123456789012345678901234567890123456.70")
PARAMS: PutParams = {
    "id": BIG,
    "flag": True,
    "count": 2**64 - 1,
    "ratio": 0.1,
    "class": "9007199254740993",
    "bytes": b"\xfb\xff\0",
    "from": MOMENT,
    "span": timedelta(seconds=-1.5),
    "extra": [BIG, "9007199254740993"],
    "type": -BIG,
}
VALUE: EventsValue = {"id": BIG, "note": None, "in_1": [{"at": MOMENT, "from": timedelta(days=1)}]}
MESSAGES = [VALUE, {"id": 1, "note": None, "in_1": None}]


def equal(got: object, want: object) -> None:
    assert got == want, f"got {got!r}, want {want!r}"


async def wrong(g: TypedGroup, a: AsyncTypedGroup) -> str:
    g.dynamic({"n": "1", "key": "k"})  # type: ignore[typeddict-item]
    g.from_({"di": 1})  # type: ignore[arg-type]
    g.tables.things.get({"id": "1"})  # type: ignore[typeddict-item]
    g.topics.events.append(1)  # type: ignore[arg-type]
    await a.dynamic({"n": 1})  # type: ignore[typeddict-item]
    return g.class_().result  # type: ignore[return-value]


def typos(g: TypedGroup, error: Exception, bill: BillsRow) -> None:
    g.tables.things.rows_by("by_clas")  # type: ignore[arg-type]
    g.tables.things.rows_by(ThingsIndex.by_clas)  # type: ignore[attr-defined]
    g.tables.class_.rows_by(ThingsIndex.by_class)  # type: ignore[arg-type]
    has_code(error, "no_amont")  # type: ignore[arg-type]
    print(bill["status"] == "opne")  # type: ignore[comparison-overlap]
    g.bill({"date": DAY, "amount": 0.1})  # type: ignore[typeddict-item]
    g.parts.bil({})  # type: ignore[attr-defined]
    g.parts.bill({"date": DAY})  # type: ignore[call-overload]
    g.parts.bill({"date": DAY}, with_={"amont": "1"})  # type: ignore[call-overload]
    g.hidden()  # type: ignore[attr-defined]


def released(
    g: TypedGroup, a: AsyncTypedGroup, plain: Table[ThingsKey, ThingsRow]
) -> list[Table[ThingsKey, ThingsRow]]:
    """Programs for earlier generated code may do this."""
    g.tables.things = plain
    a.tables.things = AsyncTable[ThingsKey, ThingsRow](a.group, "things", ["id"], {"fields": {}})
    tables = [g.tables.things]
    return tables


def bills(g: TypedGroup, other: TypedGroup) -> None:
    try:
        equal(g.bill({"date": DAY, "amount": Decimal("0E-7")}), "an abort")
    except lockstep.Aborted as abort:
        assert has_code(abort, "no_amount")
    first = other.parts.bill({"date": DAY, "amount": AMOUNT}, as_="first")
    g.group.across([first, g.parts.bill({"date": DAY}, with_={"amount": "first.amount"})])
    bill = g.tables.bills.get({"date": DAY, "amount": AMOUNT})
    equal(bill and [bill["date"], repr(bill["amount"]), bill["number"]], [DAY, repr(AMOUNT), 1])
    g.group.certify(lambda tx: tx.insert("bills", {"date": DAY, "amount": Decimal("1E+1")}))
    sums = "select date, sum(amount) from bills where amount > ? and date = ? group by date"
    equal(g.group.sql(sums, [Decimal("9.5"), DAY]).rows, [(DAY, Decimal(10))])
    g.group.certify(lambda tx: tx.insert("bills", {"date": str(DAY), "amount": -(10**30)}))
    assert g.tables.bills.get({"date": DAY, "amount": Decimal(-(10**30))})


def rows(g: TypedGroup) -> list[ThingsRow]:
    put = g.put(PARAMS, id="first")
    want = {**PARAMS, "revision": 7, "_revision": put.revision}
    equal(put.result, want)
    equal(g.put(PARAMS, id="first").revision, put.revision)
    equal(g.tables.things.get({"id": BIG}), want)
    equal(g.tables.things.get({"id": 2}), None)
    row = g.tables.constructor.get(
        {"v": PARAMS["count"], "w": True, "x": MOMENT, "y": PARAMS["bytes"], "z": PARAMS["class"]}
    )
    equal(row and row["x"], MOMENT)
    equal(g.from_({"id": BIG}).result, want)
    equal(g.from_().result, None)
    small = g.put({**PARAMS, "id": 1, "class": "", "type": None}).result
    equal(list(g.tables.things.rows(page_size=1)), [small, want])
    equal(list(g.tables.things.rows_by(ThingsIndex.by_class, prefix="")), [small])
    index: str = "by_class"
    equal(list(g.tables.things.rows(index=index, prefix="")), [small])
    assert isinstance(g.tables.things, Table) and isinstance(g.tables.class_, Table)
    return g.list_().result


def results(g: TypedGroup) -> None:
    equal(
        g.import_({"lines": [{"id": BIG}], "grid": [[BIG], []]}).result,
        {"lines": [{"id": BIG, "tags": None}], "grid": [[BIG], []], "self": None},
    )
    odd = g.odd_keys({"n": BIG}).result
    equal([odd[""], odd['*/ """ `${x}`\n\\'], odd["größe\u2028😀"]["a"]], [BIG] * 3)
    dynamic = g.dynamic({"n": BIG, "key": "k"}).result
    equal([dynamic["by_text"], dynamic["gaps"]], [{"k": [BIG]}, [BIG, None]])
    equal([g.tables_().result, g.class__().result, g.class_().result], [1, 2, 3])


def topics(g: TypedGroup) -> None:
    events = g.topics.events
    events.consumer("all").put(start="start")
    events.append(VALUE)
    g.then()
    equal([message.value for message in events.read()], MESSAGES)
    worked: list[EventsValue] = []
    stop = threading.Event()

    def handle(delivery: lockstep.Delivery[EventsValue]) -> None:
        worked.append(delivery.value)
        if len(worked) == len(MESSAGES):
            stop.set()

    events.consumer("all").work(handle, stop=stop)
    equal(worked, MESSAGES)


async def awaited(things: list[ThingsRow]) -> None:
    async with lockstep.AsyncClient(SERVERS) as client:
        g = AsyncTypedGroup(client.group(GROUP))
        equal((await g.put(PARAMS, id="first")).result, things[1])
        equal((await g.list_()).result, things)
        equal(await g.tables.things.get({"id": BIG}), things[1])
        equal([row async for row in g.tables.things.rows(page_size=1)], things)
        by_class = g.tables.things.rows_by(ThingsIndex.by_class, prefix="")
        equal([row async for row in by_class], things[:1])
        assert isinstance(g.tables.things, AsyncTable)
        equal([message.value async for message in g.topics.events.read()], MESSAGES)


with lockstep.Client(SERVERS) as blocking:
    group = TypedGroup(blocking.group(GROUP))
    written = rows(group)
    results(group)
    topics(group)
    bills(group, TypedGroup(blocking.group(GROUP + "-other")))
asyncio.run(awaited(written))
print("ok")
