// The sqsd command, which selects this platform's binary.
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { openSync } from "node:fs";
import { test } from "node:test";

const command = "node_modules/.bin/sqsd";
const serve = ["--test", "--listen=127.0.0.1:0"];

test("the command has the binary's exit status", () => {
  assert.equal(spawnSync(command, ["--no-such-flag"]).status, 2);
});

for (const signal of ["SIGINT", "SIGTERM"]) {
  test(`${signal} shuts the server down`, { timeout: 120_000 }, async () => {
    const server = spawn(command, serve);
    await once(server.stdout, "data");
    server.kill(signal);
    assert.deepEqual(await once(server, "close"), [0, null]);
  });
}

test("SIGINT to the command alone shuts down a server in a terminal", { timeout: 120_000 }, async (t) => {
  const server = spawn(command, serve, { stdio: [openSync("/dev/ptmx", "r+"), "pipe", "pipe"] });
  t.after(() => server.kill());
  await once(server.stdout, "data");
  server.kill("SIGINT");
  assert.deepEqual(await once(server, "close"), [0, null]);
});

test("--exit-with-parent follows the command's parent", { timeout: 120_000 }, async () => {
  const parent = spawn("sh", ["-c", '"$@" & wait', "sh", command, ...serve, "--exit-with-parent"]);
  await once(parent.stdout, "data");
  parent.kill("SIGKILL");
  await once(parent, "close"); // the server holds the pipes until it exits
});

test("a missing platform is named", () => {
  const script = "Object.defineProperty(process, 'arch', { value: 'mips' }); require('sqsd').startSqsd()";
  assert.match(String(spawnSync(process.execPath, ["-e", script]).stderr), /no binary for \w+-mips, only for \w+/);
});
