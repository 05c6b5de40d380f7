import type { DockerClient } from "../../../lib/docker-client/index.ts";
import type { TaskRow } from "../../../model/workload/index.ts";

/** Where to read the usage of one running container of a task. */
export type UsageTarget = { readonly name: string } & (
  | { readonly kind: "container"; readonly id: string; readonly pid: number }
  | { readonly kind: "process"; readonly directory: string }
);

export interface TaskUsageTargets {
  readonly task: TaskRow;
  /** Empty while the task is starting. */
  readonly targets: readonly UsageTarget[];
}

/** Lists the tasks on this node for usage sampling. The task runner implements this interface. */
export interface LocalTaskLister {
  readonly engine: Pick<DockerClient, "object"> | undefined;
  /** Lists the tasks that have not ended. */
  list(): readonly TaskUsageTargets[];
}
