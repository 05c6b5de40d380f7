import { createCa, crossSign, formatJoinToken, parseCaInfo } from "../../lib/pki/index.ts";
import { isJsonObject, type JsonValue } from "../../lib/util/json.ts";
import {
  type CaRotationState,
  type ClusterRow,
  ControlError,
  getAgentCa,
  newSwarmId,
} from "../../model/index.ts";
import type { SwarmView } from "../../server/state/index.ts";
import {
  buildResponse,
  decodeRequestBody,
  EMPTY_OK_RESPONSE,
  type SwarmRequestContext,
  type SwarmRouteHandler,
} from "./call.ts";
import { badRequest, outOfSequenceError } from "./errors.ts";
import { serializeObjectMeta } from "./json/common.ts";
import { getManagers } from "./json/node.ts";
import { parseBool, parseVersionParam } from "./query.ts";
import { listRows } from "./references.ts";
import { swarmSpec } from "./shapes/objects.ts";
import { normalizeSwarmSpec } from "./swarm-spec.ts";

const UNLOCK_KEY_BYTES = 32;

/** `GET /swarm` */
export const inspectSwarm: SwarmRouteHandler = async ({ view }) => {
  const cluster = requireCluster(view);
  const { authority: ca, joinSecrets } = cluster;
  const [Worker, Manager] = [joinSecrets.worker, joinSecrets.manager].map((secret) =>
    formatJoinToken(ca.certificate, secret),
  );
  return buildResponse(200, { ...(await clusterJson(cluster)), JoinTokens: { Worker, Manager } });
};

/**
 * Returns the cluster section of a manager's `GET /info`. Join tokens appear only in `GET /swarm`.
 */
export const getClusterInfo: SwarmRouteHandler = async ({ context, view }) => {
  const nodes = listRows(view.nodes);
  const { byAgent } = getManagers(context);
  const managers = nodes.filter(({ agentId }) => byAgent.has(agentId)).length;
  const warnings = managers === 2 ? { Warnings: [TWO_MANAGERS] } : {};
  return buildResponse(200, {
    Nodes: nodes.length,
    Managers: managers,
    Cluster: await clusterJson(requireCluster(view)),
    ...warnings,
  });
};

const TWO_MANAGERS = `WARNING: Running Swarm in a two-manager configuration. This configuration provides
         no fault tolerance, and poses a high risk to lose control over the cluster.
         Refer to https://docs.docker.com/engine/swarm/admin_guide/ to configure the
         Swarm for fault-tolerance.`;

/** `POST /swarm/update` */
export const updateSwarm: SwarmRouteHandler = async (call) => {
  const input = decodeRequestBody(call, swarmSpec);
  const version = parseVersionParam(call, "swarm");
  const [newWorker, newManager, newKey] = [
    "rotateWorkerToken",
    "rotateManagerToken",
    "rotateManagerUnlockKey",
  ].map((name) => parseFlag(call, name));
  const current = requireCluster(call.view);
  const {
    spec: before,
    modifyIndex,
    createIndex: _,
    createdAt: _c,
    updatedAt: _u,
    agentAuthority,
    ...cluster
  } = current;
  const spec = normalizeSwarmSpec(input);
  if (version !== modifyIndex) throw outOfSequenceError();
  const { random, clock } = call.context.platform;
  const rotates = (spec.CAConfig.ForceRotate ?? 0) > (before.CAConfig.ForceRotate ?? 0);
  const { AutoLockManagers: locks } = spec.EncryptionConfig;
  const hasKey = before.EncryptionConfig.AutoLockManagers && newKey !== true;
  const put = {
    ...cluster,
    spec,
    ...(rotates
      ? await rotateCa(current, clock.wall())
      : agentAuthority === undefined
        ? {}
        : { agentAuthority }),
    joinSecrets: {
      worker: newWorker === true ? newSwarmId(random) : cluster.joinSecrets.worker,
      manager: newManager === true ? newSwarmId(random) : cluster.joinSecrets.manager,
    },
    unlockKey: !locks ? "" : hasKey ? cluster.unlockKey : newUnlockKey(call),
  };
  call.tx.put("clusters", put);
  return EMPTY_OK_RESPONSE;
};

/**
 * Returns the unlock key from the Kvorum-specific request field `NewUnlockKey`, or generates a
 * random one.
 */
function newUnlockKey({ request, context }: SwarmRequestContext): string {
  const body = request.body as JsonValue | undefined;
  const proposed = isJsonObject(body) ? body["NewUnlockKey"] : undefined;
  if (proposed === undefined)
    return Buffer.from(context.platform.random.bytes(UNLOCK_KEY_BYTES)).toString("base64");
  const encoded =
    typeof proposed === "string" ? /^SWMKEY-1-([A-Za-z0-9+/]{43})$/.exec(proposed)?.[1] : undefined;
  if (encoded === undefined)
    throw badRequest(
      "invalid NewUnlockKey: expected SWMKEY-1- followed by 32 bytes in unpadded base64",
    );
  return Buffer.from(encoded, "base64").toString("base64");
}

/**
 * Creates a new CA, cross-signed by the old one so that agents trust it before they learn of the
 * rotation.
 */
async function rotateCa(
  cluster: ClusterRow,
  now: number,
): Promise<Pick<ClusterRow, "authority"> & { readonly rotation: CaRotationState }> {
  if (cluster.rotation !== undefined)
    throw new ControlError(
      "rotation-in-progress",
      "A CA rotation is in progress: wait until all nodes are back, or remove the lost nodes",
    );
  const before = getAgentCa(cluster);
  // TLS looks up CAs by subject name, so each CA needs a distinct name.
  const ca = await createCa(`swarm-ca ${now}`, now);
  return {
    authority: ca,
    rotation: { former: before.certificate, crossSigned: await crossSign(before, ca, now) },
  };
}

/** `GET /swarm/unlockkey` */
export const getUnlockKey: SwarmRouteHandler = ({ view }) => {
  const { unlockKey: key } = requireCluster(view);
  return buildResponse(200, { UnlockKey: key === "" ? "" : `SWMKEY-1-${key.replace(/=+$/, "")}` });
};

function parseFlag({ query }: SwarmRequestContext, name: string): boolean {
  const text = query.get(name) ?? "";
  const value = text === "" ? false : parseBool(text);
  if (value === undefined) throw badRequest(`invalid value for ${name}: ${text}`);
  return value;
}

export function requireCluster({ cluster }: SwarmView): ClusterRow {
  if (cluster === undefined)
    throw new ControlError(
      "initializing",
      "The swarm is still initializing. Try again in a moment.",
    );
  return cluster;
}

async function clusterJson(cluster: ClusterRow): Promise<Readonly<Record<string, unknown>>> {
  const { spec, authority: ca, defaultAddressPools, subnetSize, dataPathPort } = cluster;
  return {
    ...serializeObjectMeta(cluster),
    Spec: spec,
    TLSInfo: await serializeTlsInfo(ca.certificate),
    RootRotationInProgress: cluster.rotation !== undefined,
    DefaultAddrPool: defaultAddressPools,
    SubnetSize: subnetSize,
    DataPathPort: dataPathPort,
  };
}

/** Serializes the CA that all nodes of the cluster trust. */
export async function serializeTlsInfo(
  certificate: string,
): Promise<Readonly<Record<string, string>>> {
  const { subject, publicKey } = await parseCaInfo(certificate);
  return { TrustRoot: certificate, CertIssuerSubject: subject, CertIssuerPublicKey: publicKey };
}
