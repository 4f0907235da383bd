import { afterAll, beforeAll, beforeEach } from "vitest";
import type { Sqsd } from "./client.js";
import { attach, configuredServer, Session, sharedServer } from "./session.js";

function server(): Sqsd {
  // Without isolation, clients in the application's modules outlive a test file, so their server must too.
  if (Reflect.get(globalThis, "__vitest_worker__")?.config?.isolate === false) return sharedServer();
  // In the threads pool the server's parent process outlives the file.
  const own = configuredServer();
  afterAll(() => own.stop());
  return own;
}

/** The server that AWS SDK clients in this test file use. It is reset before each test. */
export const sqsd: Sqsd = server();

const session = new Session(sqsd);

beforeAll(session.applyOverrides);
beforeEach(async ({ task, onTestFinished }) => {
  // Unlike afterEach, this also runs for a test that skips itself.
  onTestFinished(async () => attach(await session.end(task.name, task.result?.state === "fail")));
  await session.begin();
});
