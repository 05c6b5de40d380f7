import type { SwarmSpec } from "../../model/index.ts";
import { RESTART_GRACE_LABEL } from "../plan/index.ts";
import { badRequest, invalid, refusal } from "./fault.ts";
import { checkDuration } from "./services/labels.ts";
import type { swarmSpec } from "./shapes/objects.ts";
import type { Read } from "./shapes/shape.ts";

type Given = Read<typeof swarmSpec>;

/** As `docker swarm init` makes it when no option is given. */
export const DEFAULT_SPEC: SwarmSpec = {
  Name: "default",
  Labels: {},
  Orchestration: { TaskHistoryRetentionLimit: 5 },
  Raft: { SnapshotInterval: 10_000, KeepOldSnapshots: 0, LogEntriesForSlowFollowers: 500, ElectionTick: 10, HeartbeatTick: 1 },
  Dispatcher: { HeartbeatPeriod: 5_000_000_000 },
  CAConfig: { NodeCertExpiry: 7_776_000_000_000_000 },
  TaskDefaults: {},
  EncryptionConfig: { AutoLockManagers: false },
};

const MIN_EXPIRY_NS = 3_600_000_000_000;

/** A whole specification: what is missing or zero has its default, not what it was before. Throws in the words of Docker and SwarmKit. */
export function completeSpec(given: Given): SwarmSpec {
  if ((given.Name ?? "") !== "" && given.Name !== "default") throw badRequest('swarm spec must be named "default"');
  const { Orchestration, Raft, Dispatcher, CAConfig } = DEFAULT_SPEC;
  const spec: SwarmSpec = {
    Name: "default",
    Labels: given.Labels,
    Orchestration: { ...Orchestration, ...given.Orchestration },
    Raft: {
      SnapshotInterval: given.Raft.SnapshotInterval || (Raft.SnapshotInterval ?? 0),
      KeepOldSnapshots: given.Raft.KeepOldSnapshots ?? 0,
      LogEntriesForSlowFollowers: given.Raft.LogEntriesForSlowFollowers || (Raft.LogEntriesForSlowFollowers ?? 0),
      ElectionTick: given.Raft.ElectionTick || Raft.ElectionTick,
      HeartbeatTick: given.Raft.HeartbeatTick || Raft.HeartbeatTick,
    },
    Dispatcher: { HeartbeatPeriod: given.Dispatcher.HeartbeatPeriod || (Dispatcher.HeartbeatPeriod ?? 0) },
    CAConfig: {
      NodeCertExpiry: given.CAConfig.NodeCertExpiry || (CAConfig.NodeCertExpiry ?? 0),
      ...(given.CAConfig.ForceRotate === undefined ? {} : { ForceRotate: given.CAConfig.ForceRotate }),
    },
    TaskDefaults: given.TaskDefaults,
    EncryptionConfig: given.EncryptionConfig,
  };
  check(spec, given);
  return spec;
}

function check({ CAConfig, Dispatcher, Labels }: SwarmSpec, { CAConfig: asked }: Given): void {
  if ((CAConfig.NodeCertExpiry ?? 0) < MIN_EXPIRY_NS) throw invalid("minimum certificate expiry time is: 1h0m0s");
  if ((Dispatcher.HeartbeatPeriod ?? 0) < 0) throw invalid("heartbeat time period cannot be a negative duration");
  const grace = Labels[RESTART_GRACE_LABEL];
  const problem = grace === undefined ? "" : checkDuration(grace.trim());
  if (problem !== "") throw badRequest(`invalid value "${grace}" of label ${RESTART_GRACE_LABEL}: ${problem}`);
  const { ExternalCAs = [], SigningCACert = "", SigningCAKey = "" } = asked;
  if (ExternalCAs.length > 0) throw refusal("Unimplemented", "certificates of nodes are issued by the swarm itself: an external CA cannot be used");
  if (SigningCACert !== "" || SigningCAKey !== "")
    throw refusal("Unimplemented", "the swarm makes its root CA itself: rotate it without a certificate of your own");
}
