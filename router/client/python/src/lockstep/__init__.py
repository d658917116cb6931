"""The client for Lockstep, blocking (Client) and for asyncio (AsyncClient).

Every transaction has an id before it is first sent, and the group executes each id only once. So
the client repeats a request, on the next server and after a pause, until there is an answer or the
deadline passes. It never sends one transaction under two ids.
"""

from ._answers import FileInfo, Outcome, Page, PartOutcome, Read, Result, Session, Upload
from ._blocking import (
    Attempt,
    Client,
    Consumer,
    Download,
    Files,
    Group,
    SQLRows,
    Stream,
    Task,
    Topic,
    Tx,
)
from ._certify import AsyncAttempt, Certified
from ._client import AsyncClient
from ._download import AsyncDownload
from ._errors import Aborted, Contended, Incomplete, LeaseLost, LockstepError, Problem, Unavailable
from ._feed import Change, Emitted, Event, SchemaNotice
from ._files import AsyncFiles
from ._group import AsyncGroup
from ._headers import trace
from ._ledger import Line
from ._messages import Appended, Delivery, Message, NewMessage
from ._retry import Response
from ._series import group_for
from ._side_writes import outside_transaction
from ._sql import AsyncSQLRows, Column, SQLResult, Statement, StatementResult
from ._stream import AsyncStream
from ._task import AsyncTask, Held
from ._topic import AsyncConsumer, AsyncTopic
from ._transaction import AsyncTx, Finished
from ._upload import FileContent
from ._values import Duration, Key, Shape, decode, new_id
from ._work import ACKNOWLEDGED

__all__ = [
    "ACKNOWLEDGED",
    "Aborted",
    "Appended",
    "AsyncAttempt",
    "AsyncClient",
    "AsyncConsumer",
    "AsyncDownload",
    "AsyncFiles",
    "AsyncGroup",
    "AsyncSQLRows",
    "AsyncStream",
    "AsyncTask",
    "AsyncTopic",
    "AsyncTx",
    "Attempt",
    "Certified",
    "Change",
    "Client",
    "Column",
    "Consumer",
    "Contended",
    "Delivery",
    "Download",
    "Duration",
    "Emitted",
    "Event",
    "FileContent",
    "FileInfo",
    "Files",
    "Finished",
    "Group",
    "Held",
    "Incomplete",
    "Key",
    "LeaseLost",
    "Line",
    "LockstepError",
    "Message",
    "NewMessage",
    "Outcome",
    "Page",
    "PartOutcome",
    "Problem",
    "Read",
    "Response",
    "Result",
    "SQLResult",
    "SQLRows",
    "SchemaNotice",
    "Session",
    "Shape",
    "Statement",
    "StatementResult",
    "Stream",
    "Task",
    "Topic",
    "Tx",
    "Unavailable",
    "Upload",
    "decode",
    "group_for",
    "new_id",
    "outside_transaction",
    "trace",
]

__version__ = "0.2.0"
