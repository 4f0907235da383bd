const assert = require("node:assert/strict");
const { Agent } = require("node:https");
const { SQS } = require("@aws-sdk/client-sqs");

module.exports = (sqsd, { test, beforeAll, afterEach }) => {
  // Like an application's client, this one is created at import and configured by the environment.
  const sqs = new SQS();
  let QueueUrl;
  let own;

  beforeAll(async () => {
    ({ QueueUrl } = await sqs.createQueue({ QueueName: "shared" }));
  });

  afterEach(async () => {
    if (own) assert.deepEqual(await sqsd.messages(own), []);
    own = undefined;
  });

  for (const run of [1, 2]) {
    test(`only queues from outside a test outlast it, run ${run}`, async () => {
      assert.deepEqual((await sqs.listQueues()).QueueUrls, [QueueUrl]);
      assert.deepEqual(await sqsd.messages(QueueUrl), []);
      await sqs.sendMessage({ QueueUrl, MessageBody: "one" });
      ({ QueueUrl: own } = await sqs.createQueue({ QueueName: "own" }));
      await sqsd.failNext("ListQueues", { count: 100 });
    });
  }

  test("a message returns after its visibility timeout", async () => {
    const { Attributes } = await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ["QueueArn", "VisibilityTimeout"] });
    assert.deepEqual(Attributes, { QueueArn: "arn:aws:sqs:eu-west-1:123456789012:shared", VisibilityTimeout: "30" });
    await sqs.sendMessage({ QueueUrl, MessageBody: "one" });
    await sqs.receiveMessage({ QueueUrl });
    await sqsd.advance(30);
    assert.equal((await sqs.receiveMessage({ QueueUrl })).Messages[0].Body, "one");
  });

  test("a call to another host is rejected", async () => {
    const httpsAgent = Object.assign(new Agent(), { createConnection: () => assert.fail("the guard let a call through") });
    await assert.rejects(new SQS({ endpoint: "https://aws.invalid", requestHandler: { httpsAgent } }).listQueues(), /not for sqsd/);
  });

  for (const seed of [6, 7]) {
    test(`fails only with an odd seed: ${seed}`, async () => {
      await sqsd.chaos(seed, { resent: 1 });
      await sqs.sendMessage({ QueueUrl, MessageBody: "order 3" });
      assert.equal(seed % 2, 0);
    });
  }
};
