import { always, bytes, dictionary, duration, filled, flag, given, list, struct, text, whole } from "./shape.ts";

/** Bodies of everything but services, as Docker's API 1.41 has them. */
const labels = dictionary(text());
const annotations = { Name: filled(text()), Labels: always(labels) } as const;
const driver = struct("swarm.Driver", { Name: filled(text()), Options: filled(labels) });

export const secretSpec = struct("swarm.SecretSpec", { ...annotations, Data: filled(bytes), Driver: given(driver), Templating: given(driver) });
export const configSpec = struct("swarm.ConfigSpec", { ...annotations, Data: filled(bytes), Templating: given(driver) });

export const nodeSpec = struct("swarm.NodeSpec", {
  ...annotations,
  Role: filled(text("swarm.NodeRole")),
  Availability: filled(text("swarm.NodeAvailability")),
});

const ipamConfig = struct("network.IPAMConfig", {
  Subnet: filled(text()),
  IPRange: filled(text()),
  Gateway: filled(text()),
  AuxiliaryAddresses: filled(labels),
});
export const networkCreate = struct("types.NetworkCreateRequest", {
  Name: always(text()),
  CheckDuplicate: always(flag),
  Driver: always(text()),
  Scope: always(text()),
  EnableIPv6: always(flag),
  IPAM: given(struct("network.IPAM", { Driver: always(text()), Options: always(labels), Config: always(list(ipamConfig)) })),
  Internal: always(flag),
  Attachable: always(flag),
  Ingress: always(flag),
  ConfigOnly: always(flag),
  ConfigFrom: given(struct("network.ConfigReference", { Network: always(text()) })),
  Options: always(labels),
  Labels: always(labels),
});

export const swarmSpec = struct("swarm.Spec", {
  ...annotations,
  Orchestration: always(struct("swarm.OrchestrationConfig", { TaskHistoryRetentionLimit: given(whole("int64")) })),
  Raft: always(
    struct("swarm.RaftConfig", {
      SnapshotInterval: filled(whole("uint64")),
      KeepOldSnapshots: given(whole("uint64")),
      LogEntriesForSlowFollowers: filled(whole("uint64")),
      ElectionTick: always(whole("int")),
      HeartbeatTick: always(whole("int")),
    }),
  ),
  Dispatcher: always(struct("swarm.DispatcherConfig", { HeartbeatPeriod: filled(duration) })),
  CAConfig: always(
    struct("swarm.CAConfig", {
      NodeCertExpiry: filled(duration),
      ExternalCAs: filled(
        list(
          struct("swarm.ExternalCA", { Protocol: always(text()), URL: always(text()), Options: filled(labels), CACert: always(text()) }),
          "[]*swarm.ExternalCA",
        ),
      ),
      SigningCACert: filled(text()),
      SigningCAKey: filled(text()),
      ForceRotate: filled(whole("uint64")),
    }),
  ),
  TaskDefaults: always(struct("swarm.TaskDefaults", { LogDriver: given(driver) })),
  EncryptionConfig: always(struct("swarm.EncryptionConfig", { AutoLockManagers: always(flag) })),
});
