"""A Celery worker holds 25 countdown tasks of a quiet tenant, whose 30 other tasks compete with the backlog of a bulk tenant.

It prints how many tasks of each tenant ran, waits for a line of input, and does so once more. Run by the tests of package interop; the
worker imports this file too.
"""
import json
import os
import subprocess
import sys
import time
from urllib.parse import quote, urlsplit

import boto3
from celery import Celery

RUNS = "fair.txt"  # the tenant of every task that has run
COUNTDOWNS, QUIET, BULK, PHASE = 25, 30, 600, 200

app = Celery("fair", broker="sqs://%s:%s@%s" % (
    quote(os.environ["AWS_ACCESS_KEY_ID"], safe=""), quote(os.environ["AWS_SECRET_ACCESS_KEY"], safe=""),
    urlsplit(os.environ["AWS_ENDPOINT_URL_SQS"]).netloc))
app.conf.update(
    broker_transport_options={"region": os.environ["AWS_REGION"], "is_secure": False, "wait_time_seconds": 1},
    task_default_queue="jobs", worker_enable_remote_control=False,
)


@app.task(name="work")
def work(tenant):
    with open(RUNS, "a") as runs:
        runs.write(tenant + "\n")


def send(tenant, tasks, **options):
    for _ in range(tasks):
        work.apply_async([tenant], MessageGroupId=tenant, **options)


def runs():
    with open(RUNS) as lines:
        return lines.read().split()


def wait_until(worker, condition):
    while not condition():
        assert worker.poll() is None, "the worker ended"
        time.sleep(0.02)


def run_phase(worker, pause):
    """Lets the queue deliver, and prints the tasks that ran up to the quiet tenant's last one, or the first PHASE."""
    skipped = len(runs())
    pause("false")
    wait_until(worker, lambda: len(runs()) >= skipped + PHASE or runs().count("quiet") == QUIET)
    pause("true")

    ran = runs()[skipped:skipped + PHASE]
    while runs().count("quiet") == QUIET and ran[-1] != "quiet":
        ran.pop()
    print(json.dumps({"Quiet": ran.count("quiet"), "Bulk": ran.count("bulk")}), flush=True)


def main():
    sqs = boto3.client("sqs")
    url = sqs.get_queue_url(QueueName="jobs")["QueueUrl"]

    def pause(value):
        sqs.set_queue_attributes(QueueUrl=url, Attributes={"sqsd:paused": value})

    def held():
        name = "ApproximateNumberOfMessagesNotVisible"
        return int(sqs.get_queue_attributes(QueueUrl=url, AttributeNames=[name])["Attributes"][name])

    open(RUNS, "w").close()
    worker = subprocess.Popen([
        sys.executable, "-m", "celery", "--quiet", "-A", "fair", "worker", "--concurrency", "2", "--loglevel", "warning",
        "--without-mingle", "--without-gossip", "--without-heartbeat"], stdout=sys.stderr)
    try:
        send("quiet", COUNTDOWNS, countdown=3600)
        wait_until(worker, lambda: held() == COUNTDOWNS)
        pause("true")
        send("bulk", BULK)
        send("quiet", QUIET)

        run_phase(worker, pause)
        wait_until(worker, lambda: held() == COUNTDOWNS)
        input()
        run_phase(worker, pause)
    finally:
        worker.terminate()
        worker.wait(20)


if __name__ == "__main__":
    main()
