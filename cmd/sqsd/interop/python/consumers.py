"""Plain boto3 consumers that know nothing of sqsd. They print each message that they have processed as a line of JSON.

Arguments: the queue, the number of consumers, the seconds of work per batch, and the endpoints to spread the consumers over.
"""
import json
import sys
import threading
import time

import boto3
import botocore.exceptions

queue, count, work, endpoints = sys.argv[1], int(sys.argv[2]), float(sys.argv[3]), sys.argv[4:]
printing = threading.Lock()


def process(sqs, url, batch):
    response = sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=batch, WaitTimeSeconds=20, AttributeNames=["All"])
    began = time.time() * 1000
    time.sleep(work)
    ended = time.time() * 1000
    for message in response.get("Messages", []):
        first = int(message["Attributes"]["ApproximateFirstReceiveTimestamp"])
        with printing:
            print(json.dumps({"first": first, "began": began, "ended": ended}), flush=True)
    for message in response.get("Messages", []):
        sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])


def consume(sqs, batch):
    url = sqs.get_queue_url(QueueName=queue)["QueueUrl"]
    while True:
        try:
            process(sqs, url, batch)
        except (botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError):
            time.sleep(0.1)  # its node is down


clients = [boto3.client("sqs", endpoint_url=endpoints[i % len(endpoints)]) for i in range(count)]
threads = [threading.Thread(target=consume, args=(sqs, 1 + i % 10)) for i, sqs in enumerate(clients)]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
