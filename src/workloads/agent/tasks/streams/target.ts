import type { DockerClient } from "../../../../lib/docker-client/index.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import {
  type ContainerSpec,
  getContainerName,
  getTaskView,
  isTaskAwaitingHealth,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import { selectContainerAttempt } from "../container-attempts.ts";
import type { SandboxDriver, TaskAssignment } from "../interfaces.ts";
import {
  buildExecContext,
  type ExecContextOptions,
  markEnvSourcesOptional,
} from "../process/exec-context.ts";
import { getTaskFields, type NodeIdentity } from "../task-data.ts";
import type { StreamTarget } from "./session.ts";

export interface StreamTargetOptions {
  readonly node: NodeIdentity;
  readonly engine: DockerClient | undefined;
  readonly processes: (ExecContextOptions & { readonly sandboxes: SandboxDriver }) | undefined;
}

/** A container of a local task. `task.status` holds the task's latest status. */
export interface TargetContainer extends Pick<TaskAssignment, "task" | "assigned"> {
  readonly spec: ContainerSpec;
  /** The Docker container name, or `undefined` for a process task. */
  readonly dockerName: string | undefined;
}

/**
 * Describes how to reach a container. Throws an error with code `bad-request` unless it is running.
 */
export function createStreamTarget(
  container: TargetContainer,
  { node, engine, processes }: StreamTargetOptions,
): StreamTarget {
  const { task, spec, dockerName } = container;
  const notRunning = new BadRequestError(
    `Container ${getContainerName(spec)} of task ${task.id} is not running`,
  );
  if (!isRunning(task, spec)) throw notRunning;
  if (dockerName !== undefined && engine !== undefined)
    return { kind: "container", spec, engine, dockerName };
  if (dockerName !== undefined || processes === undefined) throw notRunning;
  return {
    kind: "process",
    spec,
    ports: task.status.ports,
    async getContext(user) {
      const work = await buildProcessWork(
        { ...container, spec: user ? { ...spec, User: user } : spec },
        { node, sandboxes: processes.sandboxes },
      );
      if (work === undefined) throw notRunning;
      return (await buildExecContext(markEnvSourcesOptional(work), task.status.ports, processes))
        .context;
    },
  };
}

/** Until a health check passes, its task is `starting` and its container is `waiting`. */
function isRunning(task: TaskRow, spec: ContainerSpec): boolean {
  const { status } = task;
  if (status.state !== "starting" && status.state !== "running") return false;
  const own = status.containers?.find(({ name }) => name === getContainerName(spec));
  const isMain = getContainerName(spec) === getContainerName(getTaskView(task.spec).main);
  if (own?.state === "waiting") return isMain && isTaskAwaitingHealth(task);
  return own === undefined || own.state === "running";
}

/**
 * Rebuilds the task assignment with which a process was started. Returns `undefined` if the task's
 * sandbox no longer exists.
 */
async function buildProcessWork(
  { task, assigned, spec }: TargetContainer,
  { node, sandboxes }: { readonly node: NodeIdentity; readonly sandboxes: SandboxDriver },
): Promise<TaskAssignment | undefined> {
  const run = selectContainerAttempt(task, task.status, { container: spec.Name });
  if (run === undefined)
    return { task: { ...task, spec: { ...task.spec, ContainerSpec: spec } }, assigned };
  const sandbox = await sandboxes.find({ task, assigned });
  if (sandbox === undefined) return undefined;
  const fields = getTaskFields(task, sandbox, node);
  return { task, assigned, run: { ...run, spec, sandbox, fields } };
}
