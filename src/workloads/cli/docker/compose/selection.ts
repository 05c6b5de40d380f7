// Finds the services and tasks that a command's arguments name.
import { sleepUnlessAborted } from "../../../../api/client/index.ts";
import type { DockerCommandContext } from "../../../../cli/docker/command.ts";
import type { DockerFlag } from "../../../../cli/docker/flags.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import { isOneOff, type ServiceRow, type TaskRow } from "../../../../model/workload/index.ts";
import {
  ComposeError,
  type ComposeProject,
  hasContainerStarted,
  isTaskLive,
} from "../../../api/compose/index.ts";
import { retryDuringOutage } from "../outage.ts";
import {
  type DeployedProject,
  getComposeServiceName,
  loadProjectFromFlags,
  readDeployedProject,
} from "./project.ts";
import { describeOutage, formatOutageWarning } from "./stranded.ts";
import { POLL_INTERVAL_MS, pollNamespace } from "./wait.ts";
import { readClusterInventory } from "./workload-api.ts";

export const INDEX_FLAG: DockerFlag = {
  name: "index",
  kind: "int",
  help: "Number of the replica, if the service has several",
};

export interface Selection extends DeployedProject {
  /** All deployed services of the project, without the jobs of `compose run`. */
  readonly all: readonly ServiceRow[];
  /** Absent if the command names the project with `-p` only, or if the files are invalid. */
  readonly project: ComposeProject | undefined;
}

/**
 * Selects the deployed services among `keys`. Without keys, it selects those that the files enable,
 * or all of them if there are no files. Rejects if a service is neither deployed nor defined.
 */
export async function selectServices(
  call: DockerCommandContext,
  keys: readonly string[] = call.args,
): Promise<Selection> {
  const deployed = await readDeployedProject({ ...call, args: [] });
  const all = deployed.services.filter(({ spec }) => !isOneOff(spec));
  const project = await findProject({ ...call, args: [] });
  const known = [...all.map(getComposeServiceName), ...Object.keys(project?.allServices ?? {})];
  const unknown = keys.find((key) => !known.includes(key));
  if (unknown !== undefined) throw new BadRequestError(`no such service: ${unknown}`);
  const enabled = project === undefined ? known : Object.keys(project.document.services ?? {});
  const wanted = keys.length > 0 ? keys : enabled;
  const services = all.filter((row) => wanted.includes(getComposeServiceName(row)));
  return { ...deployed, all, project, services };
}

async function findProject(call: DockerCommandContext): Promise<ComposeProject | undefined> {
  if (call.flags.has("project-name") && !call.flags.has("file")) return undefined;
  try {
    return await loadProjectFromFlags(call);
  } catch (error) {
    if (error instanceof ComposeError) return undefined;
    throw error;
  }
}

export function isTaskRunning(task: TaskRow): boolean {
  return isTaskLive(task) && hasContainerStarted(task);
}

/**
 * Returns one task for each replica of a service, in order. A running task is preferred to one that
 * has exited, and during an update the task that serves traffic is preferred to one that starts.
 */
export function listReplicas({ contents }: DeployedProject, { id }: ServiceRow): TaskRow[] {
  const rank = (task: TaskRow): number =>
    Number(isTaskLive(task)) +
    Number(task.status.state === "running" && task.desiredState === "running");
  const bestLast = contents.tasks
    .filter((task) => task.serviceId === id && hasContainerStarted(task))
    .sort((a, b) => rank(a) - rank(b) || a.createIndex - b.createIndex);
  return [...new Map(bestLast.map((task) => [task.slot || task.nodeId, task])).values()].sort(
    (a, b) => a.slot - b.slot || a.nodeId.localeCompare(b.nodeId),
  );
}

/** Keeps the replica that `--index` names, if any. Those of a global service count by position. */
export function filterByIndex(
  { flags }: DockerCommandContext,
  replicas: readonly TaskRow[],
): readonly TaskRow[] {
  const index = flags.int("index", 0);
  return replicas.filter(({ slot }, at) => index === 0 || (slot || at + 1) === index);
}

/** Returns the running replica that `--index` names, or else the first one, with its service. */
export async function findRunningReplica(
  call: DockerCommandContext,
  key: string,
): Promise<{ readonly service: ServiceRow; readonly task: TaskRow }> {
  const selection = await selectServices(call, [key]);
  const [service] = selection.services;
  const task = service && filterByIndex(call, listReplicas(selection, service)).find(isTaskRunning);
  if (service !== undefined && task !== undefined) return { service, task };
  const index = call.flags.int("index", 0);
  throw new BadRequestError(
    `service "${key}" is not running${index === 0 ? "" : ` container #${index}`}`,
  );
}

/**
 * Waits until `isDone` accepts the tasks of the services, and returns them. An unreachable task does
 * not change, so it is left out, and a warning names it.
 */
export async function waitForTasks(
  { api, terminal }: DockerCommandContext,
  project: string,
  services: readonly ServiceRow[],
  isDone: (tasks: readonly TaskRow[]) => boolean,
): Promise<readonly TaskRow[]> {
  for (;;) {
    const tasks = (await pollNamespace(api, terminal, project)).tasks.filter(({ serviceId }) =>
      services.some(({ id }) => id === serviceId),
    );
    if (isDone(tasks)) return tasks;
    const { nodes } = await retryDuringOutage(terminal, () => readClusterInventory(api));
    const byId = new Map(nodes.map((node) => [node.id, node]));
    const isLost = (task: TaskRow): boolean =>
      isTaskLive(task) && describeOutage(task, byId.get(task.nodeId)) !== undefined;
    if (isDone(tasks.filter((task) => !isLost(task)))) {
      for (const task of tasks.filter(isLost)) terminal.error(formatOutageWarning(task, nodes));
      return tasks;
    }
    await sleepUnlessAborted(POLL_INTERVAL_MS);
  }
}
