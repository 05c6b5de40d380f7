import { createCsr, parseJoinToken } from "../../../lib/pki/index.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type { EngineRequest, EngineResponse } from "../../../model/workload/index.ts";
import {
  checkDataPathAddress,
  DEFAULT_MANAGER_PORT,
  resolveManagerAddresses,
  splitManagerAddress,
} from "../addresses.ts";
import { SwarmRequestError } from "../errors.ts";
import { EngineRequestBody } from "../request-body.ts";
import type { SwarmNode } from "../swarm-node.ts";
import { logUnknownFields } from "../unknown-fields.ts";
import { parseAvailability } from "./init-settings.ts";
import { requestJoin } from "./join-request.ts";
import type { SwarmJoinResponse } from "./join-response.ts";

/**
 * Handles `POST /swarm/join`: makes this agent a manager or worker of the token's cluster. Throws
 * `SwarmRequestError`.
 */
export async function joinSwarm(node: SwarmNode, request: EngineRequest): Promise<EngineResponse> {
  const body = new EngineRequestBody(request.body);
  logUnknownFields(node, "join", body);
  const { agent } = node;
  const addresses = resolveManagerAddresses({
    listen: body.text("ListenAddr"),
    advertise: body.text("AdvertiseAddr"),
    own: agent.config.advertiseAddr,
    interfaces: node.interfaces(),
  });
  checkDataPathAddress(body.text("DataPathAddr"), addresses.advertise, node.interfaces());
  const managers = body.texts("RemoteAddrs");
  if (managers.length === 0)
    throw new SwarmRequestError(400, "at least 1 RemoteAddr is required to join");
  const availability = parseAvailability(body);
  node.assertNotInSwarm();
  const rawToken = body.text("JoinToken");
  const token = parseJoinToken(rawToken);
  if (token === undefined && rawToken !== "")
    throw new SwarmRequestError(400, "invalid join token");
  const nodeInfo = {
    agentName: agent.name,
    agentId: agent.id,
    address: splitManagerAddress(addresses.advertise, "")[0],
    managerAddress: addresses.advertise,
    availability,
  };
  // Only the signing request is sent; the private key stays on this node.
  const { request: certificateRequest, key } = await createCsr();
  const grant = await tryManagers(managers, (address) =>
    requestJoin(address, token, { ...nodeInfo, certificateRequest }),
  );
  const { role, nodeId, datacenter, servers, gossipKey, signed, access } = grant;
  const identity = signed && { ...signed, key };
  const membership = {
    role,
    nodeId,
    datacenter,
    founds: false,
    servers,
    gossipKey,
    identity,
    access,
  };
  await node.change({ state: { ...membership, ...addresses, availability }, leaves: false });
  await waitForAdmission(node);
  return { status: 200, body: undefined };
}

/** Tries each manager until one accepts the join. If all fail, throws the last error. */
async function tryManagers(
  managers: readonly string[],
  attempt: (address: string) => Promise<SwarmJoinResponse>,
): Promise<SwarmJoinResponse> {
  let lastError: unknown;
  for (const manager of managers) {
    const [host, port] = splitManagerAddress(manager, DEFAULT_MANAGER_PORT);
    try {
      return await attempt(`${host.includes(":") ? `[${host}]` : host}:${port}`);
    } catch (error) {
      lastError = error;
    }
  }
  throw lastError instanceof SwarmRequestError
    ? lastError
    : new SwarmRequestError(500, getErrorMessage(lastError));
}

async function waitForAdmission(node: SwarmNode): Promise<void> {
  try {
    await node.settled();
  } catch {
    // The join is not rolled back: the membership is already stored, and the agent keeps retrying
    // in the background.
    throw new SwarmRequestError(
      500,
      'Timeout was reached before node joined. The attempt to join the swarm will continue in the background. Use the "docker info" command to see the current swarm status of your node.',
    );
  }
}
