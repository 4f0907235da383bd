import { afterAll, afterEach, beforeAll, beforeEach } from "@jest/globals";
import type { Circus } from "@jest/types";
import type { Sqsd } from "./client.js";
import { removeGuard } from "./endpoints.js";
import { attach, Session, sharedServer } from "./session.js";

/** The server that AWS SDK clients in this test file use. It is reset before each test. */
export const sqsd: Sqsd = sharedServer();

const session = new Session(sqsd);

// Jest has no API that tells a hook whether its test failed, or that orders hooks, so this uses the runner's state.
const stateKey = Object.getOwnPropertySymbols(globalThis).find(({ description }) => description === "JEST_STATE_SYMBOL");
const state = (): Circus.State | undefined => stateKey && Reflect.get(globalThis, stateKey);

async function end(): Promise<void> {
  const test = state()?.currentlyRunningTest;
  attach(await session.end(test?.name ?? "test", Boolean(test?.errors.length)));
}

beforeAll(() => sqsd.reset()); // deletes the previous file's queues and topics
beforeAll(session.applyOverrides);
beforeEach(() => session.begin());
afterEach(end);
afterAll(removeGuard); // the worker's next file may not use sqsd

// Hooks run in the order of their definition, but the file's own hooks may still need the test's queues and the guard.
beforeAll(() => {
  const last: unknown[] = [end, removeGuard];
  state()?.rootDescribeBlock.hooks.sort((a, b) => Number(last.includes(a.fn)) - Number(last.includes(b.fn)));
});
