import {
  booleanSchema,
  dictionary,
  list,
  oneOf,
  optional,
  record,
  stringSchema,
  unknownSchema,
} from "../../../lib/util/schema.ts";
import type { NodeSpec, SwarmSpec } from "../spec.ts";
import {
  driverConfigSchema,
  int64Schema,
  optionalIntSchema,
  optionalStringSchema,
  optionalUintSchema,
} from "./common.ts";

export const nodeSpecSchema = record<NodeSpec>({
  Name: optionalStringSchema,
  Labels: dictionary(stringSchema),
  Role: oneOf("worker", "manager"),
  Availability: oneOf("active", "pause", "drain"),
});

export const swarmSpecSchema = record<SwarmSpec>({
  Name: stringSchema,
  Labels: dictionary(stringSchema),
  Orchestration: record({ TaskHistoryRetentionLimit: optionalIntSchema }),
  Raft: record({
    SnapshotInterval: optionalUintSchema,
    KeepOldSnapshots: optionalUintSchema,
    LogEntriesForSlowFollowers: optionalUintSchema,
    ElectionTick: int64Schema,
    HeartbeatTick: int64Schema,
  }),
  Dispatcher: record({ HeartbeatPeriod: optionalIntSchema }),
  CAConfig: record({
    NodeCertExpiry: optionalIntSchema,
    ExternalCAs: optional(list(unknownSchema)),
    SigningCACert: optionalStringSchema,
    SigningCAKey: optionalStringSchema,
    ForceRotate: optionalUintSchema,
  }),
  TaskDefaults: record({ LogDriver: optional(driverConfigSchema) }),
  EncryptionConfig: record({ AutoLockManagers: booleanSchema }),
});
