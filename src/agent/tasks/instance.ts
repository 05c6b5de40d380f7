import type { Labels } from "../../model/index.ts";
import type { Facts, TaskInstance, Work } from "./ports.ts";

/** Labels that Docker's tools put on services for themselves. */
const INTERNAL = "com.docker.";

/**
 * A running task as the catalog shows it. Where it has taken ports of the node, it is reached there, by the first of them; otherwise at its own address and the
 * port that its service names.
 */
export function instanceOf({ task }: Work, { ports, address, hasHealthCheck }: Facts): TaskInstance {
  const [taken] = ports;
  const place = taken === undefined ? { address, port: task.ports[0]?.TargetPort ?? 0 } : { address: "", port: taken.PublishedPort ?? 0 };
  const all = Object.fromEntries(ports.map(({ TargetPort, PublishedPort }) => [`port-${TargetPort}`, String(PublishedPort)]));
  return {
    id: task.id,
    service: task.serviceName,
    tags: [...new Set([...tagsOf(task.serviceLabels), ...tagsOf(task.spec.ContainerSpec?.Labels ?? {})])],
    meta: { "service-id": task.serviceId, slot: String(task.slot), ...(Object.keys(all).length > 1 ? all : {}) },
    ...place,
    hasHealthCheck,
  };
}

/** `name=value`, as load balancers read them from the catalog; a label without a value is a tag of its own. */
function tagsOf(labels: Labels): readonly string[] {
  return Object.entries(labels)
    .filter(([name]) => !name.startsWith(INTERNAL))
    .map(([name, value]) => (value === "" ? name : `${name}=${value}`));
}
