import {
  alwaysEmitted,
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
const annotations = { Name: omitEmpty(goString()), Labels: alwaysEmitted(labels) } as const;
const driver = goStruct("swarm.Driver", {
  Name: omitEmpty(goString()),
  Options: omitEmpty(labels),
});

export const secretSpec = goStruct("swarm.SecretSpec", {
  ...annotations,
  Data: omitEmpty(goBytes),
  Driver: optionalField(driver),
  Templating: optionalField(driver),
});
export const configSpec = goStruct("swarm.ConfigSpec", {
  ...annotations,
  Data: omitEmpty(goBytes),
  Templating: optionalField(driver),
});

export const nodeSpec = goStruct("swarm.NodeSpec", {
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
export const networkCreate = goStruct("types.NetworkCreateRequest", {
  Name: alwaysEmitted(goString()),
  CheckDuplicate: alwaysEmitted(goBool),
  Driver: alwaysEmitted(goString()),
  Scope: alwaysEmitted(goString()),
  EnableIPv4: optionalField(goBool),
  EnableIPv6: alwaysEmitted(goBool),
  IPAM: optionalField(
    goStruct("network.IPAM", {
      Driver: alwaysEmitted(goString()),
      Options: alwaysEmitted(labels),
      Config: alwaysEmitted(goSlice(ipamConfig)),
    }),
  ),
  Internal: alwaysEmitted(goBool),
  Attachable: alwaysEmitted(goBool),
  Ingress: alwaysEmitted(goBool),
  ConfigOnly: alwaysEmitted(goBool),
  ConfigFrom: optionalField(
    goStruct("network.ConfigReference", { Network: alwaysEmitted(goString()) }),
  ),
  Options: alwaysEmitted(labels),
  Labels: alwaysEmitted(labels),
});

/** The swarm spec, and the Kvorum-specific field `NewUnlockKey`. */
export const swarmUpdate = goStruct("swarm.Spec", {
  ...annotations,
  NewUnlockKey: optionalField(goString()),
  Orchestration: alwaysEmitted(
    goStruct("swarm.OrchestrationConfig", {
      TaskHistoryRetentionLimit: optionalField(goInteger("int64")),
    }),
  ),
  Raft: alwaysEmitted(
    goStruct("swarm.RaftConfig", {
      SnapshotInterval: omitEmpty(goInteger("uint64")),
      KeepOldSnapshots: optionalField(goInteger("uint64")),
      LogEntriesForSlowFollowers: omitEmpty(goInteger("uint64")),
      ElectionTick: alwaysEmitted(goInteger("int")),
      HeartbeatTick: alwaysEmitted(goInteger("int")),
    }),
  ),
  Dispatcher: alwaysEmitted(
    goStruct("swarm.DispatcherConfig", { HeartbeatPeriod: omitEmpty(goDuration) }),
  ),
  CAConfig: alwaysEmitted(
    goStruct("swarm.CAConfig", {
      NodeCertExpiry: omitEmpty(goDuration),
      ExternalCAs: omitEmpty(
        goSlice(
          goStruct("swarm.ExternalCA", {
            Protocol: alwaysEmitted(goString()),
            URL: alwaysEmitted(goString()),
            Options: omitEmpty(labels),
            CACert: alwaysEmitted(goString()),
          }),
          "[]*swarm.ExternalCA",
        ),
      ),
      SigningCACert: omitEmpty(goString()),
      SigningCAKey: omitEmpty(goString()),
      ForceRotate: omitEmpty(goInteger("uint64")),
    }),
  ),
  TaskDefaults: alwaysEmitted(goStruct("swarm.TaskDefaults", { LogDriver: optionalField(driver) })),
  EncryptionConfig: alwaysEmitted(
    goStruct("swarm.EncryptionConfig", { AutoLockManagers: alwaysEmitted(goBool) }),
  ),
});
