import {
  type ContainerSpec,
  type ExpansionContext,
  expandContainerSpec,
  type NodeDescription,
  type TaskRow,
} from "../../model/index.ts";

/** A task's container spec with its templates expanded, and the context used to expand them. */
export interface ExpandedSpec {
  readonly spec: ContainerSpec;
  readonly context: ExpansionContext;
}

/**
 * Expands the templates in a task's spec. Throws `bad-request` with Swarm's message for an invalid
 * template.
 */
export function expandTaskSpec(
  task: TaskRow,
  { Hostname: hostname, Platform: platform }: NodeDescription,
): ExpandedSpec {
  const context = {
    service: { id: task.serviceId, name: task.serviceName, labels: task.serviceLabels },
    node: { id: task.nodeId, hostname, architecture: platform.Architecture, os: platform.OS },
    task,
  };
  return { spec: expandContainerSpec(task.spec.ContainerSpec ?? {}, context), context };
}
