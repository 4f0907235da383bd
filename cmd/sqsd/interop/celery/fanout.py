"""kombu's fanout exchange, which is an SNS topic: every bound queue gets every message, and a deleted queue loses its subscription.

Run by the tests of package interop. kombu creates the topic, the subscriptions and the queue policies itself.
"""
import os
from urllib.parse import quote, urlsplit

import boto3
from kombu import Connection, Exchange, Queue
from kombu.message import Message

PREFIX = os.environ["SQS_PREFIX"]
EVENTS = [{"n": n, "text": 'é "<&>"'} for n in range(12)]
EXCHANGE = Exchange("events", type="fanout")


def connect() -> Connection:
    key, secret = (quote(os.environ[name], safe="") for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"))
    return Connection(f"sqs://{key}:{secret}@{urlsplit(os.environ['AWS_ENDPOINT_URL_SQS']).netloc}", transport_options={
        "region": os.environ["AWS_REGION"], "is_secure": False, "queue_name_prefix": PREFIX, "wait_time_seconds": 1,
        "supports_fanout": True,
    })


def receive(name: str, count: int) -> list[dict]:
    """Consumes from a queue. kombu subscribes the queue to the topic when a consumer starts."""
    bodies: list[dict] = []

    def handle(body: dict, message: Message) -> None:
        bodies.append(body)
        message.ack()

    with connect() as connection, connection.Consumer(Queue(name, EXCHANGE), callbacks=[handle]):
        while len(bodies) < count:
            connection.drain_events(timeout=30)
    return sorted(bodies, key=lambda body: body["n"])


def subscribed() -> list[str]:
    subscriptions = boto3.client("sns").list_subscriptions()["Subscriptions"]
    return sorted(s["Endpoint"].partition(PREFIX)[2] for s in subscriptions if s["TopicArn"].endswith(f":{PREFIX}events"))


def main() -> None:
    for name in ("audit", "mail"):
        receive(name, 0)
    assert subscribed() == ["audit", "mail"], subscribed()

    with connect() as connection:
        producer = connection.Producer(exchange=EXCHANGE)
        for event in EVENTS:
            producer.publish(event)
    for name in ("audit", "mail"):
        bodies = receive(name, len(EVENTS))
        assert bodies == EVENTS, f"{name}: {bodies}"

    # When kombu binds a queue, it removes the subscriptions whose queues no longer exist.
    boto3.client("sqs").delete_queue(QueueUrl=PREFIX + "audit")
    receive("mail", 0)
    assert subscribed() == ["mail"], subscribed()


if __name__ == "__main__":
    main()
