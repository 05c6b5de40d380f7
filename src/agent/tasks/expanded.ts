import { type ContainerSpec, type ExpansionContext, expandContainerSpec, type NodeDescription, type TaskRow } from "../../model/index.ts";

/** What a task asks for, its templates filled in, and what they were filled in with. */
export interface Expanded {
  readonly spec: ContainerSpec;
  readonly context: ExpansionContext;
}

/** Throws `bad-request` in Swarm's words for a template that cannot be filled in. */
export function expanded(task: TaskRow, { Hostname: hostname, Platform: platform }: NodeDescription): Expanded {
  const context = {
    service: { id: task.serviceId, name: task.serviceName, labels: task.serviceLabels },
    node: { id: task.nodeId, hostname, architecture: platform.Architecture, os: platform.OS },
    task,
  };
  return { spec: expandContainerSpec(task.spec.ContainerSpec ?? {}, context), context };
}
