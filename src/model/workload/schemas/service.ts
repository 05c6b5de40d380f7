import {
  booleanSchema,
  finiteNumberSchema,
  list,
  oneOf,
  optional,
  record,
  stringSchema,
} from "../../../lib/util/schema.ts";
import type {
  EndpointSpec,
  LabelSelector,
  NetworkAttachmentConfig,
  Placement,
  ServiceMode,
  ServiceSpec,
  TaskSpec,
  UpdateConfig,
} from "../spec.ts";
import {
  annotationFieldSchemas,
  driverConfigSchema,
  emptyObjectSchema,
  nonEmptyStringSchema,
  optionalBooleanSchema,
  optionalIntSchema,
  optionalLabelsSchema,
  optionalStringListSchema,
  optionalStringSchema,
  optionalUintSchema,
  portProtocolSchema,
  uint64NumberSchema,
  withDefault,
} from "./common.ts";
import {
  containerFieldSchemas,
  resourceFieldSchemas,
  resourceLimitFieldSchemas,
  taskVolumeSchema,
} from "./container.ts";

export const labelSelectorSchema = list(
  record<LabelSelector[number]>({
    Key: nonEmptyStringSchema,
    Operator: oneOf("in", "not-in", "exists", "absent", "greater", "less"),
    Values: optionalStringListSchema,
  }),
);

const placement = record<Placement>({
  Constraints: optionalStringListSchema,
  Preferences: optional(
    list(record({ Spread: optional(record({ SpreadDescriptor: stringSchema })) })),
  ),
  MaxReplicas: optionalUintSchema,
  Platforms: optional(
    list(record({ Architecture: optionalStringSchema, OS: optionalStringSchema })),
  ),
  NodeSelectors: optional(list(labelSelectorSchema)),
  Affinities: optional(
    list(
      record({
        Selector: labelSelectorSchema,
        TopologyKey: nonEmptyStringSchema,
        Effect: oneOf("attract", "repel"),
        Required: booleanSchema,
        Spread: optional(record({ MaxSkew: uint64NumberSchema, MinDomains: uint64NumberSchema })),
      }),
    ),
  ),
  AllowPaused: optionalBooleanSchema,
});

const attachments = list(
  record<NetworkAttachmentConfig>({
    Target: optionalStringSchema,
    Aliases: optionalStringListSchema,
    DriverOpts: optionalLabelsSchema,
  }),
);

const taskSpec = record<TaskSpec>({
  ContainerSpec: optional(record(containerFieldSchemas)),
  NetworkAttachmentSpec: optional(record({ ContainerID: stringSchema })),
  Resources: optional(
    record({
      Limits: optional(record(resourceLimitFieldSchemas)),
      Reservations: optional(record(resourceFieldSchemas)),
      SwapBytes: optionalIntSchema,
      MemorySwappiness: optionalIntSchema,
    }),
  ),
  RestartPolicy: optional(
    record({
      Condition: withDefault(oneOf("none", "on-failure", "any"), "any"),
      Delay: optionalIntSchema,
      MaxAttempts: withDefault(uint64NumberSchema, 0),
      Window: optionalIntSchema,
    }),
  ),
  Placement: optional(placement),
  Networks: optional(attachments),
  LogDriver: optional(driverConfigSchema),
  ForceUpdate: withDefault(uint64NumberSchema, 0),
  Runtime: withDefault(oneOf("container"), "container"),
  Namespace: optionalStringSchema,
  Labels: optionalLabelsSchema,
  InitContainers: optional(
    list(record({ ...containerFieldSchemas, Background: optionalBooleanSchema })),
  ),
  Sidecars: optional(list(record(containerFieldSchemas))),
  Volumes: optional(list(taskVolumeSchema)),
  ContainerRestart: optional(oneOf("always", "on-failure", "never")),
  Instance: optional(
    record({
      Prefix: nonEmptyStringSchema,
      Suffix: oneOf("id", "ordinal", "none"),
      HostnamePrefix: optionalStringSchema,
    }),
  ),
  ActiveDeadline: optionalUintSchema,
  Domain: optionalStringSchema,
  VolumeGroup: optionalUintSchema,
  VolumeGroupChange: optional(oneOf("always", "on-root-mismatch")),
  PidMode: optional(oneOf("host", "task")),
  IpcMode: optional(oneOf("host")),
  NetworkMode: optional(oneOf("none")),
  NetworkOwner: optional(
    record({ Service: nonEmptyStringSchema, Aliases: list(nonEmptyStringSchema) }),
  ),
  IsGateway: optionalBooleanSchema,
  // The leader replaces the value in a request.
  KeyAccess: optional(record({ Read: list(stringSchema), Write: list(stringSchema) })),
  // Only the Kubernetes controllers set these fields.
  Gates: () => undefined,
  AdmittedTemplate: () => undefined,
});

const mode = record<ServiceMode>({
  Replicated: optional(record({ Replicas: withDefault(uint64NumberSchema, 1) })),
  Global: optional(emptyObjectSchema),
  ReplicatedJob: optional(
    record({
      MaxConcurrent: optionalUintSchema,
      TotalCompletions: optionalUintSchema,
      MaxFailures: optionalUintSchema,
      BackOff: optionalBooleanSchema,
      UntilSuccess: optionalBooleanSchema,
    }),
  ),
  GlobalJob: optional(emptyObjectSchema),
});

const updateConfig = record<UpdateConfig>({
  Parallelism: uint64NumberSchema,
  Delay: optionalIntSchema,
  FailureAction: withDefault(oneOf("pause", "continue", "rollback"), "pause"),
  Monitor: optionalIntSchema,
  MaxFailureRatio: withDefault(finiteNumberSchema, 0),
  Order: withDefault(oneOf("stop-first", "start-first"), "stop-first"),
  Budget: optional(record({ MaxSurge: uint64NumberSchema, MaxUnavailable: uint64NumberSchema })),
  Recreate: optionalBooleanSchema,
  Manual: optionalBooleanSchema,
  Paused: optionalBooleanSchema,
  MinReady: optionalUintSchema,
  Partition: optionalUintSchema,
});

const endpointSpec = record<EndpointSpec>({
  Mode: withDefault(oneOf("vip", "dnsrr"), "vip"),
  Ports: optional(
    list(
      record({
        Name: optionalStringSchema,
        Protocol: withDefault(portProtocolSchema, "tcp"),
        TargetPort: optionalUintSchema,
        PublishedPort: optionalUintSchema,
        PublishMode: withDefault(oneOf("ingress", "host"), "ingress"),
        HostIp: optionalStringSchema,
      }),
    ),
  ),
});

/** Decodes a service spec and fills in the defaults that every stored spec has. */
export const serviceSpecSchema = record<ServiceSpec>({
  ...annotationFieldSchemas,
  TaskTemplate: taskSpec,
  Mode: withDefault(mode, { Replicated: { Replicas: 1 } }),
  UpdateConfig: optional(updateConfig),
  RollbackConfig: optional(updateConfig),
  Networks: optional(attachments),
  EndpointSpec: optional(endpointSpec),
  DependsOn: optional(
    list(
      record({
        Service: nonEmptyStringSchema,
        Condition: oneOf("started", "ready", "completed"),
        Optional: optionalBooleanSchema,
      }),
    ),
  ),
  Identity: optional(oneOf("ordered", "parallel")),
  Suspended: optionalBooleanSchema,
  ReleasedBy: () => undefined,
});
