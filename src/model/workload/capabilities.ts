import { isProcessImage } from "../../lib/util/image-reference.ts";
import type { MissingCapability, NetworkRow, NodeCapability, NodeRow, TaskRow } from "./rows.ts";

/** The display name of each capability, for use in messages. */
export const CAPABILITY_DISPLAY_NAMES: Readonly<Record<NodeCapability, string>> = {
  containers: "containers",
  processes: "process tasks",
  "process-limits": "resource limits for processes",
  "process-user": "processes of other users",
  overlay: "overlay networks",
  "encrypted-overlay": "encrypted overlay networks",
  "network-policy": "network policies",
  "task-options": "newer task options",
};

/**
 * Lists the capabilities that a node lacks. Capabilities that are unknown to this version of Kvorum
 * are skipped.
 */
export function listMissingCapabilities({
  description,
}: NodeRow): readonly (readonly [NodeCapability, MissingCapability])[] {
  const names = Object.keys(CAPABILITY_DISPLAY_NAMES) as NodeCapability[];
  return names.flatMap((name) => {
    const missing = description?.MissingCapabilities?.[name];
    return missing === undefined ? [] : [[name, missing] as const];
  });
}

/** Returns the node capability that a task's driver requires. */
export function getDriverCapability({ spec }: Pick<TaskRow, "spec">): "containers" | "processes" {
  return isProcessImage(spec.ContainerSpec?.Image ?? "") ? "processes" : "containers";
}

/**
 * Reports whether the task is a container whose state is unknown because its Docker Engine is
 * unreachable.
 */
export function isTaskEngineUnreachable(
  task: Pick<TaskRow, "spec">,
  node: NodeRow | undefined,
): boolean {
  return node?.description?.EngineOutage === "lost" && getDriverCapability(task) === "containers";
}

/**
 * Reports whether a task's node is down or its Docker Engine is unreachable, so the task's status
 * may be stale.
 */
export function isTaskNodeUnreachable(
  task: Pick<TaskRow, "spec" | "nodeId">,
  node: NodeRow | undefined,
): boolean {
  return (
    task.nodeId !== "" &&
    (node === undefined || node.status.state === "down" || isTaskEngineUnreachable(task, node))
  );
}

/** Reports whether a network was created with `--opt encrypted`. */
export function isEncryptedNetwork({ spec }: NetworkRow): boolean {
  const { encrypted } = spec.Options;
  return encrypted !== undefined && !["0", "f", "false"].includes(encrypted.toLowerCase());
}
