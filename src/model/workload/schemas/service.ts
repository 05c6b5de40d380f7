import { finite, flag, list, oneOf, optional, record, text } from "../../../lib/util/schema.ts";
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
  annotations,
  driver,
  emptyObject,
  nonEmptyText,
  optionalFlag,
  optionalInt,
  optionalLabels,
  optionalText,
  optionalTexts,
  optionalUint,
  protocol,
  uint64,
  withDefault,
} from "./common.ts";
import { containerFields, limitFields, resourceFields, taskVolume } from "./container.ts";

export const labelSelectorSchema = list(
  record<LabelSelector[number]>({
    Key: nonEmptyText,
    Operator: oneOf("in", "not-in", "exists", "absent", "greater", "less"),
    Values: optionalTexts,
  }),
);

const placement = record<Placement>({
  Constraints: optionalTexts,
  Preferences: optional(list(record({ Spread: optional(record({ SpreadDescriptor: text })) }))),
  MaxReplicas: optionalUint,
  Platforms: optional(list(record({ Architecture: optionalText, OS: optionalText }))),
  NodeSelectors: optional(list(labelSelectorSchema)),
  Affinities: optional(
    list(
      record({
        Selector: labelSelectorSchema,
        TopologyKey: nonEmptyText,
        Effect: oneOf("attract", "repel"),
        Required: flag,
      }),
    ),
  ),
  AllowPaused: optionalFlag,
});

const attachments = list(
  record<NetworkAttachmentConfig>({
    Target: optionalText,
    Aliases: optionalTexts,
    DriverOpts: optionalLabels,
  }),
);

const taskSpec = record<TaskSpec>({
  ContainerSpec: optional(record(containerFields)),
  NetworkAttachmentSpec: optional(record({ ContainerID: text })),
  Resources: optional(
    record({
      Limits: optional(record(limitFields)),
      Reservations: optional(record(resourceFields)),
      SwapBytes: optionalInt,
      MemorySwappiness: optionalInt,
    }),
  ),
  RestartPolicy: optional(
    record({
      Condition: withDefault(oneOf("none", "on-failure", "any"), "any"),
      Delay: optionalInt,
      MaxAttempts: withDefault(uint64, 0),
      Window: optionalInt,
    }),
  ),
  Placement: optional(placement),
  Networks: optional(attachments),
  LogDriver: optional(driver),
  ForceUpdate: withDefault(uint64, 0),
  Runtime: withDefault(oneOf("container"), "container"),
  Namespace: optionalText,
  Labels: optionalLabels,
  InitContainers: optional(list(record({ ...containerFields, Background: optionalFlag }))),
  Sidecars: optional(list(record(containerFields))),
  Volumes: optional(list(taskVolume)),
  ContainerRestart: optional(oneOf("always", "on-failure", "never")),
  Instance: optional(record({ Prefix: nonEmptyText, Suffix: oneOf("id", "ordinal", "none") })),
  Domain: optionalText,
  VolumeGroup: optionalUint,
  PidMode: optional(oneOf("host", "task")),
  IpcMode: optional(oneOf("host")),
  NetworkMode: optional(oneOf("none")),
});

const mode = record<ServiceMode>({
  Replicated: optional(record({ Replicas: withDefault(uint64, 1) })),
  Global: optional(emptyObject),
  ReplicatedJob: optional(
    record({
      MaxConcurrent: optionalUint,
      TotalCompletions: optionalUint,
      MaxFailures: optionalUint,
    }),
  ),
  GlobalJob: optional(emptyObject),
});

const updateConfig = record<UpdateConfig>({
  Parallelism: uint64,
  Delay: optionalInt,
  FailureAction: withDefault(oneOf("pause", "continue", "rollback"), "pause"),
  Monitor: optionalInt,
  MaxFailureRatio: withDefault(finite, 0),
  Order: withDefault(oneOf("stop-first", "start-first"), "stop-first"),
  Budget: optional(record({ MaxSurge: uint64, MaxUnavailable: uint64 })),
  Recreate: optionalFlag,
  Manual: optionalFlag,
  MinReady: optionalUint,
  Partition: optionalUint,
});

const endpointSpec = record<EndpointSpec>({
  Mode: withDefault(oneOf("vip", "dnsrr"), "vip"),
  Ports: optional(
    list(
      record({
        Name: optionalText,
        Protocol: withDefault(protocol, "tcp"),
        TargetPort: optionalUint,
        PublishedPort: optionalUint,
        PublishMode: withDefault(oneOf("ingress", "host"), "ingress"),
        HostIp: optionalText,
      }),
    ),
  ),
});

/** Decodes a service spec and fills in the defaults that every stored spec has. */
export const serviceSpecSchema = record<ServiceSpec>({
  ...annotations,
  TaskTemplate: taskSpec,
  Mode: withDefault(mode, { Replicated: { Replicas: 1 } }),
  UpdateConfig: optional(updateConfig),
  RollbackConfig: optional(updateConfig),
  Networks: optional(attachments),
  EndpointSpec: optional(endpointSpec),
  DependsOn: optional(
    list(
      record({
        Service: nonEmptyText,
        Condition: oneOf("started", "ready", "completed"),
        Optional: optionalFlag,
      }),
    ),
  ),
  Identity: optional(oneOf("ordered", "parallel")),
  Suspended: optionalFlag,
});
