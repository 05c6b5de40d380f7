import type { ServiceSpec } from "../../../model/index.ts";
import type { ServiceSpecInput } from "../shapes/service.ts";

/** Returns whether an API version such as `1.41` is older than another. */
export function isOlderApiVersion(version: string, than: string): boolean {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  const [thanMajor = 0, thanMinor = 0] = than.split(".").map(Number);
  return major < thanMajor || (major === thanMajor && minor < thanMinor);
}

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
export function withPullOptions(spec: ServiceSpec, registryAuth: string | undefined): ServiceSpec {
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
