import { request } from "node:http";
import { endpointVariables } from "./endpoints.js";
import { callHandler, type Handler, type Invocation, type InvokeOptions, isAssertion, type SqsEvent } from "./lambda.js";

/** A snapshot of a stored message. */
export interface Message {
  MessageId: string;
  Body: string;
  State: "visible" | "in flight" | "delayed";
  /** Set for a message in flight whose delivery has ended, and which waits for its retry. */
  InBackoff?: true;
  /** When the message becomes visible, in Unix milliseconds on the server's clock. Absent if it is visible. */
  Until?: number;
  /** System attributes, such as ApproximateReceiveCount. */
  Attributes: Record<string, string>;
  /** The sender's attributes. Binary values are in base64. */
  MessageAttributes: Record<string, { DataType: string; StringValue?: string; BinaryValue?: string }>;
  /** The content of Body, if that is an SNS envelope. */
  Notification?: Notification;
}

/** A message as it was published to a topic. */
export interface Notification {
  TopicArn: string;
  /** The ID that Publish returned. */
  MessageId: string;
  SequenceNumber?: string;
  Subject?: string;
  Message: string;
  MessageAttributes: Message["MessageAttributes"];
}

/** The history of a message. */
export interface Timeline {
  MessageId: string;
  Queue: string;
  /** The first 1,024 bytes of the body. */
  Body: string;
  Events: TimelineEvent[];
  /** The topic of a published message, whose Queue is empty. */
  Topic?: string;
  /** What became of a published message for each subscription, sorted by queue. A filtered or refused copy has an empty MessageId. */
  Copies?: Timeline[];
}

/** One step in the life of a message. */
export interface TimelineEvent {
  /** Unix milliseconds on the server's clock. */
  Time: number;
  /** For example "sent", "received", "fault", "visibility expired", "dead-lettered" or "deleted". */
  Kind: string;
  /** The name of the injected fault, if Kind is "fault". */
  Fault?: string;
  Detail?: string;
}

/** A kind of random fault. */
export type Fault = "twice" | "undeleted" | "reordered" | "empty" | "lost" | "partial" | "unavailable" | "throttled" | "lagging" | "resent";

/** The probability of each fault, from 0 to 1. Listing any fault disables the others. */
export interface ChaosOptions extends Partial<Record<Fault, number>> {
  /** What a message's faults follow from, besides the seed. The default is "body"; if bodies differ between runs, use "order". */
  by?: "body" | "order" | "call";
}

/** Selects the calls that an aimed fault affects. */
export interface Target {
  /** The default is any queue or topic. */
  queue?: string;
  topic?: string;
  /** The default is 1. SDKs retry, and each attempt counts as a call. */
  count?: number;
}

/** Controls a test server. In all methods, `queue` and `topic` are a name, URL or ARN. */
export class Sqsd {
  constructor(
    /** The endpoint, http://127.0.0.1:PORT. */
    readonly url: string,
    readonly region: string,
  ) {}

  /** The configuration of an AWS SDK client for this server: `new SQS(sqsd.config)`. */
  get config(): { endpoint: string; region: string; credentials: { accessKeyId: string; secretAccessKey: string } } {
    return { endpoint: this.url, region: this.region, credentials: { accessKeyId: "test", secretAccessKey: "test" } };
  }

  /**
   * The environment variables that point SQS, SNS and STS clients at this server, with dummy credentials. SNS and STS keep a loopback
   * endpoint that the environment sets for another emulator.
   */
  get env(): Record<string, string> {
    const { accessKeyId, secretAccessKey } = this.config.credentials;
    return {
      ...endpointVariables(this.url),
      AWS_REGION: this.region,
      AWS_DEFAULT_REGION: this.region,
      AWS_ACCESS_KEY_ID: accessKeyId,
      AWS_SECRET_ACCESS_KEY: secretAccessKey,
      AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: "false", // overrides ~/.aws/config
    };
  }

  /** Advances the server's clock. Delays, timeouts, backoffs, pauses, retention, deduplication windows and long polls end in order. */
  advance(seconds: number): Promise<void> {
    return this.post("advance", { seconds });
  }

  /** Deletes all messages from all queues. */
  purge(): Promise<void> {
    return this.post("purge");
  }

  /** Returns the server to its state at startup. */
  reset(): Promise<void> {
    return this.post("reset");
  }

  /** Like reset, but keeps the topics and the queues, empty. */
  resetMessages(): Promise<void> {
    return this.post("reset", { keep: "queues" });
  }

  /**
   * Isolates one test: it starts with empty queues and no faults. The returned function deletes the queues that the test created, and
   * returns topics and subscriptions to their earlier state.
   */
  async isolate(): Promise<() => Promise<void>> {
    const id = await this.control("POST", "isolate");
    return () => this.post("restore", { id });
  }

  /** Returns a queue's messages in send order, including delayed and in-flight ones, without changing them. */
  async messages(queue: string): Promise<Message[]> {
    return JSON.parse(await this.control("GET", "messages", { queue }));
  }

  /**
   * Passes one batch to a Lambda handler, deletes the messages that Lambda would delete, and returns the size of the batch. If no message
   * is available, it returns 0 without calling the handler. An exception is printed and fails the batch; only failed assertions propagate.
   */
  async invoke<E = SqsEvent>(queue: string, handler: Handler<E>, options: InvokeOptions = {}): Promise<number> {
    const { batchSize, reportBatchItemFailures, ...unknown } = options;
    if (typeof handler !== "function") throw new TypeError(`sqsd: the handler must be a function, not ${typeof handler}`);
    const [misspelt] = Object.keys(unknown);
    if (misspelt) throw new TypeError(`sqsd: unknown option ${misspelt}: invoke takes batchSize and reportBatchItemFailures`);
    const found = await this.control("POST", "invoke", { queue, size: batchSize });
    if (!found) return 0;
    const invocation: Invocation<E> = JSON.parse(found);
    const id = invocation.Context.awsRequestId;
    let response: string | undefined;
    try {
      response = JSON.stringify(await callHandler(handler, invocation));
    } catch (error) {
      await this.post("respond", { id, error: String(error).slice(0, 200) });
      if (isAssertion(error)) throw error;
      console.error("sqsd: the handler failed:", error);
      return invocation.Size;
    }
    await this.control("POST", "respond", { id, partial: reportBatchItemFailures }, response);
    return invocation.Size;
  }

  /** Starts injecting random faults, at the default rates or only those listed: `chaos(7, { twice: 0.5 })`. */
  chaos(seed: number | bigint, { by = "body", ...rates }: ChaosOptions = {}): Promise<void> {
    return this.post("chaos", { seed: String(seed), by, ...rates });
  }

  /** Stops injecting random faults. */
  stopChaos(): Promise<void> {
    return this.post("chaos");
  }

  /** Rejects the next calls of an action, such as "SendMessage" or "Publish". The default error is "unavailable", a 503. */
  failNext(action: string, options: Target & { error?: "unavailable" | "throttled" } = {}): Promise<void> {
    return this.post("fail", { action, ...options });
  }

  /** Executes the next calls of an action, but responds with an error. */
  loseNextResponse(action: string, target: Target = {}): Promise<void> {
    return this.post("lose", { action, ...target });
  }

  /** Stores the next messages to a standard queue or topic twice, the second time under a new MessageId. */
  storeNextSendTwice(target: Target = {}): Promise<void> {
    return this.post("store-twice", target);
  }

  /** Delivers a message in a standard queue, or each such copy of a published one, once more, even if its consumer deletes it. */
  deliverTwice(messageId: string): Promise<void> {
    return this.post("deliver-twice", { message: messageId });
  }

  /** Expires the visibility timeout of an in-flight message, or of each such copy of a published one, now. */
  expireVisibility(messageId: string): Promise<void> {
    return this.post("expire", { message: messageId });
  }

  /** Returns the history of the messages of all queues, of one queue or of one topic, in send order. */
  async timelines(of?: string | { topic: string }): Promise<Timeline[]> {
    return JSON.parse(await this.control("GET", "timelines", typeof of === "string" ? { queue: of } : of));
  }

  /** Returns the history of one message, by the ID that a send, a receive or a Publish returned. */
  async timeline(messageId: string): Promise<Timeline> {
    const found: Timeline[] = JSON.parse(await this.control("GET", "timelines", { message: messageId }));
    const timeline = found.find(({ MessageId }) => MessageId === messageId);
    if (!timeline) throw new Error(`sqsd: no message has the ID ${messageId}`);
    return timeline;
  }

  /** Describes each aimed fault that has not fired, with the likely reason, such as a misspelt name. */
  async unfiredFaults(): Promise<string[]> {
    return JSON.parse(await this.control("GET", "unfired"));
  }

  /** Returns the unfired faults, the seed, and the timelines of the messages that faults touched or that missed a subscriber. */
  async report(): Promise<string> {
    return (await this.control("GET", "report")).trimEnd();
  }

  private async post(route: string, parameters?: object): Promise<void> {
    await this.control("POST", route, parameters);
  }

  private control(method: string, route: string, parameters: object = {}, body?: string): Promise<string> {
    const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value !== undefined));
    return send(method, `${this.url}/_sqsd/${route}?${query}`, body);
  }
}

// Tests often mock fetch, jsdom lacks it, and fake timers stall it, so this uses node:http.
async function send(method: string, url: string, body?: string): Promise<string> {
  const [status, text] = await new Promise<[number, string]>((resolve, reject) => {
    const fail = (cause: Error) => reject(new Error(`sqsd: cannot reach ${url}: ${cause.message}`, { cause }));
    const call = request(url, { method, agent: false }, (response) => {
      let text = "";
      response.setEncoding("utf8").on("data", (chunk) => {
        text += chunk;
      });
      response.on("error", fail).on("end", () => resolve([response.statusCode ?? 0, text]));
    });
    call.on("error", fail).end(body);
  });
  // Thrown outside the callback, the error has the test's line in its stack.
  if (status >= 400) throw new Error(`sqsd: ${text.trim()}`);
  return text;
}
