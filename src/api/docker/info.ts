import { KvorumError, messageOf } from "../../lib/util/errors.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";
import type { EngineResponse } from "../../model/index.ts";
import { whyNotManager } from "./cluster.ts";
import { faultAnswer } from "./faults.ts";
import { FACTS_TIMEOUT_MS } from "./limits.ts";
import type { NodeEngine } from "./node-engine.ts";
import type { SwarmPort } from "./ports.ts";
import { ownInfo } from "./without-engine.ts";

/** `GET /info`: what the engine says of itself, with the cluster that this node is in. An engine that is away, or that the token may not see, is a warning, not a fault. */
export async function info(engine: NodeEngine | KvorumError | undefined, port: SwarmPort, version: string): Promise<JsonObject> {
  const [own, Swarm] = await Promise.all([engineInfo(engine), swarmInfo(port, version)]);
  return { ...own, Swarm };
}

async function engineInfo(engine: NodeEngine | KvorumError | undefined): Promise<JsonObject> {
  if (engine === undefined) return ownInfo("This node has no container engine");
  if (engine instanceof KvorumError) return ownInfo(`Cannot show the container engine: ${engine.message}`);
  try {
    // Fails on a hung engine long before the request for its information would time out.
    await engine.client.ping(FACTS_TIMEOUT_MS);
    return await engine.client.object({ method: "GET", path: "/info" });
  } catch (error) {
    return ownInfo(messageOf(error));
  }
}

/** `Swarm` of `GET /info`. */
export async function swarmInfo(port: SwarmPort, version: string): Promise<JsonObject> {
  const local = port.state();
  const { nodeId, nodeAddress, state, manager, error, managers } = local;
  const remote = managers.map(({ nodeId: id, address }) => ({ NodeID: id, Addr: address }));
  const shown = {
    NodeID: nodeId,
    NodeAddr: nodeAddress,
    LocalNodeState: state,
    ControlAvailable: manager,
    Error: error,
    RemoteManagers: remote.length === 0 ? null : remote,
  };
  if (whyNotManager(local) !== undefined || state !== "active") return shown;
  const cluster = await clusterInfo(port, version);
  if (local.warning === undefined) return { ...shown, ...cluster };
  const others = Array.isArray(cluster["Warnings"]) ? cluster["Warnings"] : [];
  return { ...shown, ...cluster, Warnings: [...others, `WARNING: ${local.warning}`] };
}

/** Counts and settings, or why there are none: `docker info` has to answer without a leader too. */
async function clusterInfo(port: SwarmPort, version: string): Promise<JsonObject> {
  try {
    const { status, body } = await port.request({ ...QUESTION, version, node: port.state().nodeId });
    const said = body as JsonValue;
    return isJsonObject(said) && status === 200 ? said : { Error: textOf({ status, body }) };
  } catch (error) {
    return { Error: textOf(faultAnswer(error)) };
  }
}

function textOf({ status, body }: EngineResponse): JsonValue {
  return isJsonObject(body as JsonValue) ? ((body as JsonObject)["message"] ?? "") : `status ${status}`;
}

const QUESTION = { method: "GET", path: "/info", query: "", body: undefined, registryAuth: "" } as const;
