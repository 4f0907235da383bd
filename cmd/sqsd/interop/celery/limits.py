"""A Celery worker with four processes obeys a queue's in-flight limit and its delivery rate.

Run by the tests of package interop; the worker imports this file too.
"""
import os
import subprocess
import sys
import time
from urllib.parse import quote, urlsplit

import boto3
from celery import Celery

PREFIX = os.environ["SQS_PREFIX"] + "-"
RUNS = "limits.txt"  # the start and end of every task
LIMIT, RATE, TASKS = 2, 2, 16

app = Celery("limits", broker="sqs://%s:%s@%s" % (
    quote(os.environ["AWS_ACCESS_KEY_ID"], safe=""), quote(os.environ["AWS_SECRET_ACCESS_KEY"], safe=""),
    urlsplit(os.environ["AWS_ENDPOINT_URL_SQS"]).netloc))
app.conf.update(
    broker_transport_options={"region": os.environ["AWS_REGION"], "is_secure": False, "queue_name_prefix": PREFIX, "wait_time_seconds": 1},
    task_default_queue="tasks", task_acks_late=True, worker_enable_remote_control=False,
)


@app.task(name="work")
def work(seconds):
    began = time.time()
    time.sleep(seconds)
    with open(RUNS, "a") as runs:
        runs.write("%f %f\n" % (began, time.time()))


def run(worker, seconds):
    """Returns the start and end of each new task, in seconds since the first was sent."""
    open(RUNS, "w").close()
    sent, runs = time.time(), []
    for _ in range(TASKS):
        work.delay(seconds)
    while len(runs) < TASKS:
        assert worker.poll() is None, "the worker ended"
        time.sleep(0.2)
        with open(RUNS) as lines:
            runs = sorted([float(at) - sent for at in line.split()] for line in lines)
    return runs


def main():
    sqs = boto3.client("sqs")
    url = sqs.create_queue(QueueName=PREFIX + "tasks", Attributes={"VisibilityTimeout": "600"})["QueueUrl"]
    sqs.tag_queue(QueueUrl=url, Tags={"sqsd:max-in-flight": str(LIMIT)})
    worker = subprocess.Popen([
        sys.executable, "-m", "celery", "--quiet", "-A", "limits", "worker", "--concurrency", "4", "--loglevel", "warning",
        "--without-mingle", "--without-gossip", "--without-heartbeat"])
    try:
        runs = run(worker, 0.5)
        most = max(sum(began <= at < ended for began, ended in runs) for at, _ in runs)
        assert most == LIMIT, runs

        sqs.tag_queue(QueueUrl=url, Tags={"sqsd:max-in-flight": "off", "sqsd:delivery-rate": "%d/s" % RATE})
        runs = run(worker, 0)
        for n, (began, _) in enumerate(runs, 1):  # the burst is one second of the rate, and the server counts whole milliseconds
            assert n <= RATE * (1 + began + 0.01), runs
    finally:
        worker.terminate()
        worker.wait(20)


if __name__ == "__main__":
    main()
