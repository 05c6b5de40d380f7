import { createAuthority, crossSign, describeAuthority, formatJoinToken } from "../../lib/pki/index.ts";
import { isJsonObject, type JsonValue } from "../../lib/util/json.ts";
import { type AuthorityRotation, agentAuthorityOf, type ClusterRow, newSwarmId } from "../../model/index.ts";
import type { SwarmView } from "../../server/state/index.ts";
import { answer, bodyOf, type Call, EMPTY, type Handler, write } from "./call.ts";
import { badRequest, failure, outOfSequence } from "./fault.ts";
import { metaJson } from "./json/common.ts";
import { managersOf } from "./json/node.ts";
import { parseBool, versionOf } from "./query.ts";
import { rowsOf } from "./references.ts";
import { swarmSpec } from "./shapes/objects.ts";
import { completeSpec } from "./swarm-spec.ts";

const UNLOCK_KEY_BYTES = 32;

/** `GET /swarm` */
export const inspectSwarm: Handler = async ({ view }) => {
  const cluster = clusterOf(view);
  const { authority, joinSecrets } = cluster;
  const [Worker, Manager] = [joinSecrets.worker, joinSecrets.manager].map((secret) => formatJoinToken(authority.certificate, secret));
  return answer(200, { ...(await clusterJson(cluster)), JoinTokens: { Worker, Manager } });
};

/** What `GET /info` of a manager tells of the cluster. Join tokens are shown by `GET /swarm` alone. */
export const clusterInfo: Handler = async ({ context, view }) => {
  const nodes = rowsOf(view.nodes);
  const { byAgent } = managersOf(context);
  const managers = nodes.filter(({ agentId }) => byAgent.has(agentId)).length;
  const warnings = managers === 2 ? { Warnings: [TWO_MANAGERS] } : {};
  return answer(200, { Nodes: nodes.length, Managers: managers, Cluster: await clusterJson(clusterOf(view)), ...warnings });
};

const TWO_MANAGERS = `WARNING: Running Swarm in a two-manager configuration. This configuration provides
         no fault tolerance, and poses a high risk to lose control over the cluster.
         Refer to https://docs.docker.com/engine/swarm/admin_guide/ to configure the
         Swarm for fault-tolerance.`;

/** `POST /swarm/update` */
export const updateSwarm: Handler = async (call) => {
  const given = bodyOf(call, swarmSpec);
  const version = versionOf(call, "swarm");
  const [newWorker, newManager, newKey] = ["rotateWorkerToken", "rotateManagerToken", "rotateManagerUnlockKey"].map((name) => isAsked(call, name));
  const current = clusterOf(call.view);
  const { spec: before, modifyIndex, createIndex: _, createdAt: _c, updatedAt: _u, agentAuthority, ...cluster } = current;
  const spec = completeSpec(given);
  if (version !== modifyIndex) throw outOfSequence();
  const { random, clock } = call.context.platform;
  const rotates = (spec.CAConfig.ForceRotate ?? 0) > (before.CAConfig.ForceRotate ?? 0);
  const { AutoLockManagers: locks } = spec.EncryptionConfig;
  const hasKey = before.EncryptionConfig.AutoLockManagers && newKey !== true;
  const put = {
    ...cluster,
    spec,
    ...(rotates ? await rotated(current, clock.wall()) : agentAuthority === undefined ? {} : { agentAuthority }),
    joinSecrets: {
      worker: newWorker === true ? newSwarmId(random) : cluster.joinSecrets.worker,
      manager: newManager === true ? newSwarmId(random) : cluster.joinSecrets.manager,
    },
    unlockKey: !locks ? "" : hasKey ? cluster.unlockKey : newUnlockKey(call),
  };
  await write(call, { table: "clusters", seen: modifyIndex, put });
  return EMPTY;
};

/** Returns the key from `NewUnlockKey`, which Docker's API does not have, or else a random one. */
function newUnlockKey({ request, context }: Call): string {
  const body = request.body as JsonValue | undefined;
  const proposed = isJsonObject(body) ? body["NewUnlockKey"] : undefined;
  if (proposed === undefined) return Buffer.from(context.platform.random.bytes(UNLOCK_KEY_BYTES)).toString("base64");
  const encoded = typeof proposed === "string" ? /^SWMKEY-1-([A-Za-z0-9+/]{43})$/.exec(proposed)?.[1] : undefined;
  if (encoded === undefined) throw badRequest("invalid NewUnlockKey: expected SWMKEY-1- followed by 32 bytes in unpadded base64");
  return Buffer.from(encoded, "base64").toString("base64");
}

/** Another authority, which agents believe by the one before it until they have heard of it. */
async function rotated(cluster: ClusterRow, now: number): Promise<Pick<ClusterRow, "authority"> & { readonly rotation: AuthorityRotation }> {
  if (cluster.rotation !== undefined)
    throw failure("rpc error: code = FailedPrecondition desc = The authority is being rotated: wait until all nodes are back, or remove those that are lost");
  const before = agentAuthorityOf(cluster);
  // TLS looks for authorities by their names.
  const authority = await createAuthority(`swarm-ca ${now}`, now);
  return { authority, rotation: { former: before.certificate, crossSigned: await crossSign(before, authority, now) } };
}

/** `GET /swarm/unlockkey` */
export const unlockKey: Handler = ({ view }) => {
  const { unlockKey: key } = clusterOf(view);
  return answer(200, { UnlockKey: key === "" ? "" : `SWMKEY-1-${key.replace(/=+$/, "")}` });
};

function isAsked({ query }: Call, name: string): boolean {
  const text = query.get(name) ?? "";
  const value = text === "" ? false : parseBool(text);
  if (value === undefined) throw badRequest(`invalid value for ${name}: ${text}`);
  return value;
}

export function clusterOf({ cluster }: SwarmView): ClusterRow {
  if (cluster === undefined) throw failure("rpc error: code = Unknown desc = The swarm is being founded. Try again in a moment.");
  return cluster;
}

async function clusterJson(cluster: ClusterRow): Promise<Readonly<Record<string, unknown>>> {
  const { spec, authority, defaultAddressPools, subnetSize, dataPathPort } = cluster;
  return {
    ...metaJson(cluster),
    Spec: spec,
    TLSInfo: await tlsJson(authority.certificate),
    RootRotationInProgress: cluster.rotation !== undefined,
    DefaultAddrPool: defaultAddressPools,
    SubnetSize: subnetSize,
    DataPathPort: dataPathPort,
  };
}

/** The authority that all nodes of a cluster trust. */
export async function tlsJson(certificate: string): Promise<Readonly<Record<string, string>>> {
  const { subject, publicKey } = await describeAuthority(certificate);
  return { TrustRoot: certificate, CertIssuerSubject: subject, CertIssuerPublicKey: publicKey };
}
