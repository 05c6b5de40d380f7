import { formatJoinToken, parseCaInfo } from "../../../../lib/pki/index.ts";
import { parseGoBool } from "../../../../lib/util/encoding/go-quote.ts";
import type { JsonObject } from "../../../../lib/util/json.ts";
import {
  type ClusterRow,
  ControlError,
  type EngineSwarm,
  type EngineTlsInfo,
  type SwarmSpec,
} from "../../../../model/workload/index.ts";
import {
  createBadRequestError,
  DEFAULT_SWARM_SPEC,
  getManagerMembership,
  listIgnoredSwarmSettings,
  listRows,
  requireCluster,
} from "../../../orchestrator/index.ts";
import { serializeObjectMeta } from "./json/common.ts";
import { parseVersionParam } from "./query.ts";
import {
  buildResponse,
  buildUpdateResponse,
  decodeBodyWithWarnings,
  EMPTY_OK_RESPONSE,
  type SwarmReadHandler,
  type SwarmWriteContext,
  type SwarmWriteHandler,
} from "./request-context.ts";
import { decodeGoJson, type InferGoSchemaType } from "./schemas/go-schema.ts";
import { swarmSpecUpdateSchema } from "./schemas/objects.ts";

/** Handles `GET /swarm`. The Kvorum-specific parameter `tokens=0` omits the join tokens. */
export const inspectSwarm: SwarmReadHandler = async ({ view, query }) => {
  const cluster = requireCluster(view);
  if (query.get("tokens") === "0") return buildResponse(200, await clusterJson(cluster));
  const { authority: ca, joinSecrets } = cluster;
  const [Worker, Manager] = [joinSecrets.worker, joinSecrets.manager].map((secret) =>
    formatJoinToken(ca.certificate, secret),
  );
  return buildResponse(200, { ...(await clusterJson(cluster)), JoinTokens: { Worker, Manager } });
};

/**
 * Returns the cluster section of a manager's `GET /info`. Join tokens appear only in `GET /swarm`.
 */
export const getClusterInfo: SwarmReadHandler = async ({ context, view }) => {
  const nodes = listRows(view.nodes);
  const { byAgent } = getManagerMembership(context);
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
export const updateSwarm: SwarmWriteHandler = async (call) => {
  const { value: input, warnings } = decodeBodyWithWarnings(call, swarmSpecUpdateSchema);
  const version = parseVersionParam(call, "swarm");
  const rotate = {
    workerToken: parseFlag(call, "rotateWorkerToken"),
    managerToken: parseFlag(call, "rotateManagerToken"),
    unlockKey: parseFlag(call, "rotateManagerUnlockKey"),
  };
  const spec = normalizeSwarmSpec(input);
  const unlockKey = parseNewUnlockKey(input.NewUnlockKey);
  await call.control("Cluster.Update", { version, rotate, spec, unlockKey });
  return buildUpdateResponse([...warnings, ...listIgnoredSwarmSettings(spec)]);
};

/** Handles `POST /swarm/restrict?enabled=BOOL`, which turns restricted administration on or off. */
export const setRestrictedAdminMode: SwarmWriteHandler = async ({ query, control }) => {
  const text = query.get("enabled") ?? "true";
  const enabled = parseGoBool(text);
  if (enabled === undefined) throw createBadRequestError(`invalid value for enabled: ${text}`);
  await control("Cluster.Restrict", { enabled });
  return EMPTY_OK_RESPONSE;
};

/**
 * Parses the Kvorum-specific request field `NewUnlockKey`. Returns the key as base64, or
 * `undefined` if the field is not set.
 */
function parseNewUnlockKey(proposed: string | undefined): string | undefined {
  if (proposed === undefined) return undefined;
  const encoded = /^SWMKEY-1-([A-Za-z0-9+/]{43})$/.exec(proposed)?.[1];
  if (encoded === undefined)
    throw createBadRequestError(
      "invalid NewUnlockKey: expected SWMKEY-1- followed by 32 bytes in unpadded base64",
    );
  return Buffer.from(encoded, "base64").toString("base64");
}

/** `GET /swarm/unlockkey` */
export const getUnlockKey: SwarmReadHandler = ({ view }) => {
  const { unlockKey: key } = requireCluster(view);
  return buildResponse(200, { UnlockKey: key === "" ? "" : `SWMKEY-1-${key.replace(/=+$/, "")}` });
};

function parseFlag({ query }: SwarmWriteContext, name: string): boolean {
  const text = query.get(name) ?? "";
  const value = text === "" ? false : parseGoBool(text);
  if (value === undefined) throw createBadRequestError(`invalid value for ${name}: ${text}`);
  return value;
}

async function clusterJson(cluster: ClusterRow): Promise<Omit<EngineSwarm, "JoinTokens">> {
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
export async function serializeTlsInfo(certificate: string): Promise<EngineTlsInfo> {
  const { subject, publicKey } = await parseCaInfo(certificate);
  return { TrustRoot: certificate, CertIssuerSubject: subject, CertIssuerPublicKey: publicKey };
}

type SwarmSpecInput = InferGoSchemaType<typeof swarmSpecUpdateSchema>;

/**
 * Converts a swarm spec and fills in defaults. Missing or zero fields are reset to the default,
 * not to their previous value. Errors match Docker's and SwarmKit's.
 */
function normalizeSwarmSpec(input: SwarmSpecInput): SwarmSpec {
  if ((input.Name ?? "") !== "" && input.Name !== "default")
    throw createBadRequestError('swarm spec must be named "default"');
  const { Orchestration, Raft, Dispatcher, CAConfig } = DEFAULT_SWARM_SPEC;
  const spec: SwarmSpec = {
    Name: "default",
    Labels: input.Labels,
    Orchestration: { ...Orchestration, ...input.Orchestration },
    Raft: {
      SnapshotInterval: input.Raft.SnapshotInterval || (Raft.SnapshotInterval ?? 0),
      KeepOldSnapshots: input.Raft.KeepOldSnapshots ?? 0,
      LogEntriesForSlowFollowers:
        input.Raft.LogEntriesForSlowFollowers || (Raft.LogEntriesForSlowFollowers ?? 0),
      ElectionTick: input.Raft.ElectionTick || Raft.ElectionTick,
      HeartbeatTick: input.Raft.HeartbeatTick || Raft.HeartbeatTick,
    },
    Dispatcher: {
      HeartbeatPeriod: input.Dispatcher.HeartbeatPeriod || (Dispatcher.HeartbeatPeriod ?? 0),
    },
    CAConfig: {
      NodeCertExpiry: input.CAConfig.NodeCertExpiry || (CAConfig.NodeCertExpiry ?? 0),
      ...(input.CAConfig.ForceRotate === undefined
        ? {}
        : { ForceRotate: input.CAConfig.ForceRotate }),
    },
    TaskDefaults: input.TaskDefaults,
    EncryptionConfig: input.EncryptionConfig,
  };
  rejectCustomCa(input);
  return spec;
}

function rejectCustomCa({ CAConfig: requested }: SwarmSpecInput): void {
  const { ExternalCAs = [], SigningCACert = "", SigningCAKey = "" } = requested;
  if (ExternalCAs.length > 0)
    throw new ControlError(
      "unsupported",
      "certificates of nodes are issued by the swarm itself: an external CA cannot be used",
    );
  if (SigningCACert !== "" || SigningCAKey !== "")
    throw new ControlError(
      "unsupported",
      "a custom root CA is not supported: rotate the CA without specifying a certificate or key",
    );
}

/**
 * Returns the paths of the unknown fields in a swarm spec. Returns none if the spec cannot be
 * decoded, because the update that applies the spec reports that error.
 */
export function listUnknownSwarmSpecFields(spec: JsonObject): readonly string[] {
  try {
    return decodeGoJson(swarmSpecUpdateSchema, spec).unknown;
  } catch (error) {
    if (!(error instanceof ControlError)) throw error;
    return [];
  }
}

/** Handles `GET /swarm/routing`: responds once the nodes route by the current state. */
export const waitForRouting: SwarmReadHandler = async ({ ports }) => {
  await ports.waitForNodes?.();
  return EMPTY_OK_RESPONSE;
};
