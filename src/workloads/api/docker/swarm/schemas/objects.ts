import {
  alwaysEncodedField,
  goBool,
  goBytes,
  goDuration,
  goInteger,
  goMap,
  goSlice,
  goString,
  goStruct,
  omitEmpty,
  optionalField,
} from "./go-schema.ts";

/** Request body schemas for all objects except services, matching Docker API 1.52. */
const labels = goMap(goString());
export const annotations = {
  Name: omitEmpty(goString()),
  Labels: alwaysEncodedField(labels),
} as const;
export const driver = goStruct("swarm.Driver", {
  Name: omitEmpty(goString()),
  Options: omitEmpty(labels),
});

export const secretSpecGoSchema = goStruct("swarm.SecretSpec", {
  ...annotations,
  Data: omitEmpty(goBytes),
  Driver: optionalField(driver),
  Templating: optionalField(driver),
});
export const configSpecGoSchema = goStruct("swarm.ConfigSpec", {
  ...annotations,
  Data: omitEmpty(goBytes),
  Templating: optionalField(driver),
});

export const nodeSpecGoSchema = goStruct("swarm.NodeSpec", {
  ...annotations,
  Role: omitEmpty(goString("swarm.NodeRole")),
  Availability: omitEmpty(goString("swarm.NodeAvailability")),
});

const ipamConfig = goStruct("network.IPAMConfig", {
  Subnet: omitEmpty(goString()),
  IPRange: omitEmpty(goString()),
  Gateway: omitEmpty(goString()),
  AuxiliaryAddresses: omitEmpty(labels),
});
export const networkCreateRequestSchema = goStruct("types.NetworkCreateRequest", {
  Name: alwaysEncodedField(goString()),
  CheckDuplicate: alwaysEncodedField(goBool),
  Driver: alwaysEncodedField(goString()),
  Scope: alwaysEncodedField(goString()),
  EnableIPv4: optionalField(goBool),
  EnableIPv6: alwaysEncodedField(goBool),
  IPAM: optionalField(
    goStruct("network.IPAM", {
      Driver: alwaysEncodedField(goString()),
      Options: alwaysEncodedField(labels),
      Config: alwaysEncodedField(goSlice(ipamConfig)),
    }),
  ),
  Internal: alwaysEncodedField(goBool),
  Attachable: alwaysEncodedField(goBool),
  Ingress: alwaysEncodedField(goBool),
  ConfigOnly: alwaysEncodedField(goBool),
  ConfigFrom: optionalField(
    goStruct("network.ConfigReference", { Network: alwaysEncodedField(goString()) }),
  ),
  Options: alwaysEncodedField(labels),
  Labels: alwaysEncodedField(labels),
});

/** The swarm spec, and the Kvorum-specific field `NewUnlockKey`. */
export const swarmSpecUpdateSchema = goStruct("swarm.Spec", {
  ...annotations,
  NewUnlockKey: optionalField(goString()),
  Orchestration: alwaysEncodedField(
    goStruct("swarm.OrchestrationConfig", {
      TaskHistoryRetentionLimit: optionalField(goInteger("int64")),
    }),
  ),
  Raft: alwaysEncodedField(
    goStruct("swarm.RaftConfig", {
      SnapshotInterval: omitEmpty(goInteger("uint64")),
      KeepOldSnapshots: optionalField(goInteger("uint64")),
      LogEntriesForSlowFollowers: omitEmpty(goInteger("uint64")),
      ElectionTick: alwaysEncodedField(goInteger("int")),
      HeartbeatTick: alwaysEncodedField(goInteger("int")),
    }),
  ),
  Dispatcher: alwaysEncodedField(
    goStruct("swarm.DispatcherConfig", { HeartbeatPeriod: omitEmpty(goDuration) }),
  ),
  CAConfig: alwaysEncodedField(
    goStruct("swarm.CAConfig", {
      NodeCertExpiry: omitEmpty(goDuration),
      ExternalCAs: omitEmpty(
        goSlice(
          goStruct("swarm.ExternalCA", {
            Protocol: alwaysEncodedField(goString()),
            URL: alwaysEncodedField(goString()),
            Options: omitEmpty(labels),
            CACert: alwaysEncodedField(goString()),
          }),
          "[]*swarm.ExternalCA",
        ),
      ),
      SigningCACert: omitEmpty(goString()),
      SigningCAKey: omitEmpty(goString()),
      ForceRotate: omitEmpty(goInteger("uint64")),
    }),
  ),
  TaskDefaults: alwaysEncodedField(
    goStruct("swarm.TaskDefaults", { LogDriver: optionalField(driver) }),
  ),
  EncryptionConfig: alwaysEncodedField(
    goStruct("swarm.EncryptionConfig", { AutoLockManagers: alwaysEncodedField(goBool) }),
  ),
});
