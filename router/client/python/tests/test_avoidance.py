"""How long a server gets no batches."""

import unittest
from unittest import mock

from lockstep._avoidance import Avoidance


class Avoiding(unittest.TestCase):
    def test_the_time_doubles_up_to_a_limit_until_something_works(self):
        avoidance = Avoidance(1, 4)
        with mock.patch("lockstep._avoidance.time") as clock:
            clock.monotonic.return_value = 0
            for worked, length in (False, 1), (False, 2), (False, 4), (False, 4), (True, 1):
                avoidance.tried("a", worked=worked)
                avoidance.tried("a", worked=False)  # concurrent failures count as one
                clock.monotonic.return_value += length - 0.5
                self.assertEqual((avoidance.avoids("a"), avoidance.avoids("b")), (True, False))
                clock.monotonic.return_value += 0.5
                self.assertFalse(avoidance.avoids("a"))
