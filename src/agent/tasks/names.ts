import { type TaskRow, taskName } from "../../model/index.ts";

const PREFIX = "com.docker.swarm";
export const LABEL_TASK_ID = `${PREFIX}.task.id`;
/** On networks of the engine that stand for one of the cluster: its id. */
export const LABEL_NETWORK = "io.kvorum.network.id";
/** On containers that hold the network of a task. */
export const LABEL_SANDBOX = "io.kvorum.sandbox";
export const LABEL_NODE_ID = `${PREFIX}.node.id`;

/** The labels that Swarm puts on a container. The node's id is nobody else's, so they also say that it is ours. */
export function taskLabels(task: TaskRow): Readonly<Record<string, string>> {
  return {
    [`${PREFIX}.task`]: "",
    [LABEL_TASK_ID]: task.id,
    [`${PREFIX}.task.name`]: taskName(task),
    [LABEL_NODE_ID]: task.nodeId,
    [`${PREFIX}.service.id`]: task.serviceId,
    [`${PREFIX}.service.name`]: task.serviceName,
  };
}
