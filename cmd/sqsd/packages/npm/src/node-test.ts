import { afterEach, beforeEach, type TestContext } from "node:test";
import type { Sqsd } from "./client.js";
import { configuredServer, Session } from "./session.js";

/** The server that AWS SDK clients in this test file use. It is reset before each test. */
export const sqsd: Sqsd = configuredServer();

const session = new Session(sqsd);

// The session must end after the test's own hooks, which may still need its queues. afterEach can add a hook behind those, but does not
// run for a test that skips itself. So both beforeEach and afterEach add one, and only the last has an effect.
const lastHook = new WeakMap<object, unknown>();

function addEndHook(context: object): void {
  const test = context as TestContext & { passed: boolean };
  const end = async () => {
    if (lastHook.get(test) !== end) return;
    const report = await session.end(test.name, !test.passed);
    for (const line of report.split("\n")) if (line) test.diagnostic(line);
  };
  lastHook.set(test, end);
  test.after(end);
}

beforeEach((context) => {
  addEndHook(context);
  return session.begin();
});
afterEach(addEndHook);
