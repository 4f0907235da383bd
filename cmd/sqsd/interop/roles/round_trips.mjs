// Makes a round trip through a queue every second, with the SDK's defaults, and exits at the first failed request.
import { setTimeout } from "node:timers/promises";
import { SQS } from "@aws-sdk/client-sqs";

const sqs = new SQS();
const { QueueUrl } = await sqs.getQueueUrl({ QueueName: process.argv[2] });
for (;;) {
  await sqs.sendMessage({ QueueUrl, MessageBody: "job" });
  const { Messages = [] } = await sqs.receiveMessage({ QueueUrl, WaitTimeSeconds: 1 });
  for (const { ReceiptHandle } of Messages) {
    await sqs.deleteMessage({ QueueUrl, ReceiptHandle });
    console.log("round trip");
  }
  await setTimeout(1000);
}
