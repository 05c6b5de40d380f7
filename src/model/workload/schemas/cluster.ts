import {
  dictionary,
  flag,
  list,
  oneOf,
  optional,
  plain,
  record,
  text,
} from "../../../lib/util/schema.ts";
import type { NodeSpec, SwarmSpec } from "../spec.ts";
import { driver, int64, optionalInt, optionalText, optionalUint } from "./common.ts";

export const nodeSpecSchema = record<NodeSpec>({
  Name: optionalText,
  Labels: dictionary(text),
  Role: oneOf("worker", "manager"),
  Availability: oneOf("active", "pause", "drain"),
});

export const swarmSpecSchema = record<SwarmSpec>({
  Name: text,
  Labels: dictionary(text),
  Orchestration: record({ TaskHistoryRetentionLimit: optionalInt }),
  Raft: record({
    SnapshotInterval: optionalUint,
    KeepOldSnapshots: optionalUint,
    LogEntriesForSlowFollowers: optionalUint,
    ElectionTick: int64,
    HeartbeatTick: int64,
  }),
  Dispatcher: record({ HeartbeatPeriod: optionalInt }),
  CAConfig: record({
    NodeCertExpiry: optionalInt,
    ExternalCAs: optional(list(plain)),
    SigningCACert: optionalText,
    SigningCAKey: optionalText,
    ForceRotate: optionalUint,
  }),
  TaskDefaults: record({ LogDriver: optional(driver) }),
  EncryptionConfig: record({ AutoLockManagers: flag }),
});
