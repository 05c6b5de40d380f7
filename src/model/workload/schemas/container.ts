import {
  type FieldSchemas,
  list,
  oneOf,
  optional,
  record,
  text,
} from "../../../lib/util/schema.ts";
import type { ContainerAction, DataReference, Probe, TaskField, TaskVolume } from "../container.ts";
import type { ContainerSpec, GenericResource, Mount, Privileges } from "../spec.ts";
import {
  between,
  driver,
  emptyObject,
  int64,
  nonEmptyText,
  optionalFlag,
  optionalInt,
  optionalLabels,
  optionalText,
  optionalTexts,
  optionalUint,
  portNumber,
  portReference,
  protocol,
  uint64,
  withDefault,
} from "./common.ts";

const genericResource = record<GenericResource>({
  NamedResourceSpec: optional(record({ Kind: text, Value: text })),
  DiscreteResourceSpec: optional(record({ Kind: text, Value: int64 })),
});
export const resourceFields = {
  NanoCPUs: optionalInt,
  MemoryBytes: optionalInt,
  GenericResources: optional(list(genericResource)),
};
export const limitFields = { ...resourceFields, Pids: optionalInt };

const mount = record<Mount>({
  Type: withDefault(oneOf("bind", "volume", "tmpfs", "npipe", "task"), "bind"),
  Source: optionalText,
  Target: optionalText,
  ReadOnly: optionalFlag,
  Consistency: optionalText,
  BindOptions: optional(
    record({
      Propagation: optional(oneOf("rprivate", "private", "rshared", "shared", "rslave", "slave")),
      NonRecursive: optionalFlag,
      CreateMountpoint: optionalFlag,
    }),
  ),
  VolumeOptions: optional(
    record({
      NoCopy: optionalFlag,
      Labels: optionalLabels,
      Subpath: optionalText,
      DriverConfig: optional(driver),
    }),
  ),
  TmpfsOptions: optional(record({ SizeBytes: optionalInt, Mode: optionalUint })),
});

const privileges = record<Privileges>({
  CredentialSpec: optional(record({ Config: text, File: text, Registry: text })),
  SELinuxContext: optional(
    record({
      Disable: optionalFlag,
      User: optionalText,
      Role: optionalText,
      Type: optionalText,
      Level: optionalText,
    }),
  ),
  Seccomp: optional(
    record({ Mode: optional(oneOf("default", "unconfined", "custom")), Profile: optionalText }),
  ),
  AppArmor: optional(
    record({ Mode: optional(oneOf("default", "disabled")), Profile: optionalText }),
  ),
  NoNewPrivileges: optionalFlag,
});

const fileTarget = { Name: text, UID: text, GID: text, Mode: uint64 };
const dataReference = record<DataReference>({
  Kind: oneOf("secret", "config"),
  Name: nonEmptyText,
  Optional: optionalFlag,
});
const valueSource = {
  Value: optionalText,
  Field: optional(
    oneOf<TaskField>("id", "name", "ordinal", "address", "node-name", "node-address"),
  ),
  Data: optional(dataReference),
  Key: optionalText,
};

const actionFields: FieldSchemas<ContainerAction> = {
  Exec: optional(record({ Command: list(text) })),
  Http: optional(
    record({
      Port: portReference,
      Path: text,
      Tls: optionalFlag,
      Headers: optional(list(record({ Name: nonEmptyText, Value: text }))),
    }),
  ),
  Tcp: optional(record({ Port: portReference })),
  Grpc: optional(record({ Port: portReference, Service: optionalText })),
  Sleep: optionalUint,
};
const actions = optional(list(record<ContainerAction>(actionFields)));
const positive = between(1, Number.MAX_SAFE_INTEGER);
const probe = optional(
  record<Probe>({
    ...actionFields,
    InitialDelay: uint64,
    Interval: positive,
    Timeout: positive,
    SuccessThreshold: positive,
    FailureThreshold: positive,
  }),
);

export const containerFields: FieldSchemas<ContainerSpec> = {
  Image: optionalText,
  Labels: optionalLabels,
  Command: optionalTexts,
  Args: optionalTexts,
  Hostname: optionalText,
  Env: optionalTexts,
  Dir: optionalText,
  User: optionalText,
  Groups: optionalTexts,
  Privileges: optional(privileges),
  Init: optionalFlag,
  StopSignal: optionalText,
  TTY: optionalFlag,
  OpenStdin: optionalFlag,
  ReadOnly: optionalFlag,
  Mounts: optional(list(mount)),
  StopGracePeriod: optionalInt,
  Healthcheck: optional(
    record({
      Test: optionalTexts,
      Interval: optionalInt,
      Timeout: optionalInt,
      StartPeriod: optionalInt,
      StartInterval: optionalInt,
      Retries: optionalInt,
    }),
  ),
  Hosts: optionalTexts,
  DNSConfig: optional(
    record({ Nameservers: optionalTexts, Search: optionalTexts, Options: optionalTexts }),
  ),
  Secrets: optional(
    list(
      record({
        File: optional(record(fileTarget)),
        SecretID: withDefault(text, ""),
        SecretName: text,
      }),
    ),
  ),
  Configs: optional(
    list(
      record({
        File: optional(record(fileTarget)),
        Runtime: optional(emptyObject),
        ConfigID: withDefault(text, ""),
        ConfigName: text,
      }),
    ),
  ),
  Isolation: withDefault(oneOf("default", "process", "hyperv"), "default"),
  Sysctls: optionalLabels,
  CapabilityAdd: optionalTexts,
  CapabilityDrop: optionalTexts,
  Ulimits: optional(list(record({ Name: text, Hard: int64, Soft: int64 }))),
  OomScoreAdj: optionalInt,
  PullOptions: optional(record({ RegistryAuth: text })),
  Name: optionalText,
  Limits: optional(record(limitFields)),
  PullPolicy: optional(oneOf("always", "missing", "never")),
  Platform: optionalText,
  PullSecrets: optional(list(dataReference)),
  Expansion: optional(oneOf("templates", "variables", "none")),
  EnvSources: optional(list(record({ Name: text, ...valueSource }))),
  Ports: optional(list(record({ Name: optionalText, Port: portNumber, Protocol: protocol }))),
  Probes: optional(record({ Startup: probe, Readiness: probe, Liveness: probe })),
  Hooks: optional(record({ PostStart: actions, PreStop: actions })),
  StdinOnce: optionalFlag,
  RunAsNonRoot: optionalFlag,
  Privileged: optionalFlag,
  Devices: optional(
    list(record({ Source: nonEmptyText, Target: nonEmptyText, Permissions: text })),
  ),
  ShmSize: optionalUint,
  CpuShares: optionalUint,
  CpuSet: optionalText,
};

export const taskVolume = record<TaskVolume>({
  Name: nonEmptyText,
  Scratch: optional(record({ InMemory: optionalFlag, SizeBytes: optionalUint })),
  Files: optional(list(record({ Path: text, Mode: between(0, 0o777), ...valueSource }))),
  Persistent: optional(record({ Name: nonEmptyText, PerSlot: optionalFlag })),
});
