// Docker fills in these fields when it stores a spec, and its clients rely on them. Other front ends
// store specs without them, and adding them there would replace tasks.

import {
  getServiceView,
  type Mount,
  type ServiceMode,
  type ServiceSpec,
  type TaskSpec,
  type UpdateConfig,
} from "../../../../../model/workload/index.ts";

/** Returns a spec with the values that its absent fields stand for, except in its task template. */
export function withServiceDefaults(spec: ServiceSpec): ServiceSpec {
  const { UpdateConfig, RollbackConfig, EndpointSpec } = spec;
  const Ports = EndpointSpec?.Ports?.map((port) => ({
    ...port,
    Protocol: port.Protocol ?? "tcp",
    PublishMode: port.PublishMode ?? "ingress",
  }));
  return {
    ...spec,
    Mode: getExplicitMode(spec),
    ...(UpdateConfig && { UpdateConfig: withUpdateDefaults(UpdateConfig) }),
    ...(RollbackConfig && { RollbackConfig: withUpdateDefaults(RollbackConfig) }),
    ...(EndpointSpec && {
      EndpointSpec: { Mode: "vip", ...EndpointSpec, ...(Ports && { Ports }) },
    }),
  };
}

function getExplicitMode(spec: ServiceSpec): ServiceMode {
  const { mode } = getServiceView(spec);
  if (mode.kind === "replicated") return { Replicated: { Replicas: mode.replicas } };
  if (mode.kind !== "replicated-job") return spec.Mode;
  const { completions, maxConcurrent = completions } = mode;
  return { ReplicatedJob: { MaxConcurrent: maxConcurrent, TotalCompletions: completions } };
}

function withUpdateDefaults(config: UpdateConfig): UpdateConfig {
  return { ...config, FailureAction: config.FailureAction ?? "pause" };
}

/** Returns a task's spec with the values that its absent fields stand for. */
export function withTaskDefaults(spec: TaskSpec): TaskSpec {
  const { ContainerSpec: container, RestartPolicy: policy, Runtime = "container" } = spec;
  if (container === undefined) return spec;
  const { Isolation = "default", Mounts } = container;
  return {
    ...spec,
    ContainerSpec: {
      ...container,
      ...(Mounts && { Mounts: Mounts.map(withMountDefaults) }),
      Isolation,
    },
    ...(policy && {
      RestartPolicy: { Condition: "any", ...policy, MaxAttempts: policy.MaxAttempts ?? 0 },
    }),
    Runtime,
  };
}

function withMountDefaults(mount: Mount): Mount {
  const { BindOptions: options } = mount;
  return options ? { ...mount, BindOptions: { Propagation: "rprivate", ...options } } : mount;
}
