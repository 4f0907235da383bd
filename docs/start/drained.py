"""Returns once the queues have stayed empty for longer than the counts of AWS can lag. See cutover.md."""

import sys
import time

import boto3

if len(sys.argv) < 3:
    sys.exit("usage: python drained.py PROFILE QUEUE...")
sqs = boto3.Session(profile_name=sys.argv[1]).client("sqs")
urls = {name: sqs.get_queue_url(QueueName=name)["QueueUrl"] for name in sys.argv[2:]}
counters = ["ApproximateNumberOfMessages" + state for state in ("", "NotVisible", "Delayed")]
quiet_seconds = 120 if any(domain in sqs.meta.endpoint_url for domain in (".amazonaws.", ".api.aws")) else 3
empty_since = time.monotonic()
while time.monotonic() - empty_since < quiet_seconds:
    time.sleep(1)
    for name, url in urls.items():
        counts = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=counters)["Attributes"]
        if total := sum(int(counts[counter]) for counter in counters):
            print(f"{name}: {total} left", flush=True)
            empty_since = time.monotonic()
