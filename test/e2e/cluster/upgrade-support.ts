import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Cluster } from "../../support/cluster.ts";
import { isAlive } from "../../support/processes.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

export interface CliResult {
  readonly ok: boolean;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Runs a CLI command of `program` against an agent, using the ACL token of the agent's `api`
 * client.
 */
export function tryCli(
  program: string,
  agent: ServerProcess,
  ...args: readonly string[]
): Promise<CliResult> {
  const env = {
    ...process.env,
    CONSUL_HTTP_ADDR: `${agent.address}:8500`,
    CONSUL_HTTP_TOKEN: agent.api.token,
  };
  return new Promise((resolve) => {
    execFile(program, args, { env, timeout: 120_000 }, (error, stdout, stderr) =>
      resolve({ ok: error === null, stdout, stderr }),
    );
  });
}

/** Like `tryCli`, but requires success and returns the trimmed output. */
export async function cli(
  program: string,
  agent: ServerProcess,
  ...args: readonly string[]
): Promise<string> {
  const { ok, stdout, stderr } = await tryCli(program, agent, ...args);
  assert(ok, `${args.join(" ")} on ${agent.name}: ${stderr}${stdout}`);
  return stdout.trim();
}

export function readFormat(server: ServerProcess): number {
  return (
    JSON.parse(readFileSync(join(server.dataDirectory, "format.json"), "utf8")) as {
      readonly version: number;
    }
  ).version;
}

/** Waits until autopilot reports every server as a healthy voter, as the manual prescribes. */
export async function waitUntilHealthy(cluster: Cluster): Promise<void> {
  await until("all servers are healthy voters", async () => {
    const leader = await cluster.leader();
    const health = (await leader.api.json("GET", "/v1/operator/autopilot/health")) as {
      readonly Servers: readonly { readonly Healthy: boolean; readonly Voter: boolean }[];
    };
    return (
      health.Servers.filter(({ Healthy, Voter }) => Healthy && Voter).length ===
      cluster.servers.length
    );
  });
}

export async function transferLeadership(cluster: Cluster, target: ServerProcess): Promise<void> {
  const id = readFileSync(join(target.dataDirectory, "node-id"), "utf8").trim();
  await until(`${target.name} leads`, async () => {
    const leader = await cluster.leader();
    if (leader === target) return true;
    await leader.api.request("PUT", `/v1/operator/kvorum/transfer-leader?id=${id}`);
    return false;
  });
}

/**
 * Removes all services and waits for their processes to exit, because those processes would outlive
 * a killed agent. If the manager cannot list its tasks, returns without an error so that the
 * original test failure is not hidden.
 */
export async function removeServices({ api }: ServerProcess): Promise<void> {
  type Task = {
    readonly ServiceID: string;
    readonly Status: {
      readonly State: string;
      readonly ContainerStatus?: { readonly PID: number };
    };
  };
  const tasks = (await api.json("GET", "/v1/engine/tasks").catch(() => [])) as readonly Task[];
  for (const id of new Set(tasks.map(({ ServiceID }) => ServiceID)))
    await api.requestWithRetry("DELETE", `/v1/engine/services/${id}`);
  const pids = tasks.flatMap(({ Status }) =>
    Status.State === "running" && Status.ContainerStatus?.PID ? [Status.ContainerStatus.PID] : [],
  );
  await until("the tasks exit", () => !pids.some(isAlive));
}

export function countInLog(server: ServerProcess, text: string): number {
  return server.process.log().split(text).length - 1;
}

/** Runs `body`. If it fails, appends the tail of each agent's log to the error. */
export async function withLogs(
  agents: readonly ServerProcess[],
  body: () => Promise<void>,
): Promise<void> {
  try {
    await body();
  } catch (error) {
    const logs = agents.map((agent) => `--- ${agent.name}\n${agent.logTail(15)}`).join("\n");
    throw new Error(`The scenario failed: ${error}\n${logs}`, { cause: error });
  }
}
