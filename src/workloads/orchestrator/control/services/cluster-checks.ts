import { writeJson } from "../../../../lib/util/json.ts";
import {
  type ContainerAction,
  listContainers,
  type ServiceSpec,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import {
  createBadRequestError,
  createInvalidSpecError,
  createPreconditionError,
} from "../errors.ts";
import { MAX_REPLICAS_PER_NODE, MAX_SPEC_BYTES } from "../limits.ts";

/** Rejects a spec whose size or task count is large enough to slow down the whole cluster. */
export function checkServiceSizeLimits(view: WorkloadStateView, spec: ServiceSpec): void {
  const size = Buffer.byteLength(writeJson(spec as never));
  if (size > MAX_SPEC_BYTES)
    throw createBadRequestError(
      `Specification of service ${spec.Name} has ${size} bytes, at most ${MAX_SPEC_BYTES} are allowed; put files into configs`,
    );
  const { Replicated, ReplicatedJob } = spec.Mode;
  const requested = Math.max(
    Replicated?.Replicas ?? 0,
    ReplicatedJob?.MaxConcurrent ?? 0,
    ReplicatedJob?.TotalCompletions ?? 0,
  );
  const maxTasks = MAX_REPLICAS_PER_NODE * Math.max(1, view.nodes.size);
  if (requested > maxTasks)
    throw createBadRequestError(
      `Service ${spec.Name} asks for ${requested} tasks, at most ${maxTasks} are allowed on ${view.nodes.size === 1 ? "one node" : `${view.nodes.size} nodes`}`,
    );
}

/**
 * Rejects an explicit attachment to the ingress network, as SwarmKit does. Also rejects a service
 * that needs networking but has the network mode `none`.
 */
export function rejectIngressNetworkAttachment(view: WorkloadStateView, spec: ServiceSpec): void {
  if (spec.TaskTemplate.NetworkMode === "none" && needsNetwork(spec))
    throw createInvalidSpecError(
      'a service with the network mode "none" cannot have networks, ports, or HTTP, TCP or gRPC probes and hooks',
    );
  for (const { Target = "" } of spec.TaskTemplate.Networks ?? []) {
    const network = view.networks.get(Target);
    if (network?.spec.Ingress === true)
      throw createInvalidSpecError(
        `Service cannot be explicitly attached to the ingress network "${network.spec.Name}"`,
      );
  }
}

function needsNetwork({ TaskTemplate: task, EndpointSpec }: ServiceSpec): boolean {
  const actions = listContainers(task).flatMap(({ Probes = {}, Hooks = {} }): ContainerAction[] => [
    ...Object.values(Probes),
    ...Object.values(Hooks).flat(),
  ]);
  return (
    (task.Networks ?? []).length > 0 ||
    (EndpointSpec?.Ports ?? []).length > 0 ||
    actions.some(({ Http, Tcp, Grpc }) => (Http ?? Tcp ?? Grpc) !== undefined)
  );
}

export function checkIngressNetworkExists(view: WorkloadStateView, spec: ServiceSpec): void {
  if (!(spec.EndpointSpec?.Ports ?? []).some(({ PublishMode }) => PublishMode === "ingress"))
    return;
  for (const [, network] of view.networks.entries()) if (network.spec.Ingress) return;
  throw createPreconditionError("service needs ingress network, but no ingress network is present");
}
