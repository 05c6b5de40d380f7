import { isJsonObject } from "../../lib/util/json.ts";
import type { EngineRequest, EngineResponse } from "../../model/index.ts";
import { checkFree, managerAddresses } from "./addresses.ts";
import { Body } from "./body.ts";
import { foundingMembership } from "./founder.ts";
import { foundingOf } from "./founding.ts";
import { usesSwarmIdentity } from "./identity.ts";
import { Refusal } from "./refusal.ts";
import type { SwarmNode } from "./swarm-node.ts";

const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

/**
 * `POST /swarm/init`: makes this agent the first server of a new cluster. Answers with the id of its node. Not in Docker's API is `AccessToken`, a UUID: then the
 * cluster has access control, and that token may do everything. Throws `Refusal`.
 */
export async function init(node: SwarmNode, request: EngineRequest): Promise<EngineResponse> {
  const body = new Body(request.body);
  const { config, id: agentId } = node.agent;
  const asked = { listen: body.text("ListenAddr"), advertise: body.text("AdvertiseAddr"), own: config.advertiseAddr };
  const addresses = managerAddresses({ ...asked, interfaces: node.interfaces() });
  const { options, availability } = foundingOf(body);
  const accessToken = body.text("AccessToken");
  if (accessToken !== "" && !UUID.test(accessToken)) throw new Refusal(400, "AccessToken is not a UUID");
  if (body.flag("ForceNewCluster") && node.manager) {
    await node.goOnAlone();
    const { nodeId } = await node.settled();
    return { status: 200, body: nodeId };
  }
  node.mustBeFree();
  await checkFree(addresses.listen);
  const secured = usesSwarmIdentity(node.agent);
  const authority = body.object("Spec")?.["CAConfig"];
  const certificateExpiryNs = isJsonObject(authority) ? authority["NodeCertExpiry"] : undefined;
  const cluster = { datacenter: config.datacenter, options, secured, accessToken, certificateExpiryNs };
  const state = await foundingMembership({ ...cluster, agentId, addresses, availability, now: node.clock.wall(), random: node.random });
  await node.change({ state, leaves: false });
  const { nodeId } = await node.settled();
  return { status: 200, body: nodeId };
}
