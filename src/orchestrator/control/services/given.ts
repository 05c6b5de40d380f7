import type { ServiceSpec } from "../../../model/index.ts";
import type { SwarmView } from "../../../server/state/index.ts";
import type { GivenService } from "../shapes/service.ts";
import { withNetworkIds } from "./cluster-checks.ts";

/** Networks of the task template; those of the service, as old clients have them, where it names none. */
export function withNetworks(view: SwarmView, given: GivenService): GivenService {
  const { TaskTemplate, Networks } = given;
  if (TaskTemplate.Networks !== undefined) return { ...given, TaskTemplate: { ...TaskTemplate, Networks: withNetworkIds(view, TaskTemplate.Networks) } };
  return Networks === undefined ? given : { ...given, Networks: withNetworkIds(view, Networks) };
}

/** Whether a version of the API, such as `1.41`, is older than another one. */
export function isOlder(version: string, than: string): boolean {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  const [thanMajor = 0, thanMinor = 0] = than.split(".").map(Number);
  return major < thanMajor || (major === thanMajor && minor < thanMinor);
}

/** Leaves out what the version of the API that the client speaks did not have: it cannot have meant it. */
export function forVersion(version: string, given: GivenService): GivenService {
  if (!isOlder(version, "1.41")) return given;
  const { ContainerSpec, Resources, Placement, ...task } = given.TaskTemplate;
  const { Replicated, Global } = given.Mode;
  const { CapabilityAdd: _a, CapabilityDrop: _d, Ulimits: _u, Sysctls, ...container } = ContainerSpec ?? {};
  const { MaxReplicas, ...placement } = Placement ?? {};
  const { Pids: _p, ...limits } = Resources?.Limits ?? {};
  const before140 = isOlder(version, "1.40");
  return {
    ...given,
    TaskTemplate: {
      ...task,
      ...(ContainerSpec === undefined ? {} : { ContainerSpec: { ...container, ...(before140 || Sysctls === undefined ? {} : { Sysctls }) } }),
      ...(Resources === undefined ? {} : { Resources: { ...Resources, ...(Resources.Limits === undefined ? {} : { Limits: limits }) } }),
      ...(Placement === undefined ? {} : { Placement: { ...placement, ...(before140 || MaxReplicas === undefined ? {} : { MaxReplicas }) } }),
    },
    Mode: { ...(Replicated === undefined ? {} : { Replicated }), ...(Global === undefined ? {} : { Global }) },
  };
}

/** Credentials for the image's registry go with the specification to the nodes; nobody is shown them. */
export function withPullOptions(spec: ServiceSpec, registryAuth: string | undefined): ServiceSpec {
  const { ContainerSpec } = spec.TaskTemplate;
  if (registryAuth === undefined || registryAuth === "" || ContainerSpec === undefined) return spec;
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec: { ...ContainerSpec, PullOptions: { RegistryAuth: registryAuth } } } };
}
