import unittest

from lockstep import SchemaNotice
from lockstep._feed import event_of


class NoticesTest(unittest.TestCase):
    def test_an_event_has_what_a_schema_change_did(self):
        line = {"revision": 2, "id": "schema:2", "time": "2026-12-17T22:45:09.120Z"}
        self.assertEqual(event_of(line, {}).schema, [])
        line["schema"] = [{"op": "dropped", "topic": "news"}]
        self.assertEqual(event_of(line, {}).schema, [SchemaNotice("dropped", None, None, "news")])
