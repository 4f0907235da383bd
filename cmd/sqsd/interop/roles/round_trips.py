"""Makes a round trip through a queue every second, with the SDK's defaults, and exits at the first failed request."""

import sys
import time

import boto3


def main(name: str) -> None:
    sqs = boto3.client("sqs")
    queue = sqs.get_queue_url(QueueName=name)["QueueUrl"]
    while True:
        sqs.send_message(QueueUrl=queue, MessageBody="job")
        for message in sqs.receive_message(QueueUrl=queue, WaitTimeSeconds=1).get("Messages", []):
            sqs.delete_message(QueueUrl=queue, ReceiptHandle=message["ReceiptHandle"])
            print("round trip", flush=True)
        time.sleep(1)


main(sys.argv[1])
