// No call reaches AWS. The clients in these tests cannot open an HTTPS connection, even if the guard is broken.
import assert from "node:assert/strict";
import { Agent } from "node:https";
import { afterEach, test } from "node:test";
import { SNS } from "@aws-sdk/client-sns";
import { SQS } from "@aws-sdk/client-sqs";
import { STS } from "@aws-sdk/client-sts";
import { startSqsd } from "sqsd";
import { sqsd } from "sqsd/node-test";

Agent.prototype.createConnection = () => assert.fail("the guard let a call through");

const endpoint = "https://aws.invalid";
const environment = { ...process.env };
afterEach(() => Object.assign(process.env, environment));

test("SNS and STS clients use the server", async () => {
  const { TopicArn } = await new SNS().createTopic({ Name: "news" });
  assert.deepEqual((await new SNS(sqsd.config).listTopics()).Topics, [{ TopicArn }]);
  assert.equal(process.env.AWS_ENDPOINT_URL_STS, sqsd.url);
  assert.equal((await new STS().getCallerIdentity()).Account, "000000000000");
});

test("calls to another host are rejected", async () => {
  await assert.rejects(new SQS({ endpoint }).listQueues(), /SQS request is for aws.invalid/);
  await assert.rejects(new SNS({ endpoint }).listTopics(), /SNS request is for aws.invalid/);
  await assert.rejects(new STS({ endpoint }).getCallerIdentity(), /STS request is for aws.invalid/);
  await assert.rejects(new STS({ endpoint }).assumeRoleWithWebIdentity({}), /STS request is for aws.invalid/);
});

test("a queue URL cannot lead to another host", () =>
  assert.rejects(new SQS().purgeQueue({ QueueUrl: `${endpoint}/000000000000/jobs` }), /SQS request is for aws.invalid/));

test("calls to another emulator pass", async (t) => {
  const other = startSqsd({ account: "123456789012" });
  t.after(other.stop);
  assert.equal((await new STS(other.config).getCallerIdentity()).Account, "123456789012");
});

test("only loopback endpoints are kept", () => {
  const kept = ["http://LOCALHOST:4566/", "http://127.0.0.2", "http://[::1]:4566", "https://sns.localhost.localstack.cloud"];
  for (const variable of ["AWS_ENDPOINT_URL_SNS", "AWS_ENDPOINT_URL"]) {
    for (const url of [...kept, endpoint, "http://127.0.0.1.invalid", "http://localhost@aws.invalid", "http://[", ""]) {
      Object.assign(process.env, { AWS_ENDPOINT_URL: "", AWS_ENDPOINT_URL_SQS: "", AWS_ENDPOINT_URL_SNS: "", [variable]: url });
      assert.equal(sqsd.env.AWS_ENDPOINT_URL_SNS, kept.includes(url) ? url : sqsd.url);
      assert.equal(sqsd.env.AWS_ENDPOINT_URL_SQS, sqsd.url);
    }
  }
});

test("topics follow the queues of a replaced server", () => {
  Object.assign(process.env, { AWS_ENDPOINT_URL_SQS: "http://127.0.0.1:9324", AWS_ENDPOINT_URL_SNS: "http://127.0.0.1:9324/" });
  assert.equal(sqsd.env.AWS_ENDPOINT_URL_SNS, sqsd.url);
});
