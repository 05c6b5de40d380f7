import {
  addedInApiVersion,
  alwaysEncodedField,
  goBool,
  goBytes,
  goDuration,
  goFloat32,
  goInteger,
  goMap,
  goSlice,
  goString,
  goStruct,
  type InferGoSchemaType,
  omitEmpty,
  optionalField,
} from "./go-schema.ts";
import { annotations, driver } from "./objects.ts";

/**
 * Request body schemas for services, matching the fields, types and `omitempty` tags of Docker API
 * 1.52.
 */
const strings = goSlice(goString());
const labels = goMap(goString());

const healthcheck = goStruct("container.HealthConfig", {
  Test: omitEmpty(strings),
  Interval: omitEmpty(goDuration),
  Timeout: omitEmpty(goDuration),
  StartPeriod: omitEmpty(goDuration),
  StartInterval: omitEmpty(addedInApiVersion("1.44", goDuration)),
  Retries: omitEmpty(goInteger("int")),
});

const mount = goStruct("mount.Mount", {
  Type: omitEmpty(goString("mount.Type")),
  Source: omitEmpty(goString()),
  Target: omitEmpty(goString()),
  ReadOnly: omitEmpty(goBool),
  Consistency: omitEmpty(goString("mount.Consistency")),
  BindOptions: optionalField(
    goStruct("mount.BindOptions", {
      Propagation: omitEmpty(goString("mount.Propagation")),
      NonRecursive: omitEmpty(goBool),
      CreateMountpoint: omitEmpty(addedInApiVersion("1.42", goBool)),
      ReadOnlyForceRecursive: omitEmpty(addedInApiVersion("1.44", goBool)),
    }),
  ),
  VolumeOptions: optionalField(
    goStruct("mount.VolumeOptions", {
      NoCopy: omitEmpty(goBool),
      Subpath: omitEmpty(addedInApiVersion("1.45", goString())),
      Labels: omitEmpty(labels),
      DriverConfig: optionalField(
        goStruct("mount.Driver", { Name: omitEmpty(goString()), Options: omitEmpty(labels) }),
      ),
    }),
  ),
  TmpfsOptions: optionalField(
    goStruct("mount.TmpfsOptions", {
      SizeBytes: omitEmpty(goInteger("int64")),
      Mode: omitEmpty(goInteger("uint32", "fs.FileMode")),
      Options: omitEmpty(addedInApiVersion("1.46", goSlice(strings))),
    }),
  ),
});

const fileFields = {
  Name: alwaysEncodedField(goString()),
  UID: alwaysEncodedField(goString()),
  GID: alwaysEncodedField(goString()),
  Mode: alwaysEncodedField(goInteger("uint32", "fs.FileMode")),
} as const;
const secretReference = goStruct("swarm.SecretReference", {
  File: optionalField(goStruct("swarm.SecretReferenceFileTarget", fileFields)),
  SecretID: alwaysEncodedField(goString()),
  SecretName: alwaysEncodedField(goString()),
});
const configReference = goStruct("swarm.ConfigReference", {
  File: optionalField(goStruct("swarm.ConfigReferenceFileTarget", fileFields)),
  Runtime: optionalField(goStruct("swarm.ConfigReferenceRuntimeTarget", {})),
  ConfigID: alwaysEncodedField(goString()),
  ConfigName: alwaysEncodedField(goString()),
});

const privileges = goStruct("swarm.Privileges", {
  CredentialSpec: optionalField(
    goStruct("swarm.CredentialSpec", {
      Config: alwaysEncodedField(goString()),
      File: alwaysEncodedField(goString()),
      Registry: alwaysEncodedField(goString()),
    }),
  ),
  SELinuxContext: optionalField(
    goStruct("swarm.SELinuxContext", {
      Disable: alwaysEncodedField(goBool),
      User: alwaysEncodedField(goString()),
      Role: alwaysEncodedField(goString()),
      Type: alwaysEncodedField(goString()),
      Level: alwaysEncodedField(goString()),
    }),
  ),
  Seccomp: optionalField(
    addedInApiVersion(
      "1.44",
      goStruct("swarm.SeccompOpts", {
        Mode: omitEmpty(goString("swarm.SeccompMode")),
        Profile: omitEmpty(goBytes),
      }),
    ),
  ),
  AppArmor: optionalField(
    addedInApiVersion(
      "1.44",
      goStruct("swarm.AppArmorOpts", { Mode: omitEmpty(goString("swarm.AppArmorMode")) }),
    ),
  ),
  NoNewPrivileges: omitEmpty(addedInApiVersion("1.44", goBool)),
});

const containerSpec = goStruct("swarm.ContainerSpec", {
  Image: omitEmpty(goString()),
  Labels: omitEmpty(labels),
  Command: omitEmpty(strings),
  Args: omitEmpty(strings),
  Hostname: omitEmpty(goString()),
  Env: omitEmpty(strings),
  Dir: omitEmpty(goString()),
  User: omitEmpty(goString()),
  Groups: omitEmpty(strings),
  Privileges: optionalField(privileges),
  Init: optionalField(goBool),
  StopSignal: omitEmpty(goString()),
  TTY: omitEmpty(goBool),
  OpenStdin: omitEmpty(goBool),
  ReadOnly: omitEmpty(goBool),
  Mounts: omitEmpty(goSlice(mount)),
  StopGracePeriod: optionalField(goDuration),
  Healthcheck: optionalField(healthcheck),
  Hosts: omitEmpty(strings),
  DNSConfig: optionalField(
    goStruct("swarm.DNSConfig", {
      Nameservers: omitEmpty(strings),
      Search: omitEmpty(strings),
      Options: omitEmpty(strings),
    }),
  ),
  Secrets: omitEmpty(goSlice(secretReference, "[]*swarm.SecretReference")),
  Configs: omitEmpty(goSlice(configReference, "[]*swarm.ConfigReference")),
  Isolation: omitEmpty(goString("container.Isolation")),
  Sysctls: omitEmpty(labels),
  CapabilityAdd: omitEmpty(strings),
  CapabilityDrop: omitEmpty(strings),
  OomScoreAdj: omitEmpty(addedInApiVersion("1.46", goInteger("int64"))),
  Ulimits: omitEmpty(
    goSlice(
      goStruct("units.Ulimit", {
        Name: alwaysEncodedField(goString()),
        Hard: alwaysEncodedField(goInteger("int64")),
        Soft: alwaysEncodedField(goInteger("int64")),
      }),
      "[]*units.Ulimit",
    ),
  ),
});

const genericResource = goStruct("swarm.GenericResource", {
  NamedResourceSpec: optionalField(
    goStruct("swarm.NamedGenericResource", {
      Kind: alwaysEncodedField(goString()),
      Value: alwaysEncodedField(goString()),
    }),
  ),
  DiscreteResourceSpec: optionalField(
    goStruct("swarm.DiscreteGenericResource", {
      Kind: alwaysEncodedField(goString()),
      Value: alwaysEncodedField(goInteger("int64")),
    }),
  ),
});
const resources = goStruct("swarm.ResourceRequirements", {
  Limits: optionalField(
    goStruct("swarm.Limit", {
      NanoCPUs: omitEmpty(goInteger("int64")),
      MemoryBytes: omitEmpty(goInteger("int64")),
      Pids: omitEmpty(goInteger("int64")),
    }),
  ),
  Reservations: optionalField(
    goStruct("swarm.Resources", {
      NanoCPUs: omitEmpty(goInteger("int64")),
      MemoryBytes: omitEmpty(goInteger("int64")),
      GenericResources: omitEmpty(goSlice(genericResource)),
    }),
  ),
  SwapBytes: optionalField(addedInApiVersion("1.52", goInteger("int64"))),
  MemorySwappiness: optionalField(addedInApiVersion("1.52", goInteger("int64"))),
});

const networkAttachments = omitEmpty(
  goSlice(
    goStruct("swarm.NetworkAttachmentConfig", {
      Target: omitEmpty(goString()),
      Aliases: omitEmpty(strings),
      DriverOpts: omitEmpty(labels),
    }),
  ),
);

export const taskSpecGoSchema = goStruct("swarm.TaskSpec", {
  ContainerSpec: optionalField(containerSpec),
  PluginSpec: optionalField(
    goStruct("runtime.PluginSpec", {
      name: omitEmpty(goString()),
      remote: omitEmpty(goString()),
      disabled: omitEmpty(goBool),
      env: omitEmpty(strings),
    }),
  ),
  NetworkAttachmentSpec: optionalField(
    goStruct("swarm.NetworkAttachmentSpec", { ContainerID: alwaysEncodedField(goString()) }),
  ),
  Resources: optionalField(resources),
  RestartPolicy: optionalField(
    goStruct("swarm.RestartPolicy", {
      Condition: omitEmpty(goString("swarm.RestartPolicyCondition")),
      Delay: optionalField(goDuration),
      MaxAttempts: optionalField(goInteger("uint64")),
      Window: optionalField(goDuration),
    }),
  ),
  Placement: optionalField(
    goStruct("swarm.Placement", {
      Constraints: omitEmpty(strings),
      Preferences: omitEmpty(
        goSlice(
          goStruct("swarm.PlacementPreference", {
            Spread: optionalField(
              goStruct("swarm.SpreadOver", { SpreadDescriptor: alwaysEncodedField(goString()) }),
            ),
          }),
        ),
      ),
      MaxReplicas: omitEmpty(goInteger("uint64")),
      Platforms: omitEmpty(
        goSlice(
          goStruct("swarm.Platform", {
            Architecture: omitEmpty(goString()),
            OS: omitEmpty(goString()),
          }),
        ),
      ),
    }),
  ),
  Networks: networkAttachments,
  LogDriver: optionalField(driver),
  ForceUpdate: alwaysEncodedField(goInteger("uint64")),
  Runtime: omitEmpty(goString("swarm.RuntimeType")),
});

const updateConfig = goStruct("swarm.UpdateConfig", {
  Parallelism: alwaysEncodedField(goInteger("uint64")),
  Delay: omitEmpty(goDuration),
  FailureAction: omitEmpty(goString()),
  Monitor: omitEmpty(goDuration),
  MaxFailureRatio: alwaysEncodedField(goFloat32),
  Order: alwaysEncodedField(goString()),
});

export const endpointSpecGoSchema = goStruct("swarm.EndpointSpec", {
  Mode: omitEmpty(goString("swarm.ResolutionMode")),
  Ports: omitEmpty(
    goSlice(
      goStruct("swarm.PortConfig", {
        Name: omitEmpty(goString()),
        Protocol: omitEmpty(goString("swarm.PortConfigProtocol")),
        TargetPort: omitEmpty(goInteger("uint32")),
        PublishedPort: omitEmpty(goInteger("uint32")),
        PublishMode: omitEmpty(goString("swarm.PortConfigPublishMode")),
      }),
    ),
  ),
});

const mode = goStruct("swarm.ServiceMode", {
  Replicated: optionalField(
    goStruct("swarm.ReplicatedService", { Replicas: optionalField(goInteger("uint64")) }),
  ),
  Global: optionalField(goStruct("swarm.GlobalService", {})),
  ReplicatedJob: optionalField(
    goStruct("swarm.ReplicatedJob", {
      MaxConcurrent: optionalField(goInteger("uint64")),
      TotalCompletions: optionalField(goInteger("uint64")),
    }),
  ),
  GlobalJob: optionalField(goStruct("swarm.GlobalJob", {})),
});

export const serviceSpecGoSchema = goStruct("swarm.ServiceSpec", {
  ...annotations,
  TaskTemplate: alwaysEncodedField(taskSpecGoSchema),
  Mode: alwaysEncodedField(mode),
  UpdateConfig: optionalField(updateConfig),
  RollbackConfig: optionalField(updateConfig),
  Networks: networkAttachments,
  EndpointSpec: optionalField(endpointSpecGoSchema),
});
export type ServiceSpecInput = InferGoSchemaType<typeof serviceSpecGoSchema>;
export type TaskSpecInput = ServiceSpecInput["TaskTemplate"];
export type ContainerSpecInput = NonNullable<TaskSpecInput["ContainerSpec"]>;
export type MountInput = NonNullable<ContainerSpecInput["Mounts"]>[number];
