import { createRequest, parseJoinToken } from "../../lib/pki/index.ts";
import { messageOf } from "../../lib/util/errors.ts";
import type { EngineRequest, EngineResponse } from "../../model/index.ts";
import { MANAGER_PORT, managerAddresses, split } from "./addresses.ts";
import { Body } from "./body.ts";
import { availabilityOf } from "./founding.ts";
import { askToJoin } from "./join-call.ts";
import type { JoinGrant } from "./join-grant.ts";
import { Refusal } from "./refusal.ts";
import type { SwarmNode } from "./swarm-node.ts";

/** `POST /swarm/join`: makes this agent a server or a client of the cluster that the token is of. Throws `Refusal`. */
export async function join(node: SwarmNode, request: EngineRequest): Promise<EngineResponse> {
  const body = new Body(request.body);
  const { agent } = node;
  const addresses = managerAddresses({
    listen: body.text("ListenAddr"),
    advertise: body.text("AdvertiseAddr"),
    own: agent.config.advertiseAddr,
    interfaces: node.interfaces(),
  });
  const managers = body.texts("RemoteAddrs");
  if (managers.length === 0) throw new Refusal(400, "at least 1 RemoteAddr is required to join");
  const availability = availabilityOf(body);
  node.mustBeFree();
  const said = body.text("JoinToken");
  const token = parseJoinToken(said);
  if (token === undefined && said !== "") throw new Refusal(400, "invalid join token");
  const about = {
    agentName: agent.name,
    agentId: agent.id,
    address: split(addresses.advertise, "")[0],
    managerAddress: addresses.advertise,
    availability,
  };
  // The key stays here: managers see the request alone.
  const { request: certificateRequest, key } = await createRequest();
  const grant = await firstOf(managers, (address) => askToJoin(address, token, { ...about, certificateRequest }));
  const { role, nodeId, datacenter, servers, gossipKey, signed, access } = grant;
  const identity = signed && { ...signed, key };
  const place = { role, nodeId, datacenter, founds: false, servers, gossipKey, identity, access };
  await node.change({ state: { ...place, ...addresses, availability }, leaves: false });
  await admittedSoon(node);
  return { status: 200, body: undefined };
}

/** One manager is enough; when none takes the node in, the last one's reason is told. */
async function firstOf(managers: readonly string[], ask: (address: string) => Promise<JoinGrant>): Promise<JoinGrant> {
  let fault: unknown;
  for (const manager of managers) {
    const [host, port] = split(manager, MANAGER_PORT);
    try {
      return await ask(`${host.includes(":") ? `[${host}]` : host}:${port}`);
    } catch (error) {
      fault = error;
    }
  }
  throw fault instanceof Refusal ? fault : new Refusal(500, messageOf(fault));
}

async function admittedSoon(node: SwarmNode): Promise<void> {
  try {
    await node.settled();
  } catch {
    // It has what it needs, and goes on trying.
    throw new Refusal(
      500,
      'Timeout was reached before node joined. The attempt to join the swarm will continue in the background. Use the "docker info" command to see the current swarm status of your node.',
    );
  }
}
