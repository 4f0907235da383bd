#!/usr/bin/env node
// The sqsd command of the package for all platforms. Node.js 20 cannot replace its own process, so the binary runs as a child.

import { spawn } from "node:child_process";
import { constants } from "node:os";
import { requireBinary } from "./binary.js";

const args = process.argv.slice(2);
const parent = process.ppid;
const child = spawn(requireBinary(), args, { stdio: "inherit" });
child.on("exit", (code, signal) => process.exit(signal ? 128 + constants.signals[signal] : code));

// The binary ignores the copy of a signal that it has also received directly.
for (const signal of ["SIGTERM", "SIGHUP"] as const) process.on(signal, () => child.kill(signal));
// On Windows, Ctrl+C always reaches the child too, and kill would end it without a shutdown.
process.on("SIGINT", () => process.platform === "win32" || child.kill("SIGINT"));

// The binary watches this process, which must therefore watch the real parent.
if (args.some((arg) => /^--exit-with-parent(=true)?$/.test(arg))) {
  setInterval(() => {
    try {
      process.kill(parent, 0);
    } catch {
      process.exit();
    }
  }, 200);
}
