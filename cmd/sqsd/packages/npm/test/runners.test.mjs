// Each runner runs runners/suite.cjs, in which exactly one test fails.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

const runners = {
  Vitest: [["../node_modules/.bin/vitest", "run", "--testTimeout=120000", "--hookTimeout=120000", "vitest.spec"], /1 failed \| 5 passed/],
  Jest: [["../node_modules/.bin/jest", "--testTimeout=120000", "--transform={}", "--testRegex=jest.spec"], /1 failed, 5 passed/],
  "node:test": [["--test", "--test-reporter=tap", "test/runners/node.spec.mjs"], /# pass 5\n# fail 1\n/],
};

for (const [name, [args, summary]] of Object.entries(runners)) {
  test(`${name} isolates tests and reports the faults of a failing one`, () => {
    // NODE_TEST_CONTEXT would make the inner node:test report to this one.
    const { NODE_TEST_CONTEXT, ...shell } = process.env;
    const env = { ...shell, NO_COLOR: "1", AWS_PROFILE: "production", SQSD_REGION: "eu-west-1", SQSD_ACCOUNT: "123456789012" };
    const { stdout, stderr } = spawnSync(process.execPath, args, { env, encoding: "utf8" });
    const output = stdout + stderr;
    assert.match(output, summary);
    assert.match(output, /seed 7.*\n+.*order 3.*resent/);
    assert.doesNotMatch(output, /seed 6|does not exist/);
  });
}
