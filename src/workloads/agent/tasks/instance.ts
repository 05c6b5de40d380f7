import { getTaskView, type Labels, parseRoutesFromLabels } from "../../../model/workload/index.ts";
import type { TaskAssignment, TaskInstance, TaskRuntimeInfo } from "./interfaces.ts";

/** Prefix of the internal labels that Docker's tools put on services. */
const DOCKER_LABEL_PREFIX = "com.docker.";

/**
 * Builds the catalog entry for a running task. It uses the node's address and the first host port
 * if there is one, and otherwise the task's own address and the first port that is published,
 * declared by a container, named by a route or exposed by the image.
 */
export function toTaskInstance(
  { task }: TaskAssignment,
  { ports, address, exposedPort, hasHealthCheck }: TaskRuntimeInfo,
): TaskInstance {
  const [hostPort] = ports;
  const { main, containers } = getTaskView(task.spec);
  const regular = containers.filter(({ role }) => role === "regular");
  const [containerPort] = regular.flatMap(({ spec }) => spec.Ports ?? []);
  const [route] = parseRoutesFromLabels(task.serviceLabels);
  const ownPort = task.ports[0]?.TargetPort ?? containerPort?.Port ?? route?.port ?? exposedPort;
  const endpoint =
    hostPort === undefined
      ? { address, port: ownPort ?? 0 }
      : { address: "", port: hostPort.PublishedPort ?? 0 };
  const all = Object.fromEntries(
    ports.map(({ TargetPort, PublishedPort }) => [`port-${TargetPort}`, String(PublishedPort)]),
  );
  return {
    id: task.id,
    service: task.serviceName,
    tags: [...new Set([...labelsToTags(task.serviceLabels), ...labelsToTags(main.Labels ?? {})])],
    meta: {
      "service-id": task.serviceId,
      slot: String(task.slot),
      ...(Object.keys(all).length > 1 ? all : {}),
    },
    ...endpoint,
    hasHealthCheck,
  };
}

/**
 * Converts labels to `name=value` tags, as load balancers expect. A label without a value becomes a
 * plain tag.
 */
function labelsToTags(labels: Labels): readonly string[] {
  return Object.entries(labels)
    .filter(([name]) => !name.startsWith(DOCKER_LABEL_PREFIX))
    .map(([name, value]) => (value === "" ? name : `${name}=${value}`));
}
