import {
  always,
  bytes,
  dictionary,
  duration,
  flag,
  integer,
  list,
  omitEmpty,
  optional,
  struct,
  text,
} from "./go-schema.ts";

/** Request body schemas for all objects except services, matching Docker API 1.41. */
const labels = dictionary(text());
const annotations = { Name: omitEmpty(text()), Labels: always(labels) } as const;
const driver = struct("swarm.Driver", { Name: omitEmpty(text()), Options: omitEmpty(labels) });

export const secretSpec = struct("swarm.SecretSpec", {
  ...annotations,
  Data: omitEmpty(bytes),
  Driver: optional(driver),
  Templating: optional(driver),
});
export const configSpec = struct("swarm.ConfigSpec", {
  ...annotations,
  Data: omitEmpty(bytes),
  Templating: optional(driver),
});

export const nodeSpec = struct("swarm.NodeSpec", {
  ...annotations,
  Role: omitEmpty(text("swarm.NodeRole")),
  Availability: omitEmpty(text("swarm.NodeAvailability")),
});

const ipamConfig = struct("network.IPAMConfig", {
  Subnet: omitEmpty(text()),
  IPRange: omitEmpty(text()),
  Gateway: omitEmpty(text()),
  AuxiliaryAddresses: omitEmpty(labels),
});
export const networkCreate = struct("types.NetworkCreateRequest", {
  Name: always(text()),
  CheckDuplicate: always(flag),
  Driver: always(text()),
  Scope: always(text()),
  EnableIPv6: always(flag),
  IPAM: optional(
    struct("network.IPAM", {
      Driver: always(text()),
      Options: always(labels),
      Config: always(list(ipamConfig)),
    }),
  ),
  Internal: always(flag),
  Attachable: always(flag),
  Ingress: always(flag),
  ConfigOnly: always(flag),
  ConfigFrom: optional(struct("network.ConfigReference", { Network: always(text()) })),
  Options: always(labels),
  Labels: always(labels),
});

export const swarmSpec = struct("swarm.Spec", {
  ...annotations,
  Orchestration: always(
    struct("swarm.OrchestrationConfig", { TaskHistoryRetentionLimit: optional(integer("int64")) }),
  ),
  Raft: always(
    struct("swarm.RaftConfig", {
      SnapshotInterval: omitEmpty(integer("uint64")),
      KeepOldSnapshots: optional(integer("uint64")),
      LogEntriesForSlowFollowers: omitEmpty(integer("uint64")),
      ElectionTick: always(integer("int")),
      HeartbeatTick: always(integer("int")),
    }),
  ),
  Dispatcher: always(struct("swarm.DispatcherConfig", { HeartbeatPeriod: omitEmpty(duration) })),
  CAConfig: always(
    struct("swarm.CAConfig", {
      NodeCertExpiry: omitEmpty(duration),
      ExternalCAs: omitEmpty(
        list(
          struct("swarm.ExternalCA", {
            Protocol: always(text()),
            URL: always(text()),
            Options: omitEmpty(labels),
            CACert: always(text()),
          }),
          "[]*swarm.ExternalCA",
        ),
      ),
      SigningCACert: omitEmpty(text()),
      SigningCAKey: omitEmpty(text()),
      ForceRotate: omitEmpty(integer("uint64")),
    }),
  ),
  TaskDefaults: always(struct("swarm.TaskDefaults", { LogDriver: optional(driver) })),
  EncryptionConfig: always(struct("swarm.EncryptionConfig", { AutoLockManagers: always(flag) })),
});
