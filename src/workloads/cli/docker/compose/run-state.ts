// The commands that stop, start and remove services without deploying the files again.

import { confirm } from "../../../../cli/confirm.ts";
import type { DockerCommand, DockerCommandContext } from "../../../../cli/docker/command.ts";
import type { EngineApiClient } from "../../../../cli/docker/engine-api.ts";
import type { DockerFlag } from "../../../../cli/docker/flags.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import {
  differsOnlyInFiles,
  getServiceView,
  type NamespaceContents,
  type RunStateChange,
  type ServiceRow,
  type ServiceSpec,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import {
  getProjectOwner,
  getServiceProgress,
  hasContainerStarted,
  hasExitedReplica,
  isProjectObject,
  isTaskLive,
  listNewestTasks,
  planComposeDown,
} from "../../../api/compose/index.ts";
import { runTaskAction } from "../stream-api.ts";
import { warnAboutEditedSecrets } from "./edited-secrets.ts";
import {
  DRY_RUN_FLAG,
  getComposeServiceName,
  listProjectFlagsWithout,
  PROJECT_FLAGS,
} from "./project.ts";
import { republishFiles, warnAboutEditedFiles } from "./publish-files.ts";
import { isTaskRunning, type Selection, selectServices, waitForTasks } from "./selection.ts";
import { findStrandedServices } from "./stranded.ts";
import { checkDependencies, waitForServices } from "./wait.ts";
import { callWorkloadApi, printChanges, readNamespace, sendApplyRequest } from "./workload-api.ts";

export const TIMEOUT_FLAG: DockerFlag = {
  name: "timeout",
  short: "t",
  kind: "int",
  help: "Seconds before a container is killed, instead of its stop_grace_period",
};

export const composeStopCommand: DockerCommand = {
  usage: "compose stop [OPTIONS] [SERVICE...]",
  writes: true,
  help: "Stop services\n\nThey keep their files, and stay stopped until start, restart or up.",
  flags: [...PROJECT_FLAGS, DRY_RUN_FLAG, TIMEOUT_FLAG],
  async execute(call) {
    await stopServices(call, await selectServices(call), getGraceMs(call));
    return 0;
  },
};

export const composeStartCommand: DockerCommand = {
  usage: "compose start [OPTIONS] [SERVICE...]",
  writes: true,
  help: "Start services that are stopped or have exited, and their dependencies",
  flags: [
    ...PROJECT_FLAGS,
    DRY_RUN_FLAG,
    { name: "wait", kind: "bool", help: "Return once every service is healthy" },
    { name: "wait-timeout", kind: "int", help: "Fail after waiting this many seconds" },
  ],
  async execute(call) {
    const selection = await selectServices(call);
    const deployed = selection.services.map(getComposeServiceName);
    const missing = call.args.find((key) => !deployed.includes(key));
    if (missing !== undefined || deployed.length === 0)
      throw new BadRequestError(
        `${missing === undefined ? `project "${selection.name}"` : `service "${missing}"`} has no container to start; run kvorum compose up`,
      );
    const services = addRelated(selection, dependsOn);
    const stopped = services.filter((row) => needsStart(row, selection.contents));
    for (const [row, spec] of await publishEditedFiles(call, selection, stopped)) {
      // Replicas that still run keep serving, and get the edit in a rolling update.
      if (!row.spec.Suspended && hasStopped(row, selection.contents.tasks))
        await stopAndDeploy(call, selection.name, new Map([[row, spec]]));
      else await deploySpecs(call, selection.name, [spec]);
    }
    const code = await startServices(call, selection, services, "start");
    return code || checkCopiedFiles(call, stopped, selection.project, "deployed");
  },
};

export const composeRestartCommand: DockerCommand = {
  usage: "compose restart [OPTIONS] [SERVICE...]",
  writes: true,
  help: "Restart services\n\nAll replicas restart at once, keep their files, and ignore changes to the Compose files. They see edits to mounted project files.",
  flags: [
    ...PROJECT_FLAGS,
    DRY_RUN_FLAG,
    TIMEOUT_FLAG,
    { name: "no-deps", kind: "bool", help: "Do not restart services that set depends_on.restart" },
  ],
  async execute(call) {
    const selection = await selectServices(call);
    const isFollowedBy = (row: ServiceRow, other: ServiceRow): boolean => {
      const follower = selection.project?.allServices[getComposeServiceName(other)];
      const follows = follower?.depends_on?.[getComposeServiceName(row)]?.restart === true;
      return follows && !call.flags.bool("no-deps");
    };
    const services = addRelated(selection, isFollowedBy);
    for (const wave of splitIntoWaves(services)) {
      const code = await restartServices(call, selection, wave);
      if (code !== 0) return code;
    }
    return checkCopiedFiles(call, services, selection.project, "deployed");
  },
};

export const composeKillCommand: DockerCommand = {
  usage: "compose kill [OPTIONS] [SERVICE...]",
  writes: true,
  help: "Kill services, or send them a signal\n\nAfter SIGKILL, a service is stopped. If another signal ends a task, its restart policy applies.",
  flags: [
    ...PROJECT_FLAGS,
    DRY_RUN_FLAG,
    { name: "signal", short: "s", kind: "string", help: "Signal to send (default SIGKILL)" },
    { name: "remove-orphans", kind: "bool", help: "Include services that the files do not define" },
  ],
  async execute(call) {
    const { api, args, flags } = call;
    const { name, contents, all, project, services: enabled } = await selectServices(call);
    const signal = flags.string("signal", "SIGKILL");
    const services = flags.bool("remove-orphans") && args.length === 0 ? all : enabled;
    const listRunning = ({ id }: ServiceRow): TaskRow[] =>
      contents.tasks.filter((task) => task.serviceId === id && isTaskRunning(task));
    if (/^((SIG)?KILL|9)$/i.test(signal)) {
      report(call, services, "kill");
      if (flags.bool("dry-run")) return 0;
      await setRunState(api, services, "stop", { graceMs: 0 });
      // A task that is already stopping keeps its grace period. The signal fails if it has ended.
      for (const { id } of services.flatMap(listRunning).filter(isStopping))
        await runTaskAction(api.client, id, { kind: "signal", signal }).catch(crashOnBug);
      await waitForTasks(call, name, services, (tasks) => !tasks.some(isStopping));
    } else {
      report(call, services, "signal");
      if (flags.bool("dry-run")) return 0;
      for (const { id } of services.flatMap(listRunning))
        await runTaskAction(api.client, id, { kind: "signal", signal });
      const code = await checkCopiedFiles(call, services, project, "kept");
      // By convention, only SIGHUP asks a program to read its files again.
      if (/^((SIG)?HUP|1)$/i.test(signal)) return code;
    }
    return 0;
  },
};

export const composeRmCommand: DockerCommand = {
  usage: "compose rm [OPTIONS] [SERVICE...]",
  writes: true,
  help: "Remove stopped services\n\nTheir files outside volumes are lost.",
  flags: [
    ...listProjectFlagsWithout("f"),
    DRY_RUN_FLAG,
    { name: "force", short: "f", kind: "bool", help: "Do not ask for confirmation" },
    { name: "stop", short: "s", kind: "bool", help: "Stop the services first" },
    { name: "volumes", short: "v", kind: "bool", help: "Also delete their anonymous volumes" },
  ],
  async execute(call) {
    const { api, flags, terminal } = call;
    const selection = await selectServices(call);
    const { name, contents } = selection;
    if (flags.bool("stop")) await stopServices(call, selection, undefined);
    const stopped = selection.services.filter(
      (row) => flags.bool("stop") || hasStopped(row, contents.tasks),
    );
    const names = stopped.map(({ spec }) => spec.Name);
    if (names.length === 0) {
      terminal.error("No stopped containers");
      return 0;
    }
    const isConfirmed = flags.bool("force") || flags.bool("dry-run");
    if (!isConfirmed && !(await confirm(`Going to remove ${names.join(", ")}`))) return 0;
    report(call, stopped, "remove");
    if (flags.bool("dry-run")) return 0;
    const anonymous = contents.volumes.filter(
      (row) =>
        flags.bool("volumes") &&
        isProjectObject(name, row) &&
        names.includes(row.service ?? "") &&
        row.spec.HostPath === undefined &&
        row.spec.Name !== row.spec.LocalName,
    );
    const { remove = [], ...request } = planComposeDown(name, contents, { services: names });
    const volumes = anonymous.map(({ spec }) => ({ kind: "volume" as const, name: spec.Name }));
    await sendApplyRequest(api, { ...request, remove: [...remove, ...volumes] });
    return 0;
  },
};

/** Stops, starts or restarts services, without waiting for their tasks. */
export async function setRunState(
  api: EngineApiClient,
  services: readonly ServiceRow[],
  action: RunStateChange["action"],
  options: Pick<RunStateChange, "graceMs" | "beginsRestart"> = {},
): Promise<void> {
  const change: RunStateChange = { serviceIds: services.map(({ id }) => id), action, ...options };
  if (services.length > 0) await callWorkloadApi(api, "run-state", change);
}

/** Stops the services, each before its dependencies, and waits until their tasks have ended. */
async function stopServices(
  call: DockerCommandContext,
  { name, services }: Selection,
  graceMs: number | undefined,
): Promise<void> {
  for (const wave of splitIntoWaves(services).reverse()) {
    report(call, wave, "stop");
    if (call.flags.bool("dry-run")) continue;
    await setRunState(call.api, wave, "stop", { graceMs });
    await waitForTasks(call, name, wave, (tasks) => !tasks.some(isStopping));
  }
}

/**
 * Restarts services, and returns the exit code. The replicas get the edits to their copied project
 * files, because a restart in docker compose shows such edits.
 */
async function restartServices(
  call: DockerCommandContext,
  selection: Selection,
  services: readonly ServiceRow[],
): Promise<number> {
  const edits = await publishEditedFiles(call, selection, services);
  for (const row of edits.keys()) checkEditIsSafe(row, selection.contents);
  if (edits.size > 0) {
    // A new version waits for its dependencies, so a failed one would keep the service down.
    const contents = await readNamespace(call.api, selection.name);
    for (const row of edits.keys()) checkDependencies(row, contents);
    await stopAndDeploy(call, selection.name, edits);
  }
  return startServices(call, selection, services, "restart");
}

/**
 * Stops services and deploys their new specs. Only a stopped replica passes its files outside
 * volumes on to the next one. If the deployment fails, starts the services again and rejects.
 */
async function stopAndDeploy(
  call: DockerCommandContext,
  project: string,
  edits: ReadonlyMap<ServiceRow, ServiceSpec>,
): Promise<void> {
  const { api, terminal } = call;
  const services = [...edits.keys()];
  const specs = [...edits.values()].map((spec) => ({ ...spec, Suspended: true }));
  await deploySpecs(call, project, specs, { dryRun: true });
  await setRunState(api, services, "stop", { graceMs: getGraceMs(call), beginsRestart: true });
  try {
    await deploySpecs(call, project, specs);
  } catch (error) {
    await setRunState(api, services, "start").catch((cause: unknown) => {
      crashOnBug(cause);
      terminal.error("Warning: the services may be stopped; run kvorum compose start");
    });
    throw error;
  }
}

/**
 * Throws if deploying edited files would replace working replicas with a version that has failed.
 * An edit supersedes a version that changed only the copied files.
 */
function checkEditIsSafe(row: ServiceRow, { tasks }: NamespaceContents): void {
  const { Name } = row.spec;
  const isAtRisk = tasks
    .filter((task) => task.serviceId === row.id && isTaskRunning(task))
    .some(({ spec }) => !differsOnlyInFiles(spec, getServiceView(row.spec).taskSpec));
  if (isAtRisk && getServiceProgress(row, tasks).hasFailedUpdate)
    throw new BadRequestError(
      `Cannot restart ${Name}: its last update failed, and a restart would replace the running replicas with that version; fix it and run kvorum compose up -d, or run kvorum service rollback ${Name}`,
    );
}

/** Uploads edited project files, and returns the new spec of each service that has copies of them. */
async function publishEditedFiles(
  call: DockerCommandContext,
  { project }: Selection,
  services: readonly ServiceRow[],
): Promise<ReadonlyMap<ServiceRow, ServiceSpec>> {
  const edits = new Map<ServiceRow, ServiceSpec>();
  if (project === undefined || call.flags.bool("dry-run")) return edits;
  for (const row of services) {
    const spec = await republishFiles(call, row, project.directory);
    if (spec !== undefined) edits.set(row, spec);
  }
  return edits;
}

async function deploySpecs(
  { api, terminal }: DockerCommandContext,
  project: string,
  services: readonly ServiceSpec[],
  { dryRun = false } = {},
): Promise<void> {
  const request = { namespace: project, owner: getProjectOwner(project), services, dryRun };
  const result = await sendApplyRequest(api, request);
  if (!dryRun) printChanges({ ...terminal, print: terminal.error }, result);
}

/**
 * Names the edits that the services' copied mounts, secrets and configs lack. `mounts` says what the
 * command did with the copied mounts of the project. Returns the exit code 1 if there are any edits.
 */
async function checkCopiedFiles(
  { flags, terminal }: DockerCommandContext,
  services: readonly ServiceRow[],
  project: Selection["project"],
  mounts: "deployed" | "kept",
): Promise<number> {
  if (flags.bool("dry-run")) return 0;
  const deployed = mounts === "deployed" ? project : undefined;
  let code = project && (await warnAboutEditedSecrets(terminal, project, services)) ? 1 : 0;
  for (const { spec } of services)
    if (await warnAboutEditedFiles(terminal, { spec: spec.TaskTemplate }, deployed)) code = 1;
  return code;
}

/** Starts or restarts the services, and waits for their new tasks. Returns the exit code. */
async function startServices(
  call: DockerCommandContext,
  { name: project, contents }: Selection,
  services: readonly ServiceRow[],
  action: "start" | "restart",
): Promise<number> {
  const { api, flags, terminal } = call;
  const before = await readNamespace(api, project);
  const stranded = await findStrandedServices(api, before.tasks);
  const affected = services.filter(
    (row) => action === "restart" || stranded.has(row.id) || needsStart(row, before),
  );
  report(call, affected, action);
  if (flags.bool("dry-run")) return 0;
  await setRunState(api, services, action, { graceMs: getGraceMs(call) });
  await waitForTasks(
    call,
    project,
    services,
    (tasks) => !tasks.some(isStopping) && services.every((row) => hasNewTasks(row, tasks)),
  );
  const code = await waitForServices(
    api,
    { ...terminal, print: () => undefined },
    {
      project,
      before,
      services: services.map(({ spec }) => spec.Name),
      goal: flags.bool("wait") ? "ready" : "started",
      timeoutMs: flags.int("wait-timeout", 0) * 1000,
      keepsVersions: true,
    },
  );
  if (code !== 0) return code;
  const after = await waitForTasks(call, project, services, (tasks) => !tasks.some(isStarting));
  const down = services.find(({ id }) => {
    const wasRunning = contents.tasks.some((task) => task.serviceId === id && isTaskRunning(task));
    const replicas = listNewestTasks(after.filter(({ serviceId }) => serviceId === id));
    return action === "restart" && wasRunning && replicas.length > 0 && replicas.every(isBlocked);
  });
  if (down !== undefined) terminal.error(`Service ${down.spec.Name} has stopped, and cannot start`);
  return down === undefined ? 0 : 1;
}

function isBlocked(task: TaskRow): boolean {
  return isTaskLive(task) && !hasContainerStarted(task) && task.status.error !== "";
}

function needsStart(row: ServiceRow, contents: NamespaceContents): boolean {
  return (
    row.spec.Suspended === true ||
    hasStopped(row, contents.tasks) ||
    hasExitedReplica(row, contents)
  );
}

function isStopping(task: TaskRow): boolean {
  return task.desiredState === "shutdown" && task.nodeId !== "" && isTaskRunning(task);
}

/** Reports whether the planner has refilled the slots of a service that was started. */
function hasNewTasks({ id, spec }: ServiceRow, tasks: readonly TaskRow[]): boolean {
  const { mode, options } = getServiceView(spec);
  const newest = listNewestTasks(tasks.filter(({ serviceId }) => serviceId === id));
  const stopped = newest.filter(({ isResumable }) => isResumable).length;
  if (mode.kind === "replicated") return stopped === 0 || newest.length - stopped >= mode.replicas;
  return stopped === 0 || stopped < newest.length || options.schedule !== undefined;
}

/** Reports whether a node is about to start a task, and has not reported a problem. */
function isStarting(task: TaskRow): boolean {
  const { nodeId, desiredState, status } = task;
  const isUnderway = nodeId !== "" && desiredState === "running" && status.error === "";
  return isUnderway && isTaskLive(task) && !hasContainerStarted(task);
}

/** Reports whether a service is suspended or all of its replicas have exited. */
function hasStopped({ id, spec }: ServiceRow, all: readonly TaskRow[]): boolean {
  const { isSuspended, options } = getServiceView(spec);
  const tasks = listNewestTasks(all.filter(({ serviceId }) => serviceId === id));
  if (isSuspended) return !tasks.some(isTaskRunning);
  return options.schedule === undefined && tasks.length > 0 && !tasks.some(isTaskLive);
}

function getGraceMs({ flags }: DockerCommandContext): number | undefined {
  const seconds = flags.int("timeout", 0);
  if (seconds < 0) throw new BadRequestError("--timeout must not be negative");
  return flags.has("timeout") ? seconds * 1000 : undefined;
}

function dependsOn(row: ServiceRow, other: ServiceRow): boolean {
  return row.spec.DependsOn?.some(({ Service }) => Service === other.spec.Name) === true;
}

/** Returns the selected services and all those that `leadsTo` reaches from them. */
function addRelated(
  { services, all }: Selection,
  leadsTo: (row: ServiceRow, other: ServiceRow) => boolean,
): ServiceRow[] {
  const found = new Set(services);
  for (const row of found) for (const other of all) if (leadsTo(row, other)) found.add(other);
  return [...found];
}

/** Groups services so that each one's dependencies are in earlier groups. */
export function splitIntoWaves(services: readonly ServiceRow[]): (readonly ServiceRow[])[] {
  const later = services.filter((row) => services.some((other) => dependsOn(row, other)));
  if (later.length === 0 || later.length === services.length) return [services];
  return [services.filter((row) => !later.includes(row)), ...splitIntoWaves(later)];
}

const PROGRESS_VERBS = {
  stop: "Stopping",
  start: "Starting",
  restart: "Restarting",
  kill: "Killing",
  signal: "Signaling",
  remove: "Removing",
};

/** Announces an action on standard error, as docker compose does. */
function report(
  { flags, terminal }: DockerCommandContext,
  services: readonly ServiceRow[],
  action: keyof typeof PROGRESS_VERBS,
): void {
  const verb = flags.bool("dry-run") ? `Would ${action}` : PROGRESS_VERBS[action];
  if (flags.string("progress") !== "quiet")
    for (const { spec } of services) terminal.error(`${verb} service ${spec.Name}`);
}
