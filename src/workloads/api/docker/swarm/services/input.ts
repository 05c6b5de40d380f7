import { isOlderApiVersion } from "../../../../../lib/util/api-version.ts";
import type { ServiceSpec } from "../../../../../model/workload/index.ts";
import type { ServiceSpecInput } from "../schemas/service.ts";

/** Removes fields that did not exist in the client's API version. */
export function restrictToApiVersion(version: string, input: ServiceSpecInput): ServiceSpecInput {
  if (!isOlderApiVersion(version, "1.41")) return input;
  const { ContainerSpec, Resources, Placement, ...task } = input.TaskTemplate;
  const { Replicated, Global } = input.Mode;
  const {
    CapabilityAdd: _a,
    CapabilityDrop: _d,
    Ulimits: _u,
    Sysctls,
    ...container
  } = ContainerSpec ?? {};
  const { MaxReplicas, ...placement } = Placement ?? {};
  const { Pids: _p, ...limits } = Resources?.Limits ?? {};
  const before140 = isOlderApiVersion(version, "1.40");
  return {
    ...input,
    TaskTemplate: {
      ...task,
      ...(ContainerSpec === undefined
        ? {}
        : {
            ContainerSpec: {
              ...container,
              ...(before140 || Sysctls === undefined ? {} : { Sysctls }),
            },
          }),
      ...(Resources === undefined
        ? {}
        : {
            Resources: {
              ...Resources,
              ...(Resources.Limits === undefined ? {} : { Limits: limits }),
            },
          }),
      ...(Placement === undefined
        ? {}
        : {
            Placement: {
              ...placement,
              ...(before140 || MaxReplicas === undefined ? {} : { MaxReplicas }),
            },
          }),
    },
    Mode: {
      ...(Replicated === undefined ? {} : { Replicated }),
      ...(Global === undefined ? {} : { Global }),
    },
  };
}

/** Adds registry credentials to the spec. They are sent to nodes but never returned by the API. */
export function addRegistryAuth(spec: ServiceSpec, registryAuth: string | undefined): ServiceSpec {
  const { ContainerSpec } = spec.TaskTemplate;
  if (registryAuth === undefined || registryAuth === "" || ContainerSpec === undefined) return spec;
  return {
    ...spec,
    TaskTemplate: {
      ...spec.TaskTemplate,
      ContainerSpec: { ...ContainerSpec, PullOptions: { RegistryAuth: registryAuth } },
    },
  };
}

/**
 * Returns a warning for each field that is valid in Docker's API but has no effect on a service.
 */
export function listIgnoredFields({ TaskTemplate: task }: ServiceSpecInput): readonly string[] {
  const mounts = task.ContainerSpec?.Mounts ?? [];
  const isSet = {
    "TaskTemplate.PluginSpec": task.PluginSpec !== undefined,
    "TaskTemplate.NetworkAttachmentSpec": task.NetworkAttachmentSpec !== undefined,
    "Consistency of a mount": mounts.some(
      ({ Consistency = "default" }) => Consistency !== "default",
    ),
  };
  return Object.entries(isSet).flatMap(([field, set]) => (set ? [`${field} has no effect`] : []));
}
