"""Runs the cases of group_for that all clients share."""

import json
import unittest
from pathlib import Path

import lockstep

DATA = json.loads((Path(__file__).resolve().parents[2] / "testdata/series.json").read_text())


class GroupFor(unittest.TestCase):
    def test_it_agrees_with_the_other_clients(self):
        self.assertTrue(DATA["cases"])
        for case in DATA["cases"]:
            with self.subTest(case):
                group = lockstep.group_for(case["series"], case["count"], case["key"])
                self.assertEqual(group, case["group"])

    def test_it_refuses_what_another_client_would_read_differently(self):
        for count in [*DATA["refused_counts"], 16.0, "16", True]:
            self.assertRaises(ValueError, lockstep.group_for, "shop", count, "acme")
        for key in [42, b"acme", None]:
            self.assertRaises(TypeError, lockstep.group_for, "shop", 16, key)
        self.assertRaises(ValueError, lockstep.group_for, "shop", 16, "\ud83d")
