// Reads the AWS config file. The SDK's loader is asynchronous, but the endpoints must be set during an import.

import { readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

/** Returns the endpoint that the current profile sets for a service. */
export function profileEndpoint(service: string): string | undefined {
  const settings = parse(read());
  const profile = `profile ${process.env.AWS_PROFILE || "default"}`;
  const services = `services ${settings.get(`${profile}/services`)}`;
  return settings.get(`${services}/${service.toLowerCase()}/endpoint_url`) || settings.get(`${profile}/endpoint_url`);
}

function read(): string {
  const path = process.env.AWS_CONFIG_FILE || "~/.aws/config";
  try {
    return readFileSync(path.startsWith("~/") ? join(process.env.HOME || homedir(), path.slice(2)) : path, "utf8");
  } catch {
    return "";
  }
}

/** Returns the settings by "section/key", and nested ones by "section/parent/key". */
function parse(text: string): Map<string, string> {
  const settings = new Map<string, string>();
  let section = "";
  let parent = "";
  for (const line of text.split(/\r?\n/)) {
    const header = /^\s*\[(.+?)\]/.exec(line)?.[1];
    const [, indent, key, value] = /^(\s*)(\w+)\s*=\s*([^\s#;]*)/.exec(line) ?? [];
    if (header) {
      section = header === "default" ? "profile default" : header.replace(/["']/g, "");
      parent = "";
    } else if (value) {
      if (!indent) parent = "";
      settings.set(`${section}/${parent}${key}`, value);
    } else if (key) {
      parent = `${key}/`;
    }
  }
  return settings;
}
