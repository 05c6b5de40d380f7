import {
  always,
  type Decoded,
  dictionary,
  duration,
  flag,
  fraction,
  integer,
  list,
  omitEmpty,
  optional,
  struct,
  text,
} from "./go-schema.ts";

/**
 * Request body schemas for services, matching the fields, types and `omitempty` tags of Docker API
 * 1.41.
 */
const strings = list(text());
const labels = dictionary(text());
export const annotations = { Name: omitEmpty(text()), Labels: always(labels) } as const;

const driver = struct("swarm.Driver", { Name: omitEmpty(text()), Options: omitEmpty(labels) });

const healthcheck = struct("container.HealthConfig", {
  Test: omitEmpty(strings),
  Interval: omitEmpty(duration),
  Timeout: omitEmpty(duration),
  StartPeriod: omitEmpty(duration),
  Retries: omitEmpty(integer("int")),
});

const mount = struct("mount.Mount", {
  Type: omitEmpty(text("mount.Type")),
  Source: omitEmpty(text()),
  Target: omitEmpty(text()),
  ReadOnly: omitEmpty(flag),
  Consistency: omitEmpty(text("mount.Consistency")),
  BindOptions: optional(
    struct("mount.BindOptions", {
      Propagation: omitEmpty(text("mount.Propagation")),
      NonRecursive: omitEmpty(flag),
    }),
  ),
  VolumeOptions: optional(
    struct("mount.VolumeOptions", {
      NoCopy: omitEmpty(flag),
      Labels: omitEmpty(labels),
      DriverConfig: optional(
        struct("mount.Driver", { Name: omitEmpty(text()), Options: omitEmpty(labels) }),
      ),
    }),
  ),
  TmpfsOptions: optional(
    struct("mount.TmpfsOptions", {
      SizeBytes: omitEmpty(integer("int64")),
      Mode: omitEmpty(integer("uint32", "fs.FileMode")),
    }),
  ),
});

const fileFields = {
  Name: always(text()),
  UID: always(text()),
  GID: always(text()),
  Mode: always(integer("uint32", "fs.FileMode")),
} as const;
const secretReference = struct("swarm.SecretReference", {
  File: optional(struct("swarm.SecretReferenceFileTarget", fileFields)),
  SecretID: always(text()),
  SecretName: always(text()),
});
const configReference = struct("swarm.ConfigReference", {
  File: optional(struct("swarm.ConfigReferenceFileTarget", fileFields)),
  Runtime: optional(struct("swarm.ConfigReferenceRuntimeTarget", {})),
  ConfigID: always(text()),
  ConfigName: always(text()),
});

const privileges = struct("swarm.Privileges", {
  CredentialSpec: optional(
    struct("swarm.CredentialSpec", {
      Config: always(text()),
      File: always(text()),
      Registry: always(text()),
    }),
  ),
  SELinuxContext: optional(
    struct("swarm.SELinuxContext", {
      Disable: always(flag),
      User: always(text()),
      Role: always(text()),
      Type: always(text()),
      Level: always(text()),
    }),
  ),
});

const containerSpec = struct("swarm.ContainerSpec", {
  Image: omitEmpty(text()),
  Labels: omitEmpty(labels),
  Command: omitEmpty(strings),
  Args: omitEmpty(strings),
  Hostname: omitEmpty(text()),
  Env: omitEmpty(strings),
  Dir: omitEmpty(text()),
  User: omitEmpty(text()),
  Groups: omitEmpty(strings),
  Privileges: optional(privileges),
  Init: optional(flag),
  StopSignal: omitEmpty(text()),
  TTY: omitEmpty(flag),
  OpenStdin: omitEmpty(flag),
  ReadOnly: omitEmpty(flag),
  Mounts: omitEmpty(list(mount)),
  StopGracePeriod: optional(duration),
  Healthcheck: optional(healthcheck),
  Hosts: omitEmpty(strings),
  DNSConfig: optional(
    struct("swarm.DNSConfig", {
      Nameservers: omitEmpty(strings),
      Search: omitEmpty(strings),
      Options: omitEmpty(strings),
    }),
  ),
  Secrets: omitEmpty(list(secretReference, "[]*swarm.SecretReference")),
  Configs: omitEmpty(list(configReference, "[]*swarm.ConfigReference")),
  Isolation: omitEmpty(text("container.Isolation")),
  Sysctls: omitEmpty(labels),
  CapabilityAdd: omitEmpty(strings),
  CapabilityDrop: omitEmpty(strings),
  Ulimits: omitEmpty(
    list(
      struct("units.Ulimit", {
        Name: always(text()),
        Hard: always(integer("int64")),
        Soft: always(integer("int64")),
      }),
      "[]*units.Ulimit",
    ),
  ),
});

const genericResource = struct("swarm.GenericResource", {
  NamedResourceSpec: optional(
    struct("swarm.NamedGenericResource", { Kind: always(text()), Value: always(text()) }),
  ),
  DiscreteResourceSpec: optional(
    struct("swarm.DiscreteGenericResource", {
      Kind: always(text()),
      Value: always(integer("int64")),
    }),
  ),
});
const resources = struct("swarm.ResourceRequirements", {
  Limits: optional(
    struct("swarm.Limit", {
      NanoCPUs: omitEmpty(integer("int64")),
      MemoryBytes: omitEmpty(integer("int64")),
      Pids: omitEmpty(integer("int64")),
    }),
  ),
  Reservations: optional(
    struct("swarm.Resources", {
      NanoCPUs: omitEmpty(integer("int64")),
      MemoryBytes: omitEmpty(integer("int64")),
      GenericResources: omitEmpty(list(genericResource)),
    }),
  ),
});

const networkAttachments = omitEmpty(
  list(
    struct("swarm.NetworkAttachmentConfig", {
      Target: omitEmpty(text()),
      Aliases: omitEmpty(strings),
      DriverOpts: omitEmpty(labels),
    }),
  ),
);

const taskSpec = struct("swarm.TaskSpec", {
  ContainerSpec: optional(containerSpec),
  PluginSpec: optional(
    struct("runtime.PluginSpec", {
      name: omitEmpty(text()),
      remote: omitEmpty(text()),
      disabled: omitEmpty(flag),
      env: omitEmpty(strings),
    }),
  ),
  NetworkAttachmentSpec: optional(
    struct("swarm.NetworkAttachmentSpec", { ContainerID: always(text()) }),
  ),
  Resources: optional(resources),
  RestartPolicy: optional(
    struct("swarm.RestartPolicy", {
      Condition: omitEmpty(text("swarm.RestartPolicyCondition")),
      Delay: optional(duration),
      MaxAttempts: optional(integer("uint64")),
      Window: optional(duration),
    }),
  ),
  Placement: optional(
    struct("swarm.Placement", {
      Constraints: omitEmpty(strings),
      Preferences: omitEmpty(
        list(
          struct("swarm.PlacementPreference", {
            Spread: optional(struct("swarm.SpreadOver", { SpreadDescriptor: always(text()) })),
          }),
        ),
      ),
      MaxReplicas: omitEmpty(integer("uint64")),
      Platforms: omitEmpty(
        list(struct("swarm.Platform", { Architecture: omitEmpty(text()), OS: omitEmpty(text()) })),
      ),
    }),
  ),
  Networks: networkAttachments,
  LogDriver: optional(driver),
  ForceUpdate: always(integer("uint64")),
  Runtime: omitEmpty(text("swarm.RuntimeType")),
});

const updateConfig = struct("swarm.UpdateConfig", {
  Parallelism: always(integer("uint64")),
  Delay: omitEmpty(duration),
  FailureAction: omitEmpty(text()),
  Monitor: omitEmpty(duration),
  MaxFailureRatio: always(fraction),
  Order: always(text()),
});

const endpointSpec = struct("swarm.EndpointSpec", {
  Mode: omitEmpty(text("swarm.ResolutionMode")),
  Ports: omitEmpty(
    list(
      struct("swarm.PortConfig", {
        Name: omitEmpty(text()),
        Protocol: omitEmpty(text("swarm.PortConfigProtocol")),
        TargetPort: omitEmpty(integer("uint32")),
        PublishedPort: omitEmpty(integer("uint32")),
        PublishMode: omitEmpty(text("swarm.PortConfigPublishMode")),
      }),
    ),
  ),
});

const mode = struct("swarm.ServiceMode", {
  Replicated: optional(
    struct("swarm.ReplicatedService", { Replicas: optional(integer("uint64")) }),
  ),
  Global: optional(struct("swarm.GlobalService", {})),
  ReplicatedJob: optional(
    struct("swarm.ReplicatedJob", {
      MaxConcurrent: optional(integer("uint64")),
      TotalCompletions: optional(integer("uint64")),
    }),
  ),
  GlobalJob: optional(struct("swarm.GlobalJob", {})),
});

export const serviceSpec = struct("swarm.ServiceSpec", {
  ...annotations,
  TaskTemplate: always(taskSpec),
  Mode: always(mode),
  UpdateConfig: optional(updateConfig),
  RollbackConfig: optional(updateConfig),
  Networks: networkAttachments,
  EndpointSpec: optional(endpointSpec),
});
export type ServiceSpecInput = Decoded<typeof serviceSpec>;
export type TaskSpecInput = ServiceSpecInput["TaskTemplate"];
export type ContainerSpecInput = NonNullable<TaskSpecInput["ContainerSpec"]>;
export type MountInput = NonNullable<ContainerSpecInput["Mounts"]>[number];
