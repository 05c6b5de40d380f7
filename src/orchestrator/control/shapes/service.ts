import { always, dictionary, duration, filled, flag, fraction, given, list, type Read, struct, text, whole } from "./shape.ts";

/** Bodies of services as Docker's API 1.41 has them: members, types, and which of them are printed when empty. */
const strings = list(text());
const labels = dictionary(text());
export const annotations = { Name: filled(text()), Labels: always(labels) } as const;

const driver = struct("swarm.Driver", { Name: filled(text()), Options: filled(labels) });

const healthcheck = struct("container.HealthConfig", {
  Test: filled(strings),
  Interval: filled(duration),
  Timeout: filled(duration),
  StartPeriod: filled(duration),
  Retries: filled(whole("int")),
});

const mount = struct("mount.Mount", {
  Type: filled(text("mount.Type")),
  Source: filled(text()),
  Target: filled(text()),
  ReadOnly: filled(flag),
  Consistency: filled(text("mount.Consistency")),
  BindOptions: given(struct("mount.BindOptions", { Propagation: filled(text("mount.Propagation")), NonRecursive: filled(flag) })),
  VolumeOptions: given(
    struct("mount.VolumeOptions", {
      NoCopy: filled(flag),
      Labels: filled(labels),
      DriverConfig: given(struct("mount.Driver", { Name: filled(text()), Options: filled(labels) })),
    }),
  ),
  TmpfsOptions: given(struct("mount.TmpfsOptions", { SizeBytes: filled(whole("int64")), Mode: filled(whole("uint32", "fs.FileMode")) })),
});

const fileMembers = { Name: always(text()), UID: always(text()), GID: always(text()), Mode: always(whole("uint32", "fs.FileMode")) } as const;
const secretReference = struct("swarm.SecretReference", {
  File: given(struct("swarm.SecretReferenceFileTarget", fileMembers)),
  SecretID: always(text()),
  SecretName: always(text()),
});
const configReference = struct("swarm.ConfigReference", {
  File: given(struct("swarm.ConfigReferenceFileTarget", fileMembers)),
  Runtime: given(struct("swarm.ConfigReferenceRuntimeTarget", {})),
  ConfigID: always(text()),
  ConfigName: always(text()),
});

const privileges = struct("swarm.Privileges", {
  CredentialSpec: given(struct("swarm.CredentialSpec", { Config: always(text()), File: always(text()), Registry: always(text()) })),
  SELinuxContext: given(
    struct("swarm.SELinuxContext", { Disable: always(flag), User: always(text()), Role: always(text()), Type: always(text()), Level: always(text()) }),
  ),
});

const containerSpec = struct("swarm.ContainerSpec", {
  Image: filled(text()),
  Labels: filled(labels),
  Command: filled(strings),
  Args: filled(strings),
  Hostname: filled(text()),
  Env: filled(strings),
  Dir: filled(text()),
  User: filled(text()),
  Groups: filled(strings),
  Privileges: given(privileges),
  Init: given(flag),
  StopSignal: filled(text()),
  TTY: filled(flag),
  OpenStdin: filled(flag),
  ReadOnly: filled(flag),
  Mounts: filled(list(mount)),
  StopGracePeriod: given(duration),
  Healthcheck: given(healthcheck),
  Hosts: filled(strings),
  DNSConfig: given(struct("swarm.DNSConfig", { Nameservers: filled(strings), Search: filled(strings), Options: filled(strings) })),
  Secrets: filled(list(secretReference, "[]*swarm.SecretReference")),
  Configs: filled(list(configReference, "[]*swarm.ConfigReference")),
  Isolation: filled(text("container.Isolation")),
  Sysctls: filled(labels),
  CapabilityAdd: filled(strings),
  CapabilityDrop: filled(strings),
  Ulimits: filled(list(struct("units.Ulimit", { Name: always(text()), Hard: always(whole("int64")), Soft: always(whole("int64")) }), "[]*units.Ulimit")),
});

const genericResource = struct("swarm.GenericResource", {
  NamedResourceSpec: given(struct("swarm.NamedGenericResource", { Kind: always(text()), Value: always(text()) })),
  DiscreteResourceSpec: given(struct("swarm.DiscreteGenericResource", { Kind: always(text()), Value: always(whole("int64")) })),
});
const resources = struct("swarm.ResourceRequirements", {
  Limits: given(struct("swarm.Limit", { NanoCPUs: filled(whole("int64")), MemoryBytes: filled(whole("int64")), Pids: filled(whole("int64")) })),
  Reservations: given(
    struct("swarm.Resources", { NanoCPUs: filled(whole("int64")), MemoryBytes: filled(whole("int64")), GenericResources: filled(list(genericResource)) }),
  ),
});

const networkAttachments = filled(
  list(struct("swarm.NetworkAttachmentConfig", { Target: filled(text()), Aliases: filled(strings), DriverOpts: filled(labels) })),
);

const taskSpec = struct("swarm.TaskSpec", {
  ContainerSpec: given(containerSpec),
  PluginSpec: given(struct("runtime.PluginSpec", { name: filled(text()), remote: filled(text()), disabled: filled(flag), env: filled(strings) })),
  NetworkAttachmentSpec: given(struct("swarm.NetworkAttachmentSpec", { ContainerID: always(text()) })),
  Resources: given(resources),
  RestartPolicy: given(
    struct("swarm.RestartPolicy", {
      Condition: filled(text("swarm.RestartPolicyCondition")),
      Delay: given(duration),
      MaxAttempts: given(whole("uint64")),
      Window: given(duration),
    }),
  ),
  Placement: given(
    struct("swarm.Placement", {
      Constraints: filled(strings),
      Preferences: filled(list(struct("swarm.PlacementPreference", { Spread: given(struct("swarm.SpreadOver", { SpreadDescriptor: always(text()) })) }))),
      MaxReplicas: filled(whole("uint64")),
      Platforms: filled(list(struct("swarm.Platform", { Architecture: filled(text()), OS: filled(text()) }))),
    }),
  ),
  Networks: networkAttachments,
  LogDriver: given(driver),
  ForceUpdate: always(whole("uint64")),
  Runtime: filled(text("swarm.RuntimeType")),
});

const updateConfig = struct("swarm.UpdateConfig", {
  Parallelism: always(whole("uint64")),
  Delay: filled(duration),
  FailureAction: filled(text()),
  Monitor: filled(duration),
  MaxFailureRatio: always(fraction),
  Order: always(text()),
});

const endpointSpec = struct("swarm.EndpointSpec", {
  Mode: filled(text("swarm.ResolutionMode")),
  Ports: filled(
    list(
      struct("swarm.PortConfig", {
        Name: filled(text()),
        Protocol: filled(text("swarm.PortConfigProtocol")),
        TargetPort: filled(whole("uint32")),
        PublishedPort: filled(whole("uint32")),
        PublishMode: filled(text("swarm.PortConfigPublishMode")),
      }),
    ),
  ),
});

const mode = struct("swarm.ServiceMode", {
  Replicated: given(struct("swarm.ReplicatedService", { Replicas: given(whole("uint64")) })),
  Global: given(struct("swarm.GlobalService", {})),
  ReplicatedJob: given(struct("swarm.ReplicatedJob", { MaxConcurrent: given(whole("uint64")), TotalCompletions: given(whole("uint64")) })),
  GlobalJob: given(struct("swarm.GlobalJob", {})),
});

export const serviceSpec = struct("swarm.ServiceSpec", {
  ...annotations,
  TaskTemplate: always(taskSpec),
  Mode: always(mode),
  UpdateConfig: given(updateConfig),
  RollbackConfig: given(updateConfig),
  Networks: networkAttachments,
  EndpointSpec: given(endpointSpec),
});
export type GivenService = Read<typeof serviceSpec>;
export type GivenTask = GivenService["TaskTemplate"];
export type GivenContainer = NonNullable<GivenTask["ContainerSpec"]>;
export type GivenMount = NonNullable<GivenContainer["Mounts"]>[number];
