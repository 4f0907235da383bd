"""A plain boto3 consumer that knows nothing of sqsd. It fails on the body "bad", and prints each receive as a line of JSON."""
import json
import sys
import time

import boto3
import botocore.exceptions

sqs = boto3.client("sqs")
while True:
    for queue in sys.argv[1:]:
        asked = time.time()
        try:
            url = sqs.get_queue_url(QueueName=queue)["QueueUrl"]
            response = sqs.receive_message(QueueUrl=url, AttributeNames=["ApproximateReceiveCount"])
            seen = {"queue": queue, "asked": asked, "got": time.time()}
            for message in response.get("Messages", []):
                seen.update(body=message["Body"], count=int(message["Attributes"]["ApproximateReceiveCount"]))
                if message["Body"] != "bad":
                    sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
            print(json.dumps(seen), flush=True)
        except (botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError) as error:
            print(error, file=sys.stderr)
    time.sleep(0.1)
