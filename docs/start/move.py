"""Moves the messages of queues that have no consumer between AWS and sqsd. See cutover.md."""

import json
import sys
from contextlib import suppress
from typing import Any

import boto3
from botocore.exceptions import ClientError

redrive = "--redrive" in sys.argv
args = [arg for arg in sys.argv[1:] if arg != "--redrive"]
if len(args) < 3 or args[0] == args[1]:
    sys.exit("usage: python move.py [--redrive] FROM_PROFILE TO_PROFILE QUEUE...")
old, new = (boto3.Session(profile_name=profile).client("sqs") for profile in args[:2])


def send(m: dict[str, Any], target: str) -> str | None:
    """Sends a copy of a message. Returns why this message cannot move, or None."""
    copy = {"MessageBody": m["Body"], "MessageAttributes": m.get("MessageAttributes", {})}
    if group := m["Attributes"].get("MessageGroupId"):
        copy["MessageGroupId"] = group
    if target.endswith(".fifo"):  # messages that were sent over five minutes apart can share their old deduplication ID
        copy["MessageDeduplicationId"] = "moved-" + m["MessageId"]
    if trace := m["Attributes"].get("AWSTraceHeader"):
        copy["MessageSystemAttributes"] = {"AWSTraceHeader": {"DataType": "String", "StringValue": trace}}

    try:
        if redrive:
            if not (origin := m["Attributes"].get("DeadLetterQueueSourceArn")):
                return "it names no source queue, so move it without --redrive"
            target = new.get_queue_url(QueueName=origin.split(":")[-1])["QueueUrl"]
        new.send_message(QueueUrl=target, **copy)
    except ClientError as error:
        if error.response["ResponseMetadata"]["HTTPStatusCode"] not in (400, 413):  # an outage or a denial affects every message
            raise
        return str(error)
    return None


def move(name: str, source: str, target: str) -> None:
    held_groups: set[str] = set()
    hidden = {}  # the latest receipt of each message that was left
    try:
        while messages := old.receive_message(
            QueueUrl=source, MaxNumberOfMessages=10, WaitTimeSeconds=2, VisibilityTimeout=60,
            AttributeNames=["All"], MessageAttributeNames=["All"],
        ).get("Messages"):
            for m in messages:
                receipt = {"QueueUrl": source, "ReceiptHandle": m["ReceiptHandle"]}
                group = m["Attributes"].get("MessageGroupId")
                problem = "an earlier message of its group was left" if group in held_groups else send(m, target)
                if not problem:
                    old.delete_message(**receipt)
                    continue

                print(f"{name}: left message {m['MessageId']}: {problem}", file=sys.stderr)
                old.change_message_visibility(**receipt, VisibilityTimeout=3600)  # or the loop would keep receiving it
                hidden[m["MessageId"]] = receipt
                if name.endswith(".fifo"):
                    held_groups.add(group)
    finally:
        for receipt in hidden.values():
            with suppress(ClientError):  # it has expired, or is visible again
                old.change_message_visibility(**receipt, VisibilityTimeout=0)


to_check = set(args[2:])
for name in args[2:]:
    source, target = (c.get_queue_url(QueueName=name)["QueueUrl"] for c in (old, new))
    before = old.get_queue_attributes(QueueUrl=source, AttributeNames=["All"])["Attributes"]
    after = new.get_queue_attributes(QueueUrl=target, AttributeNames=["All"])["Attributes"]
    if int(after["MessageRetentionPeriod"]) < int(before.get("MessageRetentionPeriod", 0)):
        sys.exit(f"{name}: raise the new queue's MessageRetentionPeriod to {before['MessageRetentionPeriod']}, or messages expire early")
    if policy := before.get("RedrivePolicy"):  # a receive can turn a message into a dead letter
        to_check.add(json.loads(policy)["deadLetterTargetArn"].split(":")[-1])
    move(name, source, target)

counters = ["ApproximateNumberOfMessages" + state for state in ("", "NotVisible", "Delayed")]
left = []
for name in sorted(to_check):
    try:
        source = old.get_queue_url(QueueName=name)["QueueUrl"]
    except old.exceptions.QueueDoesNotExist:  # a redrive policy outlives its dead-letter queue
        continue
    counts = old.get_queue_attributes(QueueUrl=source, AttributeNames=counters)["Attributes"]
    if total := sum(int(counts[counter]) for counter in counters):
        left.append(f"{name} ({total})")
if left:
    sys.exit(f"messages remain in {', '.join(left)}: correct any errors above, and run the script for these queues in a minute")
