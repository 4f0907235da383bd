"""A test server and the operations that control it."""

from __future__ import annotations

import json
import os
import traceback
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from datetime import datetime, timedelta, timezone
from http.client import HTTPConnection, HTTPException
from typing import Any, Literal
from urllib.parse import urlencode, urlsplit

from sqsd._endpoints import endpoint_variables
from sqsd._lambda import LambdaContext, encode_response
from sqsd._process import SqsdError, launch

_TIMEOUT_SECONDS = 60
_EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)


@dataclass(frozen=True)
class Notification:
    """A message as it was published to a topic."""

    topic_arn: str
    id: str
    """The ID that Publish returned."""
    subject: str | None
    message: str
    message_attributes: dict[str, dict[str, str]]


@dataclass(frozen=True)
class Message:
    """A snapshot of a stored message."""

    id: str
    body: str
    state: Literal["visible", "in flight", "delayed"]
    until: datetime | None
    """When the message becomes visible, on the server's clock. None if it is visible."""
    attributes: dict[str, str]
    """System attributes, such as ApproximateReceiveCount."""
    message_attributes: dict[str, dict[str, str]]
    """The sender's attributes, as in the SQS API. Binary values are in base64."""
    notification: Notification | None = None
    """The content of the body, if that is an SNS envelope."""
    in_backoff: bool = False
    """Whether a message in flight waits for its retry, after its delivery has ended."""


@dataclass(frozen=True)
class Event:
    """One step in the life of a message."""

    time: datetime
    kind: str
    """For example "sent", "received", "fault", "visibility expired", "dead-lettered" or "deleted"."""
    fault: str | None
    """The name of the injected fault, if kind is "fault"."""
    detail: str | None


@dataclass(frozen=True)
class Timeline:
    """The history of a message."""

    id: str
    queue: str
    body: str
    """The first 1,024 bytes of the body."""
    events: list[Event]
    topic: str | None = None
    """The topic of a published message, whose queue is empty."""
    copies: list[Timeline] = field(default_factory=list)
    """What became of a published message for each subscription, sorted by queue. A filtered or refused copy has an empty id."""


class Sqsd:
    """An in-memory server in a subprocess. It runs until stop() is called or this process exits.

    ``queues`` is a queue file whose queues and topics the server creates. In all methods, ``queue`` and ``topic`` are a name, URL or ARN.
    """

    def __init__(self, *, region: str = "us-east-1", account: str | None = None, queues: str | os.PathLike[str] | None = None) -> None:
        settings = {"region": region, "account": account, "queues": queues and os.fspath(queues)}
        self._process, self.url = launch([f"--{name}={value}" for name, value in settings.items() if value])
        self.region = region

    def __enter__(self) -> Sqsd:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def __repr__(self) -> str:
        return f"<Sqsd {self.url}>"

    def stop(self) -> None:
        """Stops the server and waits until it has exited."""
        with self._process:
            self._process.kill()

    @property
    def env(self) -> dict[str, str]:
        """The environment variables that point SQS, SNS and STS clients at this server, with dummy credentials.

        SNS and STS keep a loopback endpoint that the environment sets for another emulator.
        """
        return {
            **endpoint_variables(self.url),
            "AWS_REGION": self.region,
            "AWS_DEFAULT_REGION": self.region,
            "AWS_ACCESS_KEY_ID": "test",
            "AWS_SECRET_ACCESS_KEY": "test",
            "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "false",  # overrides ~/.aws/config
        }

    def advance(self, seconds: float | timedelta) -> None:
        """Advances the server's clock. Delays, timeouts, backoffs, pauses, retention, deduplication windows and long polls end in order."""
        self._control("POST", "advance", seconds=seconds.total_seconds() if isinstance(seconds, timedelta) else seconds)

    def purge(self) -> None:
        """Deletes all messages from all queues."""
        self._control("POST", "purge")

    def reset(self) -> None:
        """Returns the server to its state at startup."""
        self._control("POST", "reset")

    def reset_messages(self) -> None:
        """Like reset(), but keeps the topics and the queues, empty."""
        self._control("POST", "reset", keep="queues")

    @contextmanager
    def isolated(self) -> Iterator[None]:
        """Isolates one test: it starts with empty queues and no faults.

        Afterwards the queues that it created are deleted, and topics and subscriptions return to their earlier state.
        """
        isolation = self._control("POST", "isolate")
        try:
            yield
        finally:
            self._control("POST", "restore", id=isolation)

    def messages(self, queue: str) -> list[Message]:
        """Returns a queue's messages in send order, including delayed and in-flight ones, without changing them."""
        return [_message(found) for found in json.loads(self._control("GET", "messages", queue=queue))]

    def invoke(
        self, queue: str, handler: Callable[[Any, Any], object], *, batch_size: int = 10, report_batch_item_failures: bool | None = None
    ) -> int:
        """Passes one batch to a Lambda handler, deletes the messages that Lambda would delete, and returns the size of the batch.

        If no message is available, it returns 0 without calling the handler. An exception is printed and fails the batch; only failed
        assertions propagate. By default, a partial batch response counts if the handler returns one.
        """
        if not callable(handler):
            raise TypeError(f"the handler must be a function, not {type(handler).__name__}")
        found = self._control("POST", "invoke", queue=queue, size=batch_size)
        if not found:
            return 0
        invocation = json.loads(found)
        request = invocation["Context"]["awsRequestId"]
        try:
            response = encode_response(handler(invocation["Event"], LambdaContext(invocation["Context"])))
        except (Exception, SystemExit) as error:
            self._control("POST", "respond", id=request, error=f"{type(error).__name__}: {error}"[:200].encode(errors="replace"))
            if isinstance(error, AssertionError):
                raise
            traceback.print_exc()
        else:
            self._control("POST", "respond", response, id=request, partial=report_batch_item_failures)
        return int(invocation["Size"])

    def chaos(self, seed: int, *, by: Literal["body", "order", "call"] = "body", **rates: float) -> None:
        """Starts injecting random faults, at the default rates or only those listed: ``chaos(7, twice=0.5)``.

        A message's faults follow from the seed and its body. If bodies differ between runs, use ``by="order"``.
        """
        self._control("POST", "chaos", seed=seed, by=by, **rates)

    def stop_chaos(self) -> None:
        """Stops injecting random faults."""
        self._control("POST", "chaos")

    def fail_next(
        self,
        action: str,
        *,
        queue: str | None = None,
        topic: str | None = None,
        count: int = 1,
        error: Literal["unavailable", "throttled"] = "unavailable",
    ) -> None:
        """Rejects the next calls of an action, such as "SendMessage" or "Publish". SDKs retry, and each attempt counts as a call."""
        self._control("POST", "fail", action=action, queue=queue, topic=topic, count=count, error=error)

    def lose_next_response(self, action: str, *, queue: str | None = None, topic: str | None = None, count: int = 1) -> None:
        """Executes the next calls of an action, but responds with an error."""
        self._control("POST", "lose", action=action, queue=queue, topic=topic, count=count)

    def store_next_send_twice(self, *, queue: str | None = None, topic: str | None = None, count: int = 1) -> None:
        """Stores the next messages to a standard queue or topic twice, the second time under a new MessageId."""
        self._control("POST", "store-twice", queue=queue, topic=topic, count=count)

    def deliver_twice(self, message_id: str) -> None:
        """Delivers a message in a standard queue, or each such copy of a published one, once more, even if its consumer deletes it."""
        self._control("POST", "deliver-twice", message=message_id)

    def expire_visibility(self, message_id: str) -> None:
        """Expires the visibility timeout of an in-flight message, or of each such copy of a published one, now."""
        self._control("POST", "expire", message=message_id)

    def timelines(self, queue: str | None = None, *, topic: str | None = None) -> list[Timeline]:
        """Returns the history of the messages of all queues, of one queue or of one topic, in send order."""
        return [_timeline(found) for found in json.loads(self._control("GET", "timelines", queue=queue, topic=topic))]

    def timeline(self, message_id: str) -> Timeline:
        """Returns the history of one message, by the ID that a send, a receive or a Publish returned."""
        found = json.loads(self._control("GET", "timelines", message=message_id))
        if not found:
            raise SqsdError(f"no message has the ID {message_id!r}")
        return _timeline(found[0])

    def unfired_faults(self) -> list[str]:
        """Describes each aimed fault that has not fired, with the likely reason, such as a misspelt name."""
        return list(json.loads(self._control("GET", "unfired")))

    def report(self) -> str:
        """Returns the unfired faults, the seed, and the timelines of the messages that faults touched or that missed a subscriber."""
        return self._control("GET", "report").rstrip()

    def _control(self, method: str, route: str, body: bytes | None = None, /, **parameters: object) -> str:
        query = urlencode({name: value for name, value in parameters.items() if value is not None})
        # Unlike urllib, http.client ignores proxy settings.
        try:
            with closing(HTTPConnection(urlsplit(self.url).netloc, timeout=_TIMEOUT_SECONDS)) as connection:
                connection.request(method, f"/_sqsd/{route}?{query}", body)
                response = connection.getresponse()
                text = response.read().decode()
        except (OSError, HTTPException) as error:
            raise SqsdError(f"cannot reach sqsd at {self.url}: {error}") from error
        if response.status >= 400:
            raise SqsdError(text.strip())
        return text


def _time(milliseconds: int) -> datetime:
    return _EPOCH + timedelta(milliseconds=milliseconds)


def _message(found: Any) -> Message:
    until = _time(found["Until"]) if "Until" in found else None
    notification = _notification(found["Notification"]) if "Notification" in found else None
    system, given, in_backoff = found["Attributes"], found["MessageAttributes"], found.get("InBackoff", False)
    return Message(found["MessageId"], found["Body"], found["State"], until, system, given, notification, in_backoff)


def _notification(found: Any) -> Notification:
    return Notification(found["TopicArn"], found["MessageId"], found.get("Subject"), found["Message"], found["MessageAttributes"])


def _timeline(found: Any) -> Timeline:
    events = [Event(_time(event["Time"]), event["Kind"], event.get("Fault"), event.get("Detail")) for event in found["Events"]]
    copies = [_timeline(copy) for copy in found.get("Copies", [])]
    return Timeline(found["MessageId"], found["Queue"], found["Body"], events, found.get("Topic"), copies)
