import {
  type FieldSchemas,
  list,
  oneOf,
  optional,
  record,
  stringSchema,
} from "../../../lib/util/schema.ts";
import type {
  ContainerAction,
  Probe,
  SecretOrConfigRef,
  TaskField,
  TaskVolume,
} from "../container.ts";
import type { ContainerSpec, GenericResource, Mount, Privileges } from "../spec.ts";
import {
  driverConfigSchema,
  emptyObjectSchema,
  int64Schema,
  integerInRange,
  nonEmptyStringSchema,
  optionalBooleanSchema,
  optionalIntSchema,
  optionalLabelsSchema,
  optionalStringListSchema,
  optionalStringSchema,
  optionalUintSchema,
  portNumberSchema,
  portProtocolSchema,
  portReferenceSchema,
  uint64NumberSchema,
  withDefault,
} from "./common.ts";

const genericResource = record<GenericResource>({
  NamedResourceSpec: optional(record({ Kind: stringSchema, Value: stringSchema })),
  DiscreteResourceSpec: optional(record({ Kind: stringSchema, Value: int64Schema })),
});
export const resourceFieldSchemas = {
  NanoCPUs: optionalIntSchema,
  MemoryBytes: optionalIntSchema,
  GenericResources: optional(list(genericResource)),
};
export const resourceLimitFieldSchemas = { ...resourceFieldSchemas, Pids: optionalIntSchema };

const mount = record<Mount>({
  Type: withDefault(oneOf("bind", "volume", "tmpfs", "npipe", "task"), "bind"),
  Source: optionalStringSchema,
  Target: optionalStringSchema,
  ReadOnly: optionalBooleanSchema,
  Consistency: optionalStringSchema,
  BindOptions: optional(
    record({
      Propagation: optional(oneOf("rprivate", "private", "rshared", "shared", "rslave", "slave")),
      NonRecursive: optionalBooleanSchema,
      CreateMountpoint: optionalBooleanSchema,
    }),
  ),
  VolumeOptions: optional(
    record({
      NoCopy: optionalBooleanSchema,
      Labels: optionalLabelsSchema,
      Subpath: optionalStringSchema,
      DriverConfig: optional(driverConfigSchema),
    }),
  ),
  TmpfsOptions: optional(record({ SizeBytes: optionalIntSchema, Mode: optionalUintSchema })),
});

const privileges = record<Privileges>({
  CredentialSpec: optional(
    record({ Config: stringSchema, File: stringSchema, Registry: stringSchema }),
  ),
  SELinuxContext: optional(
    record({
      Disable: optionalBooleanSchema,
      User: optionalStringSchema,
      Role: optionalStringSchema,
      Type: optionalStringSchema,
      Level: optionalStringSchema,
    }),
  ),
  Seccomp: optional(
    record({
      Mode: optional(oneOf("default", "unconfined", "custom")),
      Profile: optionalStringSchema,
    }),
  ),
  AppArmor: optional(
    record({ Mode: optional(oneOf("default", "disabled")), Profile: optionalStringSchema }),
  ),
  NoNewPrivileges: optionalBooleanSchema,
});

const fileTarget = {
  Name: stringSchema,
  UID: stringSchema,
  GID: stringSchema,
  Mode: uint64NumberSchema,
};
const dataReference = record<SecretOrConfigRef>({
  Kind: oneOf("secret", "config"),
  Name: nonEmptyStringSchema,
  Optional: optionalBooleanSchema,
});
const valueSource = {
  Value: optionalStringSchema,
  Field: optional(
    oneOf<TaskField>("id", "name", "ordinal", "address", "node-name", "node-address"),
  ),
  AsUid: optionalBooleanSchema,
  Data: optional(dataReference),
  Key: optionalStringSchema,
};

const actionFields: FieldSchemas<ContainerAction> = {
  Exec: optional(record({ Command: list(stringSchema) })),
  Http: optional(
    record({
      Port: portReferenceSchema,
      Path: stringSchema,
      Tls: optionalBooleanSchema,
      Headers: optional(list(record({ Name: nonEmptyStringSchema, Value: stringSchema }))),
      FollowRedirects: optionalBooleanSchema,
    }),
  ),
  Tcp: optional(record({ Port: portReferenceSchema })),
  Grpc: optional(record({ Port: portReferenceSchema, Service: optionalStringSchema })),
  Sleep: optionalUintSchema,
};
const actions = optional(list(record<ContainerAction>(actionFields)));
const positive = integerInRange(1, Number.MAX_SAFE_INTEGER);
const probe = optional(
  record<Probe>({
    ...actionFields,
    InitialDelay: uint64NumberSchema,
    Interval: positive,
    Timeout: positive,
    SuccessThreshold: positive,
    FailureThreshold: positive,
  }),
);

export const containerFieldSchemas: FieldSchemas<ContainerSpec> = {
  Image: optionalStringSchema,
  Labels: optionalLabelsSchema,
  Command: optionalStringListSchema,
  Args: optionalStringListSchema,
  Hostname: optionalStringSchema,
  Env: optionalStringListSchema,
  Dir: optionalStringSchema,
  User: optionalStringSchema,
  Groups: optionalStringListSchema,
  Privileges: optional(privileges),
  Init: optionalBooleanSchema,
  StopSignal: optionalStringSchema,
  TTY: optionalBooleanSchema,
  OpenStdin: optionalBooleanSchema,
  ReadOnly: optionalBooleanSchema,
  Mounts: optional(list(mount)),
  StopGracePeriod: optionalIntSchema,
  Healthcheck: optional(
    record({
      Test: optionalStringListSchema,
      Interval: optionalIntSchema,
      Timeout: optionalIntSchema,
      StartPeriod: optionalIntSchema,
      StartInterval: optionalIntSchema,
      Retries: optionalIntSchema,
    }),
  ),
  Hosts: optionalStringListSchema,
  DNSConfig: optional(
    record({
      Nameservers: optionalStringListSchema,
      Search: optionalStringListSchema,
      Options: optionalStringListSchema,
    }),
  ),
  Secrets: optional(
    list(
      record({
        File: optional(record(fileTarget)),
        SecretID: withDefault(stringSchema, ""),
        SecretName: stringSchema,
      }),
    ),
  ),
  Configs: optional(
    list(
      record({
        File: optional(record(fileTarget)),
        Runtime: optional(emptyObjectSchema),
        ConfigID: withDefault(stringSchema, ""),
        ConfigName: stringSchema,
      }),
    ),
  ),
  Isolation: withDefault(oneOf("default", "process", "hyperv"), "default"),
  Sysctls: optionalLabelsSchema,
  CapabilityAdd: optionalStringListSchema,
  CapabilityDrop: optionalStringListSchema,
  Ulimits: optional(list(record({ Name: stringSchema, Hard: int64Schema, Soft: int64Schema }))),
  OomScoreAdj: optionalIntSchema,
  PullOptions: optional(record({ RegistryAuth: stringSchema })),
  Name: optionalStringSchema,
  Limits: optional(record(resourceLimitFieldSchemas)),
  PullPolicy: optional(oneOf("always", "missing", "never")),
  Platform: optionalStringSchema,
  PullSecrets: optional(list(dataReference)),
  Expansion: optional(oneOf("templates", "variables", "none")),
  EnvSources: optional(
    list(
      record({
        Name: stringSchema,
        ...valueSource,
        NodeResource: optional(
          record({ Name: oneOf("NanoCPUs", "MemoryBytes"), Divisor: positive }),
        ),
      }),
    ),
  ),
  Ports: optional(
    list(
      record({ Name: optionalStringSchema, Port: portNumberSchema, Protocol: portProtocolSchema }),
    ),
  ),
  Probes: optional(record({ Startup: probe, Readiness: probe, Liveness: probe })),
  Hooks: optional(record({ PostStart: actions, PreStop: actions })),
  StdinOnce: optionalBooleanSchema,
  RunAsNonRoot: optionalBooleanSchema,
  Privileged: optionalBooleanSchema,
  Devices: optional(
    list(
      record({
        Source: nonEmptyStringSchema,
        Target: nonEmptyStringSchema,
        Permissions: stringSchema,
      }),
    ),
  ),
  ShmSize: optionalUintSchema,
  CpuShares: optionalUintSchema,
  CpuSet: optionalStringSchema,
  ExitOutput: optional(
    record({ Path: optionalStringSchema, FallBackToLogs: optionalBooleanSchema }),
  ),
};

export const taskVolumeSchema = record<TaskVolume>({
  Name: nonEmptyStringSchema,
  Scratch: optional(record({ InMemory: optionalBooleanSchema, SizeBytes: optionalUintSchema })),
  Files: optional(
    list(
      record({
        Path: stringSchema,
        Mode: integerInRange(0, 0o777),
        ...valueSource,
        Metadata: optional(oneOf("labels", "annotations")),
      }),
    ),
  ),
  Tokens: optional(
    list(
      record({
        Path: stringSchema,
        Mode: integerInRange(0, 0o777),
        Account: nonEmptyStringSchema,
        Audience: optional(stringSchema),
        LifetimeSeconds: integerInRange(1, Number.MAX_SAFE_INTEGER),
        UnlessDisabled: optionalBooleanSchema,
      }),
    ),
  ),
  Nfs: optional(
    record({
      Server: nonEmptyStringSchema,
      Path: nonEmptyStringSchema,
      Options: optional(list(stringSchema)),
    }),
  ),
  Persistent: optional(record({ Name: nonEmptyStringSchema, PerSlot: optionalBooleanSchema })),
});
