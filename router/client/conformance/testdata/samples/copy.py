"""Copies the samples to another group, as values of their generated types."""

import os
import sys
from typing import Any, cast, get_args, get_type_hints

import lockstep
from schema import PutParams, TypedGroup

with lockstep.Client(os.environ["LOCKSTEP_SERVER"]) as client:
    for row in TypedGroup(client.group("source")).tables.samples.rows():
        params = {name: value for name, value in row.items() if name != "_revision"}
        for name, hint in get_type_hints(PutParams).items():
            assert hint is Any or isinstance(params[name], get_args(hint) or hint), name
        TypedGroup(client.group(sys.argv[1])).put(cast(PutParams, params))
