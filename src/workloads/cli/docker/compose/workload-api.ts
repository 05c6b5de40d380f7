// Calls the agent's typed workload API.
import { buffer } from "node:stream/consumers";
import type { Answer } from "../../../../api/client/index.ts";
import type { Terminal } from "../../../../cli/command.ts";
import { describeErrorResponse, type EngineApiClient } from "../../../../cli/docker/engine-api.ts";
import { BadRequestError, KvorumError } from "../../../../lib/util/errors.ts";
import {
  type AgentClusterInventory,
  APPLY_BASIS_HEADER,
  type ApplyRequest,
  type ApplyResult,
  ControlError,
  type ControlFailure,
  type NamespaceContents,
  type ServiceLogRecord,
} from "../../../../model/workload/index.ts";
import {
  createComposeError,
  type TranslatedProject,
  toLocatedComposeError,
} from "../../../api/compose/index.ts";

/** The leader waits 15 s for the nodes' pulls in each attempt, which gives them five minutes. */
const MAX_PREPARING_ATTEMPTS = 20;

export async function callWorkloadApi<T>(
  api: EngineApiClient,
  path: string,
  body?: object,
  headers: Readonly<Record<string, string>> = {},
  attempt = 1,
): Promise<T> {
  const response = await api.client.call(
    body === undefined ? "GET" : "POST",
    `/v1/workload/${path}`,
    body === undefined ? {} : { body: JSON.stringify(body), headers },
  );
  if (response.status === 200) return JSON.parse(response.body.toString("utf8")) as T;
  const error = toWorkloadApiError(response);
  const isPreparing = error instanceof ControlError && error.failure.code === "preparing";
  if (!isPreparing || attempt === MAX_PREPARING_ATTEMPTS) throw error;
  return callWorkloadApi(api, path, body, headers, attempt + 1);
}

/** Streams the output of a service's tasks. `query` has the parameters of the logs route. */
export async function* readServiceLogs(
  api: EngineApiClient,
  serviceId: string,
  options: { readonly query: Readonly<Record<string, string>>; readonly signal?: AbortSignal },
): AsyncGenerator<ServiceLogRecord> {
  const message = await api.client.open("GET", `/v1/workload/logs/${serviceId}`, options);
  const { statusCode: status = 500, headers } = message;
  if (status !== 200) throw toWorkloadApiError({ status, headers, body: await buffer(message) });
  let incomplete = "";
  for await (const chunk of message.setEncoding("utf8")) {
    const lines = `${incomplete}${chunk}`.split("\n");
    incomplete = lines.pop() ?? "";
    for (const line of lines) yield JSON.parse(line) as ServiceLogRecord;
  }
}

function toWorkloadApiError(response: Pick<Answer, "status" | "headers" | "body">): Error {
  const text = response.body.toString("utf8");
  const isJson = response.headers["content-type"]?.startsWith("application/json") === true;
  const failure = isJson ? (JSON.parse(text) as Partial<ControlFailure>) : {};
  if (failure.code !== undefined)
    return new ControlError(failure.code, failure.message ?? "", failure.object);
  if (response.status === 404)
    return new BadRequestError(
      "This command needs the HTTP API of a Kvorum agent; omit --engine-api",
    );
  return new KvorumError(
    "unavailable",
    `Error response from the agent: ${describeErrorResponse(response)}`,
  );
}

export function readNamespace(api: EngineApiClient, name: string): Promise<NamespaceContents> {
  return callWorkloadApi(api, `namespace/${encodeURIComponent(name)}`);
}

/**
 * Applies a request atomically. If `workload` is provided and the request is rejected, the error
 * includes the file name and line number of the cause.
 */
export async function sendApplyRequest(
  api: EngineApiClient,
  request: ApplyRequest,
  workload?: TranslatedProject,
  basis?: string,
): Promise<ApplyResult> {
  const headers = basis === undefined ? {} : { [APPLY_BASIS_HEADER]: basis };
  try {
    return await callWorkloadApi(api, "apply", request, headers);
  } catch (error) {
    if (error instanceof ControlError && workload !== undefined)
      throw toLocatedComposeError(workload, error.failure);
    throw error;
  }
}

/** Lists the cluster's nodes and networks, and finds the agent's own node. */
export async function readClusterInventory(api: EngineApiClient): Promise<AgentClusterInventory> {
  const inventory = await callWorkloadApi<AgentClusterInventory>(api, "cluster");
  if (inventory.localNodeId !== "") return inventory;
  // The agent is still becoming a node, which `/info` waits for.
  const nodes = await api.list("/nodes");
  return {
    nodes: nodes.map(({ ID, Description }) => ({ id: ID, hostname: Description?.Hostname ?? "" })),
    networks: (await api.list("/networks")).map(({ Name }) => Name),
    localNodeId: (await api.get("/info")).Swarm.NodeID,
  };
}

/** Throws a `ComposeError` unless every external network is one of the cluster's networks. */
export function checkExternalNetworks(
  { externalNetworks }: TranslatedProject,
  clusterNetworks: readonly string[],
  localNetworks: readonly string[] = [],
): void {
  for (const { name, at } of externalNetworks) {
    if (clusterNetworks.includes(name)) continue;
    const reason = localNetworks.includes(name) ? "has local scope" : "does not exist";
    throw createComposeError(
      at,
      `the external network ${name} ${reason}; create it first with network create --driver overlay`,
    );
  }
}

const PROGRESS_VERBS = {
  create: "Creating",
  update: "Updating",
  replace: "Replacing",
  remove: "Removing",
};

/** Prints a line for each change, and the leader's warnings. */
export function printChanges(terminal: Terminal, { objects }: ApplyResult, isDryRun = false): void {
  for (const { action, kind, name, warnings, adoptsData } of objects) {
    if (adoptsData) terminal.print(`${isDryRun ? "Would use" : "Using"} existing ${kind} ${name}`);
    else if (action !== "unchanged")
      terminal.print(`${isDryRun ? `Would ${action}` : PROGRESS_VERBS[action]} ${kind} ${name}`);
    else if (kind === "service") terminal.print(`Service ${name} is up to date`);
    for (const warning of warnings) terminal.error(`Warning: ${kind} ${name}: ${warning}`);
  }
}
