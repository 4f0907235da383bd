// These tests send no requests to the endpoints that they set.
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { sqsd } from "sqsd/node-test";

const emulator = "http://127.0.0.1:4566";
process.env.AWS_ENDPOINT_URL = emulator;

test("a project can choose an emulator after the import", () => {
  assert.equal(process.env.AWS_ENDPOINT_URL_SNS, emulator);
  assert.equal(process.env.AWS_ENDPOINT_URL_SQS, sqsd.url);
});

test("the config file can choose only a loopback emulator", (t) => {
  const directory = mkdtempSync(join(tmpdir(), "sqsd-"));
  t.after(() => rmSync(directory, { recursive: true }));
  Object.assign(process.env, { AWS_ENDPOINT_URL: "", AWS_ENDPOINT_URL_SNS: "", AWS_CONFIG_FILE: join(directory, "config") });
  for (const section of ["[default]\n", "[default]\nservices = local\n[services local]\nsns =\n  "]) {
    for (const url of [emulator, "https://aws.invalid"]) {
      writeFileSync(process.env.AWS_CONFIG_FILE, `${section}endpoint_url = ${url}`);
      assert.equal(sqsd.env.AWS_ENDPOINT_URL_SNS, url === emulator ? url : sqsd.url);
    }
  }
});
