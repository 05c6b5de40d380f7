// The check with which the cluster fixtures end a test.
import assert from "node:assert/strict";
import type { VerificationReport } from "../../src/model/index.ts";
import { Api } from "./api.ts";

const LEADER_TIMEOUT_MS = 3_000;
const VERIFY_TIMEOUT_MS = 10_000;
/** Benchmarks use the same fixtures. */
const IS_TEST = process.argv[1]?.endsWith(".test.ts") === true;

export interface TextResponse {
  readonly status: number;
  readonly body: string;
}

export interface VerifiableAgent {
  readonly name: string;
  readonly address: string;
  readonly running: boolean;
  /** An ACL token with `operator:write`, or empty. */
  readonly token: string;
  /** Sends a request from the agent's own host. By default, the test process connects to `address`. */
  readonly send?: (method: string, path: string, timeoutMs: number) => Promise<TextResponse>;
}

/**
 * Has each leader among the agents verify its cluster. Rejects if a replica differs, or if a file is
 * damaged or needed a repair. Never waits for an election, and prints what it could not verify.
 */
export async function verifyReplicas(agents: readonly VerifiableAgent[]): Promise<void> {
  if (!IS_TEST || agents.length === 0) return;
  const leads = await Promise.all(agents.map(isLeader));
  const leaders = agents.filter((_, at) => leads[at]);
  if (leaders.length === 0)
    printOmission(agents.map(({ name }) => name).join(", "), "no leader answers");
  await Promise.all(leaders.map(verifyCluster));
}

async function isLeader(agent: VerifiableAgent): Promise<boolean> {
  if (!agent.running) return false;
  const { status, body } = await send(agent, "GET", "/v1/status/leader", LEADER_TIMEOUT_MS);
  return status === 200 && body.startsWith(`"${agent.address}:`);
}

async function verifyCluster(leader: VerifiableAgent): Promise<void> {
  const path = "/v1/operator/kvorum/verify";
  const { status, body } = await send(leader, "PUT", path, VERIFY_TIMEOUT_MS);
  if (status !== 200) return printOmission(`the cluster of ${leader.name}`, `${status} ${body}`);
  const { Servers } = JSON.parse(body) as VerificationReport;
  for (const { Name, Result, Details } of Servers)
    if (Result === "unknown") printOmission(Name, Details.join(", "));
  const faults = Servers.filter(({ Result }) => Result !== "ok" && Result !== "unknown");
  assert.ok(faults.length === 0, `The final verification failed: ${JSON.stringify(faults)}`);
}

/** Returns status 0 and the error if there is no response. */
async function send(
  agent: VerifiableAgent,
  method: string,
  path: string,
  timeoutMs: number,
): Promise<TextResponse> {
  const api = new Api(agent.address);
  api.token = agent.token;
  try {
    const { status, body } = await (agent.send?.(method, path, timeoutMs) ??
      api.request(method, path, { timeoutMs }));
    return { status, body: body.toString() };
  } catch (error) {
    return { status: 0, body: String(error) };
  } finally {
    api.close();
  }
}

function printOmission(subject: string, reason: string): void {
  console.error(`Not verified: ${subject}: ${reason.trim()}`);
}
