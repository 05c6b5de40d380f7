import type { JsonObject } from "../../../lib/util/json.ts";
import type { SwarmSpec } from "../../../model/workload/index.ts";
import { ControlError } from "../../../model/workload/index.ts";
import { createBadRequestError, DEFAULT_SWARM_SPEC } from "../../../orchestrator/index.ts";
import { decodeGoJson, type InferGoSchemaType } from "./schemas/go-schema.ts";
import { swarmSpecUpdateSchema } from "./schemas/objects.ts";

type SwarmSpecInput = InferGoSchemaType<typeof swarmSpecUpdateSchema>;

/**
 * Converts a swarm spec and fills in defaults. Missing or zero fields are reset to the default,
 * not to their previous value. Errors match Docker's and SwarmKit's.
 */
export function normalizeSwarmSpec(input: SwarmSpecInput): SwarmSpec {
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
