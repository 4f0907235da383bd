// What the entry points for the three test runners share.

import { getEnvironmentData, setEnvironmentData } from "node:worker_threads";
import { Sqsd } from "./client.js";
import { installGuard, trackOverrides } from "./endpoints.js";
import { type SqsdServer, startSqsd } from "./server.js";

/** Starts a server with the settings in SQSD_REGION, SQSD_ACCOUNT and SQSD_QUEUES. */
export function configuredServer(): SqsdServer {
  const { SQSD_REGION: region, SQSD_ACCOUNT: account, SQSD_QUEUES: queues } = process.env;
  return startSqsd({ region, account, queues });
}

/** Returns this thread's server, which serves its test files in turn. Environment data outlives a runner's sandbox for each file. */
export function sharedServer(): Sqsd {
  if (!getEnvironmentData("sqsd")) {
    const { url, region } = configuredServer();
    setEnvironmentData("sqsd", { url, region });
  }
  const { url, region } = getEnvironmentData("sqsd") as { url: string; region: string };
  return new Sqsd(url, region);
}

// These would select the developer's own credentials, or be sent along with the dummy ones.
const credentialVariables = ["AWS_PROFILE", "AWS_DEFAULT_PROFILE", "AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN", "AWS_CREDENTIAL_EXPIRATION"];

/** Points AWS SDKs at a server and isolates the tests that use it. Nested and concurrent tests share one isolation. */
export class Session {
  /** Applies the endpoints that the project has set since the import, as in a later setup file. */
  readonly applyOverrides: () => void;
  private running = 0;
  private isolation?: Promise<() => Promise<void>>;
  private cleanup?: Promise<void>;

  constructor(private readonly sqsd: Sqsd) {
    for (const name of credentialVariables) delete process.env[name];
    Object.assign(process.env, sqsd.env);
    this.applyOverrides = trackOverrides(sqsd.url);
    installGuard();
  }

  async begin(): Promise<void> {
    this.applyOverrides();
    if (this.running++ === 0) this.isolation = this.isolate();
    await this.isolation;
  }

  /** Returns the report of injected faults if the test failed, and otherwise prints its unfired faults and returns "". */
  async end(name: string, failed: boolean): Promise<string> {
    const report = failed ? await this.sqsd.report() : "";
    if (this.running > 0 && --this.running === 0) {
      this.cleanup = this.isolation?.then(async (restore) => {
        const unfired = failed ? [] : await this.sqsd.unfiredFaults();
        // Some projects fail a test that writes to the console.
        for (const line of unfired) process.stderr.write(`sqsd: ${name}: ${line}\n`);
        await restore();
      });
      await this.cleanup;
    }
    return report;
  }

  private async isolate(): Promise<() => Promise<void>> {
    await this.cleanup?.catch(() => {}); // the previous test has reported it
    return this.sqsd.isolate();
  }
}

/** Throws a report, if there is one, so that the runner prints it below the test's own error. */
export function attach(report: string): void {
  if (report) throw Object.assign(new Error(report), { name: "Injected faults", stack: report });
}
