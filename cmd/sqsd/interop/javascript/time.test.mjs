// Advancing the clock expires a queue's timers without waiting. Package interop runs this with the module of docs/testing.md.
import { SQS } from "@aws-sdk/client-sqs";
import { afterEach, beforeEach, expect, test } from "vitest";
import { startSqsd } from "./sqsd.mjs";

let sqsd, sqs;
beforeEach(async () => {
  sqsd = await startSqsd();
  sqs = new SQS();
});
afterEach(() => sqsd.stop());

async function create(QueueName, Attributes) {
  return (await sqs.createQueue({ QueueName, Attributes })).QueueUrl;
}

async function bodies(QueueUrl) {
  const { Messages = [] } = await sqs.receiveMessage({ QueueUrl, MaxNumberOfMessages: 10 });
  return Messages.map((message) => message.Body);
}

test("visibility timeout", async () => {
  const QueueUrl = await create("jobs");
  await sqs.sendMessage({ QueueUrl, MessageBody: "one" });
  expect(await bodies(QueueUrl)).toEqual(["one"]);
  await sqsd.advance(20);
  expect(await bodies(QueueUrl)).toEqual([]);
  await sqsd.advance(10);
  expect(await bodies(QueueUrl)).toEqual(["one"]);
});

test("delay", async () => {
  const QueueUrl = await create("jobs", { DelaySeconds: "900" });
  await sqs.sendMessage({ QueueUrl, MessageBody: "one" });
  await sqsd.advance(800);
  expect(await bodies(QueueUrl)).toEqual([]);
  await sqsd.advance(100);
  expect(await bodies(QueueUrl)).toEqual(["one"]);
});

test("retention", async () => {
  const QueueUrl = await create("jobs");
  await sqs.sendMessage({ QueueUrl, MessageBody: "one" });
  await sqsd.advance(4 * 86400);
  expect(await bodies(QueueUrl)).toEqual([]);
});

test("deduplication", async () => {
  const QueueUrl = await create("jobs.fifo", { FifoQueue: "true" });
  for (const [MessageBody, later] of [["one", 200], ["two", 100], ["three", 0]]) {
    await sqs.sendMessage({ QueueUrl, MessageBody, MessageGroupId: "g", MessageDeduplicationId: "same" });
    await sqsd.advance(later);
  }
  expect(await bodies(QueueUrl)).toEqual(["one", "three"]);
});
