import assert from "node:assert/strict";
import { before, mock, test } from "node:test";
import { SNS } from "@aws-sdk/client-sns";
import { sqsd } from "sqsd/node-test";

const sns = new SNS({ ...sqsd.config, maxAttempts: 1 });
const TopicArn = "arn:aws:sns:us-east-1:000000000000:news";
before(() => sns.createTopic({ Name: "news" }));

for (const run of [1, 2]) {
  test(`only topics from outside a test outlast it, run ${run}`, async () => {
    assert.deepEqual((await sns.listTopics()).Topics, [{ TopicArn }]);
    assert.deepEqual((await sns.listSubscriptions()).Subscriptions, []);
    await sns.createTopic({ Name: "own" });
    await sns.subscribe({ TopicArn, Protocol: "sqs", Endpoint: "arn:aws:sqs:us-east-1:000000000000:jobs" });
  });
}

test("faults and timelines take a topic", async () => {
  await sqsd.failNext("Publish", { topic: TopicArn });
  await assert.rejects(sns.publish({ TopicArn, Message: "one" }));
  await sns.publish({ TopicArn, Message: "one" });
  const [{ Events }] = await sqsd.timelines({ topic: "news" });
  assert.equal(Events.map(({ Kind }) => Kind).join(), "fault,published");
  assert.deepEqual(await sqsd.unfiredFaults(), []);
});

let stderr;

test("a test with an unfired fault", async () => {
  await sqsd.failNext("Publish", { topic: "nwes" });
  stderr = mock.method(process.stderr, "write", () => true).mock;
});

test("passes, and the fault is printed", () => {
  stderr.restore();
  assert.match(stderr.calls[0].arguments[0], /a test with an unfired fault: .*never fired.*did you mean news/);
});
