"""Writes notes through a proxy, and reads them from every kind of stream.

python3 proxied.py PROXY GROUP COUNT
"""

import sys
from itertools import islice
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "src"))

import lockstep

proxy, name, count = sys.argv[1:]
ids = list(range(int(count)))

with lockstep.Client(proxy) as client, lockstep.Client(proxy, timeout=2) as hasty:
    group = client.group(name)
    documents = ({"procedure": "note", "params": {"id": id, "text": "x" * 300}} for id in ids)
    assert [line.error for line in group.transact_many(documents)] == [None] * len(ids)
    group.files.put("zeros", bytes(3 << 20))
    for follow, source, most in (False, group, None), (True, hasty.group(name), len(ids)):
        messages = islice(source.topic("said").read(follow=follow), most)
        assert sorted(message.value for message in messages) == ids
        events = islice(source.changes(after=0, follow=follow, topics=["said"]), most)
        assert sorted(event.emitted[0].value for event in events) == ids
