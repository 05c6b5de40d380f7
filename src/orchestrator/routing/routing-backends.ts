import { isIPv4 } from "node:net";
import { BadRequestError } from "../../lib/util/errors.ts";
import {
  buildTaskName,
  type EndpointPort,
  expandContainerSpec,
  getDriverCapability,
  getInstanceName,
  getOrdinalHostname,
  getTaskLabels,
  isTaskEngineUnreachable,
  isTaskServing,
  listContainers,
  type NodeRow,
  type PortConfig,
  type ServiceEndpointSpec,
  type TaskRoutingInfo,
  type TaskRow,
} from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { shouldTaskRun } from "../plan/index.ts";
import { findPreviousRoutePorts } from "./previous-route-ports.ts";

/** Reports whether a task's state allows it to be a backend of its service. */
export function isRoutable(task: TaskRow): boolean {
  return isTaskServing(task) && shouldTaskRun(task);
}

/** Reports whether a task has started, and can be a backend when or even before it is ready. */
export function isSelectable(task: TaskRow | undefined): task is TaskRow {
  const state = task?.status.state;
  return task !== undefined && (state === "starting" || state === "running") && shouldTaskRun(task);
}

/**
 * Returns the routing table entry for a task as a backend of its service, or `undefined` if its
 * node is unreachable.
 */
export function toServiceBackend(
  view: WorkloadStateView,
  task: TaskRow,
): TaskRoutingInfo | undefined {
  const node = findReachableNode(view, task);
  return (
    node && {
      id: task.id,
      name: buildTaskName(task),
      hostname: expandHostname(task, node),
      nodeId: node.id,
      host: node.status.address,
      ports: task.status.ports,
      networks: task.networks,
      ...findPreviousRoutePorts(view.services.get(task.serviceId), task),
    }
  );
}

/**
 * Returns a task's entry for an endpoint, or `undefined` if the endpoint does not select it.
 * `networkId` is the network of the endpoint's virtual IP.
 */
export function toEndpointBackend(
  view: WorkloadStateView,
  task: TaskRow,
  { spec, networkId }: { readonly spec: ServiceEndpointSpec; readonly networkId: string },
): TaskRoutingInfo | undefined {
  const node = isSelected(spec, task) ? findReachableNode(view, task) : undefined;
  if (node === undefined) return undefined;
  const isProcess = getDriverCapability(task) === "processes";
  const networks = isProcess ? [] : task.networks.filter((one) => one.networkId === networkId);
  const overlayAddress = networks
    .flatMap(({ addresses }) => addresses.map((address) => address.split("/")[0] ?? ""))
    .find(isIPv4);
  return {
    id: task.id,
    name: getInstanceName(task) ?? "",
    hostname: expandHostname(task, node),
    nodeId: node.id,
    host: overlayAddress ?? task.status.address ?? node.status.address,
    ports: spec.Ports.flatMap((port) => mapEndpointPort(task, port) ?? []),
    networks,
  };
}

function isSelected(spec: ServiceEndpointSpec, task: TaskRow): boolean {
  const { Selector, Namespace, IncludeNotReady = false } = spec;
  if (Selector === undefined || task.spec.Namespace !== Namespace) return false;
  // `IncludeNotReady` also selects starting tasks, because peers may need to discover each other
  // during startup, for example from an init container.
  return (
    Object.entries(Selector).every(([key, value]) => getTaskLabels(task)[key] === value) &&
    (IncludeNotReady ? isSelectable(task) : isRoutable(task))
  );
}

/**
 * Resolves an endpoint's target port to the port on which the task is reachable. Returns
 * `undefined` if the task does not declare the named port.
 */
function mapEndpointPort(task: TaskRow, port: EndpointPort): PortConfig | undefined {
  const { Protocol, Port, TargetPort } = port;
  const target =
    typeof TargetPort === "number"
      ? TargetPort
      : listContainers(task.spec)
          .flatMap(({ Ports = [] }) => Ports)
          .find((one) => one.Name === TargetPort && one.Protocol === Protocol)?.Port;
  if (target === undefined) return undefined;
  const actual =
    getDriverCapability(task) === "processes" ? findProcessPort(task, target, Protocol) : target;
  return actual === undefined ? undefined : { Protocol, TargetPort: Port, PublishedPort: actual };
}

/**
 * Returns the host port on which a process task serves the target port. Falls back to the process's
 * default port if the target port is not declared.
 */
function findProcessPort(
  { status }: TaskRow,
  target: number,
  protocol: string,
): number | undefined {
  const ports = status.ports.filter(({ Protocol = "tcp" }) => Protocol === protocol);
  const found =
    ports.find(({ TargetPort }) => TargetPort === target) ??
    ports.find(({ TargetPort, PublishedPort }) => TargetPort === PublishedPort);
  return found?.PublishedPort;
}

function findReachableNode(view: WorkloadStateView, task: TaskRow): NodeRow | undefined {
  const node = view.nodes.get(task.nodeId);
  return node?.status.state === "down" || isTaskEngineUnreachable(task, node) ? undefined : node;
}

/** Expands the task's hostname template as its node would. */
function expandHostname(task: TaskRow, { id, description }: NodeRow): string {
  const { Hostname = getOrdinalHostname(task) ?? "" } = task.spec.ContainerSpec ?? {};
  if (!Hostname.includes("{{")) return Hostname;
  const { Architecture: architecture = "", OS: os = "" } = description?.Platform ?? {};
  const service = { id: task.serviceId, name: task.serviceName, labels: task.serviceLabels };
  const node = { id, hostname: description?.Hostname ?? "", architecture, os };
  try {
    return expandContainerSpec({ Hostname }, { service, node, task }).Hostname ?? "";
  } catch (error) {
    // Expansion can fail if an earlier version accepted a template that exceeds the current size
    // limit.
    if (error instanceof BadRequestError) return "";
    throw error;
  }
}
