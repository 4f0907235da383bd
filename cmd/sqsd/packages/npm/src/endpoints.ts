// Decides where the clients of each service connect. The Python package has the same rules in _endpoints.py.

import { Agent, type ClientRequest } from "node:http";
import { profileEndpoint } from "./aws-config.js";

const services = ["SQS", "SNS", "STS"];

const loopback = /^(127(\.\d+){3}|0\.0\.0\.0|\[?::1\]?|(.+\.)?localhost(\.localstack\.cloud)?\.?)$/i;

/** Returns the variables that point each service at url, unless the project runs another emulator for it. */
export function endpointVariables(url: string): Record<string, string> {
  return Object.fromEntries(services.map((service) => [`AWS_ENDPOINT_URL_${service}`, otherEmulator(service) ?? url]));
}

/**
 * Returns a function that applies changes to AWS_ENDPOINT_URL and the config file, which the per-service variables would hide. The
 * variables stay set throughout, because they are all that keeps a subprocess from calling AWS.
 */
export function trackOverrides(url: string): () => void {
  const tracked = ["SNS", "STS"].map((service) => ({ service, seen: fallbackEndpoint(service) }));
  const replaced = tracked.map(({ service, seen }) => (process.env[`AWS_ENDPOINT_URL_${service}`] === url ? seen : undefined));
  return () => {
    for (const [i, entry] of tracked.entries()) {
      const name = `AWS_ENDPOINT_URL_${entry.service}`;
      if (process.env[name] !== url && process.env[name] !== entry.seen) continue; // the project has set it
      entry.seen = fallbackEndpoint(entry.service);
      process.env[name] = entry.seen !== replaced[i] && loopback.test(parse(entry.seen)?.hostname ?? "") ? entry.seen : url;
    }
  };
}

/** Returns the endpoint that an SDK would use without the service's own variable. */
function fallbackEndpoint(service: string): string | undefined {
  return process.env.AWS_ENDPOINT_URL || profileEndpoint(service);
}

function otherEmulator(service: string): string | undefined {
  const configured = process.env[`AWS_ENDPOINT_URL_${service}`] || fallbackEndpoint(service);
  const url = parse(configured);
  // The test server replaces the environment's SQS server for all services, since topics deliver to its queues.
  const replaced = service === "SQS" || url?.href === parse(process.env.AWS_ENDPOINT_URL_SQS)?.href;
  return url && loopback.test(url.hostname) && !replaced ? configured : undefined;
}

function parse(url = ""): URL | undefined {
  try {
    return new URL(url);
  } catch {
    return undefined;
  }
}

type AddRequest = ((request: ClientRequest, ...rest: unknown[]) => void) & { unguarded?: AddRequest };

// Every HTTP and HTTPS request passes this method before it gets a socket, whenever its client was created.
const agents = Agent.prototype as Agent & { addRequest: AddRequest };

/**
 * Rejects SQS, SNS and STS requests to other hosts. The environment does not redirect a client with its own endpoint, version 2 of the
 * SDK, or a call with a QueueUrl on another host.
 */
export function installGuard(): void {
  removeGuard(); // test files can share node:http
  const unguarded = agents.addRequest;
  agents.addRequest = function (this: Agent, request: ClientRequest, ...rest: unknown[]): void {
    const service = serviceOf(request);
    if (services.includes(service) && !loopback.test(request.host)) {
      throw new Error(`sqsd: this ${service} request is for ${request.host}, not for sqsd. Check the client's endpoint and any QueueUrl.`);
    }
    unguarded.call(this, request, ...rest);
  };
  agents.addRequest.unguarded = unguarded;
}

export function removeGuard(): void {
  agents.addRequest = agents.addRequest.unguarded ?? agents.addRequest;
}

/** Reads the service from the signature or, for unsigned actions such as AssumeRoleWithWebIdentity, from the user agent. */
function serviceOf(request: ClientRequest): string {
  const find = (header: string, pattern: RegExp): string | undefined => pattern.exec(String(request.getHeader(header)))?.[1];
  return (find("authorization", /\/(\w+)\/aws4_request/) ?? find("user-agent", / api\/(\w+)[#/]/) ?? "").toUpperCase();
}
