// The foreground mode of `compose up`.

import { sleepUnlessAborted } from "../../../../api/client/index.ts";
import { failCommand } from "../../../../cli/command-helpers.ts";
import type { DockerCommandContext } from "../../../../cli/docker/command.ts";
import type { FlagSet } from "../../../../cli/flags.ts";
import { realClock } from "../../../../lib/platform/index.ts";
import type {
  AppliedObject,
  ApplyRequest,
  NamespaceContents,
  ServiceRow,
  TaskRow,
} from "../../../../model/workload/index.ts";
import {
  type ComposeProject,
  hasContainerStarted,
  isTargeted,
  isTaskLive,
  listNewestTasks,
} from "../../../api/compose/index.ts";
import { printProjectLogs } from "./logs.ts";
import { getComposeServiceName } from "./project.ts";
import { setRunState } from "./run-state.ts";
import {
  describeInterruption,
  hasServiceFailed,
  listServiceStates,
  POLL_INTERVAL_MS,
  pollNamespace,
  type ServiceState,
} from "./wait.ts";
import { sendApplyRequest } from "./workload-api.ts";

/** The exit code of docker compose after an interrupt. */
const INTERRUPTED = 130;
/** How long to wait for the remaining log lines after the tasks have exited. */
const LOG_DRAIN_MS = 500;

interface AppliedDeployment {
  readonly request: ApplyRequest;
  readonly before: NamespaceContents;
  readonly applied: readonly AppliedObject[];
}

/**
 * Follows the logs until the named services exit or the user interrupts, and then stops those
 * services. Their dependencies keep running, as in docker compose. If another deployment supersedes
 * this one before it is ready, fails and stops nothing. Returns the exit code.
 */
export async function attachToProject(
  call: DockerCommandContext,
  project: ComposeProject,
  { request, before, applied }: AppliedDeployment,
): Promise<number> {
  const { api, args, flags, terminal } = call;
  const names = (request.services ?? []).map(({ Name }) => Name);
  const read = (): Promise<NamespaceContents> => pollNamespace(api, terminal, project.name);
  let interrupts = 0;
  using _handler = terminal.onInterrupt(() => {
    interrupts += 1;
  });
  const only = flags.strings("attach");
  const isAttached = (key: string): boolean =>
    only.length > 0
      ? only.includes(key)
      : project.allServices[key]?.attach !== false &&
        !flags.strings("no-attach").includes(key) &&
        (flags.bool("attach-dependencies") || isTargeted(key, { named: args }));
  const first = await read();
  const rows = listServiceStates(first, names, before).map(({ row }) => row);
  const attached = rows.filter((row) => isAttached(getComposeServiceName(row)));
  const stopLogs = new AbortController();
  const logs = printProjectLogs(call, project.name, attached, {
    follow: true,
    signal: stopLogs.signal,
  });
  try {
    let code: number | undefined;
    const awaited = new Set(names);
    while (code === undefined) {
      await sleepUnlessAborted(POLL_INTERVAL_MS);
      const contents = await read();
      const states = listServiceStates(contents, names, before);
      // Removed services do not count, because `down` is a regular way to end this command.
      const services = states.map(({ row }) => row.spec.Name).filter((name) => awaited.has(name));
      const interruption = describeInterruption(contents, { services, applied, before });
      if (interruption !== undefined) return failCommand(terminal, interruption);
      for (const { row, state } of states)
        if (state === "ready" || state === "completed") awaited.delete(row.spec.Name);
      code = interrupts > 0 ? INTERRUPTED : getExitCode(call, states);
    }
    const source = rows.find(
      (row) => getComposeServiceName(row) === flags.string("exit-code-from"),
    );
    const atAbort = await read();
    const deadline = realClock.now() + flags.int("timeout", Number.POSITIVE_INFINITY) * 1000;
    const targets = rows.filter((row) => isTargeted(getComposeServiceName(row), { named: args }));
    const change = describeInterruption(atAbort, { services: names, applied, before });
    await stopServices(call, request, targets, {
      isOutdated: change !== undefined,
      isImpatient: () => interrupts > 1 || realClock.now() >= deadline,
    });
    await sleepUnlessAborted(LOG_DRAIN_MS);
    if (source === undefined || interrupts > 0) return code;
    const [state] = listServiceStates(atAbort, [source.spec.Name], before);
    if (state?.lastExit !== undefined) return state.lastExit.status.exitCode ?? 1;
    return getStopExitCode(source, await read()) ?? code;
  } finally {
    stopLogs.abort();
    await logs;
  }
}

/** Returns the exit code with which a running service reacted to being stopped. */
function getStopExitCode({ id }: ServiceRow, { tasks }: NamespaceContents): number | undefined {
  const task = listNewestTasks(tasks).find(({ serviceId }) => serviceId === id);
  return task && !isTaskLive(task) && hasContainerStarted(task) ? task.status.exitCode : undefined;
}

/** Returns the exit code if the command should end. */
function getExitCode(
  { args, flags, terminal }: DockerCommandContext,
  states: readonly ServiceState[],
): number | undefined {
  const watched = states.filter(({ row }) =>
    isTargeted(getComposeServiceName(row), { named: args }),
  );
  for (const { row, lastExit } of watched) {
    if (
      lastExit === undefined ||
      !isAbortingExit(flags, getComposeServiceName(row), row.job !== undefined, lastExit)
    )
      continue;
    const code = lastExit.status.exitCode ?? 1;
    terminal.error(`${getComposeServiceName(row)} exited with code ${code}`);
    return code;
  }
  const failed = states.find((each) => hasServiceFailed(each, states, "started"));
  if (failed !== undefined)
    return failCommand(terminal, `Service ${failed.row.spec.Name} failed: ${failed.detail}`);
  return watched.every(({ state }) => state === "completed" || state === "failed") ? 0 : undefined;
}

function isAbortingExit(flags: FlagSet, key: string, isJob: boolean, { status }: TaskRow): boolean {
  const source = flags.string("exit-code-from");
  if (key === source) return true;
  const abortsOnFailure = flags.bool("abort-on-container-failure");
  const abortsOnExit = flags.bool("abort-on-container-exit") || (source !== "" && !abortsOnFailure);
  return status.state === "complete" ? abortsOnExit && !isJob : abortsOnExit || abortsOnFailure;
}

/** Suspends those of `rows` that still have live tasks, and waits for the tasks to stop. */
async function stopServices(
  { api, terminal }: DockerCommandContext,
  request: ApplyRequest,
  rows: readonly ServiceRow[],
  { isOutdated, isImpatient }: { readonly isOutdated: boolean; isImpatient(): boolean },
): Promise<void> {
  const listActive = async (): Promise<readonly ServiceRow[]> => {
    const { services, tasks } = await pollNamespace(api, terminal, request.namespace ?? "");
    const liveIds = new Set(tasks.filter(isTaskLive).map(({ serviceId }) => serviceId));
    return services.filter(({ id }) => liveIds.has(id) && rows.some((row) => row.id === id));
  };
  const active = await listActive();
  if (active.length === 0) return;
  terminal.error("Stopping the services. Interrupt again to return without waiting");
  const services = (request.services ?? [])
    .filter(({ Name }) => active.some(({ spec }) => spec.Name === Name))
    .map((spec) => ({ ...spec, Suspended: true }));
  // Every leader accepts the request, but an outdated one would undo the later change.
  if (isOutdated) await setRunState(api, active, "stop");
  else await sendApplyRequest(api, { ...request, services, remove: [] });
  while (!isImpatient() && (await listActive()).length > 0)
    await sleepUnlessAborted(POLL_INTERVAL_MS);
}
