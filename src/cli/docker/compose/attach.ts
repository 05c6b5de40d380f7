// The foreground mode of `compose up`.
import { sleepUnlessAborted } from "../../../api/client/index.ts";
import { type ComposeProject, isTaskLive } from "../../../api/compose/index.ts";
import { realClock } from "../../../lib/platform/index.ts";
import type { ApplyRequest, TaskRow } from "../../../model/workload/index.ts";
import type { FlagSet } from "../../flags.ts";
import type { DockerCommandContext } from "../command.ts";
import { printProjectLogs } from "./logs.ts";
import { getComposeServiceName } from "./project.ts";
import {
  hasServiceFailed,
  listServiceStates,
  POLL_INTERVAL_MS,
  type ServiceState,
} from "./wait.ts";
import { readNamespace, sendApplyRequest } from "./workload-api.ts";

/** The exit code of docker compose after an interrupt. */
const INTERRUPTED = 130;
/** How long to wait for the remaining log lines after the tasks have exited. */
const LOG_DRAIN_MS = 500;

/**
 * Follows the logs until the services exit or the user interrupts, and then stops the services.
 * Returns the exit code.
 */
export async function attachToProject(
  call: DockerCommandContext,
  project: ComposeProject,
  request: ApplyRequest,
): Promise<number> {
  const { api, flags, terminal } = call;
  const names = (request.services ?? []).map(({ Name }) => Name);
  const readStates = async (): Promise<ServiceState[]> =>
    listServiceStates(await readNamespace(api, project.name), names);
  let interrupts = 0;
  using _handler = terminal.onInterrupt(() => {
    interrupts += 1;
  });
  const only = flags.strings("attach");
  const isAttached = (key: string): boolean =>
    only.length > 0
      ? only.includes(key)
      : project.allServices[key]?.attach !== false && !flags.strings("no-attach").includes(key);
  const attached = (await readStates())
    .map(({ row }) => row)
    .filter((row) => isAttached(getComposeServiceName(row)));
  const stopLogs = new AbortController();
  const logs = printProjectLogs(call, project.name, attached, {
    follow: true,
    signal: stopLogs.signal,
  });
  try {
    let code: number | undefined;
    while (code === undefined) {
      await sleepUnlessAborted(POLL_INTERVAL_MS);
      code = interrupts > 0 ? INTERRUPTED : getExitCode(call, await readStates());
    }
    const deadline = realClock.now() + flags.int("timeout", Number.POSITIVE_INFINITY) * 1000;
    await stopServices(call, request, () => interrupts > 1 || realClock.now() >= deadline);
    await sleepUnlessAborted(LOG_DRAIN_MS);
    return code;
  } finally {
    stopLogs.abort();
    await logs;
  }
}

/** Returns the exit code if the command should end. */
function getExitCode(
  { flags, terminal }: DockerCommandContext,
  states: readonly ServiceState[],
): number | undefined {
  for (const { row, lastExit } of states) {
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
  if (failed !== undefined) {
    terminal.error(`Service ${failed.row.spec.Name} failed: ${failed.detail}`);
    return 1;
  }
  return states.every(({ state }) => state === "completed" || state === "failed") ? 0 : undefined;
}

function isAbortingExit(flags: FlagSet, key: string, isJob: boolean, { status }: TaskRow): boolean {
  const source = flags.string("exit-code-from");
  if (source !== "") return key === source;
  if (status.state === "complete") return !isJob && flags.bool("abort-on-container-exit");
  return flags.bool("abort-on-container-exit") || flags.bool("abort-on-container-failure");
}

/** Suspends the services that still have live tasks, and waits for those tasks to stop. */
async function stopServices(
  { api, terminal }: DockerCommandContext,
  request: ApplyRequest,
  isImpatient: () => boolean,
): Promise<void> {
  const listActive = async (): Promise<NonNullable<ApplyRequest["services"]>> => {
    const { tasks } = await readNamespace(api, request.namespace ?? "");
    const active = new Set(tasks.filter(isTaskLive).map(({ serviceName }) => serviceName));
    return (request.services ?? []).filter(({ Name }) => active.has(Name));
  };
  const services = (await listActive()).map((spec) => ({ ...spec, Suspended: true }));
  if (services.length === 0) return;
  terminal.error("Stopping the services. Interrupt again to return without waiting");
  await sendApplyRequest(api, { ...request, services, remove: [] });
  while (!isImpatient() && (await listActive()).length > 0)
    await sleepUnlessAborted(POLL_INTERVAL_MS);
}
