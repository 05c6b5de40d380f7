import type { SwarmSpec } from "../../model/index.ts";
import { ControlError } from "../../model/index.ts";
import { RESTART_GRACE_LABEL } from "../plan/index.ts";
import { badRequest, invalidSpecError } from "./errors.ts";
import { checkDuration } from "./services/labels.ts";
import type { Decoded } from "./shapes/go-schema.ts";
import type { swarmSpec } from "./shapes/objects.ts";

type SwarmSpecInput = Decoded<typeof swarmSpec>;

/** The spec that `docker swarm init` creates without options. */
export const DEFAULT_SWARM_SPEC: SwarmSpec = {
  Name: "default",
  Labels: {},
  Orchestration: { TaskHistoryRetentionLimit: 5 },
  Raft: {
    SnapshotInterval: 10_000,
    KeepOldSnapshots: 0,
    LogEntriesForSlowFollowers: 500,
    ElectionTick: 10,
    HeartbeatTick: 1,
  },
  Dispatcher: { HeartbeatPeriod: 5_000_000_000 },
  CAConfig: { NodeCertExpiry: 7_776_000_000_000_000 },
  TaskDefaults: {},
  EncryptionConfig: { AutoLockManagers: false },
};

const MIN_EXPIRY_NS = 3_600_000_000_000;

/**
 * Validates a swarm spec and fills in defaults. Missing or zero fields are reset to the default,
 * not to their previous value. Errors match Docker's and SwarmKit's.
 */
export function normalizeSwarmSpec(input: SwarmSpecInput): SwarmSpec {
  if ((input.Name ?? "") !== "" && input.Name !== "default")
    throw badRequest('swarm spec must be named "default"');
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
  validateSpec(spec, input);
  return spec;
}

function validateSpec(
  { CAConfig, Dispatcher, Labels }: SwarmSpec,
  { CAConfig: requested }: SwarmSpecInput,
): void {
  if ((CAConfig.NodeCertExpiry ?? 0) < MIN_EXPIRY_NS)
    throw invalidSpecError("minimum certificate expiry time is: 1h0m0s");
  if ((Dispatcher.HeartbeatPeriod ?? 0) < 0)
    throw invalidSpecError("heartbeat time period cannot be a negative duration");
  const grace = Labels[RESTART_GRACE_LABEL];
  const problem = grace === undefined ? "" : checkDuration(grace.trim());
  if (problem !== "")
    throw badRequest(`invalid value "${grace}" of label ${RESTART_GRACE_LABEL}: ${problem}`);
  const { ExternalCAs = [], SigningCACert = "", SigningCAKey = "" } = requested;
  if (ExternalCAs.length > 0)
    throw new ControlError(
      "unsupported",
      "certificates of nodes are issued by the swarm itself: an external CA cannot be used",
    );
  if (SigningCACert !== "" || SigningCAKey !== "")
    throw new ControlError(
      "unsupported",
      "the swarm makes its root CA itself: rotate it without a certificate of your own",
    );
}
