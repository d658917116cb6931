"""The driver of TestAValueHasOneMeaningInEveryClient in ../../conformance, which has the plan."""

import base64
import json
import sys
from contextlib import suppress
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal

import lockstep


def timestamp(text):
    layout = "%Y-%m-%dT%H:%M:%S.%fZ" if "." in text else "%Y-%m-%dT%H:%M:%SZ"
    return datetime.strptime(text, layout).replace(tzinfo=timezone.utc)


# These don't use the client's conversions, because they are under test.
NATIVE = {
    "null": lambda _: None,
    "bool": json.loads,
    "int": int,
    "uint": int,
    "double": float,
    "decimal": Decimal,
    "string": str,
    "bytes": base64.b64decode,
    "date": date.fromisoformat,
    "timestamp": timestamp,
    "duration": lambda text: timedelta(microseconds=int(Decimal(text[:-1]) * 10**6)),
    "json": json.loads,
    "any": json.loads,
}


def native(sample):
    return NATIVE[sample["type"]](sample["text"])


def param(sample):
    value = native(sample)
    if isinstance(value, datetime):
        with suppress(OverflowError, ValueError):  # the local year may be 0 or 10000
            return value.astimezone()
    return value


def iterator(group, check):
    table, shape = check["table"], {"fields": {"v": check["type"]}}
    if check["call"] == "rows":
        return group.rows(table, page_size=2, shape=shape)
    query = {"steps": [{"scan": {"table": table, "as": "found"}}], "return": "found"}
    pages = group.query_pages(query, page_size=2, shape={"list": shape})
    return (row for page in pages for row in page.result)


def rows_of(group, check):
    sql, params = check["sql"], [param(sample) for sample in check.get("params", ())]
    if "paramFrom" in check:
        params = group.sql(check["paramFrom"]).rows[0]
    if "table" in check:
        rows = iterator(group, check)
        first = next(rows)
        group.execute([lockstep.Statement(sql)])
        return [(row["v"],) for row in [first, *rows]]
    if check["call"] == "execute":
        return group.execute([lockstep.Statement(sql, params)]).result[0].rows
    if check["call"] == "transaction":
        return group.transaction(lambda tx: tx.sql(sql, params)).value.rows
    return group.sql(sql, params).rows


def differences(group, check):
    sql, wanted = check["sql"], check["want"]
    refusal = check.get("refusal")
    try:
        rows = rows_of(group, check)
    except lockstep.LockstepError as error:
        if not refusal or refusal not in str(error):
            yield f"{sql}: {error}"
        return
    if refusal:
        yield f"{sql}: got no error, want {refusal}"
        return
    if len(rows) != len(wanted):
        yield f"{sql} with {check.get('params')}: {len(rows)} rows, want {len(wanted)}"
        return
    for (got,), sample in zip(rows, wanted, strict=True):
        # Unlike ==, this tells 1 from 1.0 and True, and shows a decimal's scale.
        if repr(got) != repr(native(sample)):
            yield f"{sql}: got {got!r}, want {native(sample)!r}"


def main():
    plan = json.load(sys.stdin.buffer)
    lines = []
    with lockstep.Client(plan["server"]) as client:
        for check in plan["checks"]:
            lines.extend(differences(client.group(plan["group"]), check))
    print(json.dumps(lines))


main()
