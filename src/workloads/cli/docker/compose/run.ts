import { randomBytes } from "node:crypto";
import { resolve } from "node:path";
import { sleepUnlessAborted } from "../../../../api/client/index.ts";
import type { DockerCommand, DockerCommandContext } from "../../../../cli/docker/command.ts";
import type { DockerFlag } from "../../../../cli/docker/flags.ts";
import { FlagSet } from "../../../../cli/flags.ts";
import { realClock } from "../../../../lib/platform/index.ts";
import { assert } from "../../../../lib/util/assert.ts";
import { runInBackground } from "../../../../lib/util/async/background.ts";
import { BadRequestError, getErrorMessage } from "../../../../lib/util/errors.ts";
import { splitShellWords } from "../../../../lib/util/shell.ts";
import {
  type ApplyRequest,
  isOneOff,
  isProcessImage,
  STACK_SERVICE_LABEL,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import {
  ComposeError,
  type ComposeProject,
  getServiceProgress,
  hasContainerStarted,
  isTaskLive,
  listDependencies,
  loadComposeProject,
  planOneOff,
} from "../../../api/compose/index.ts";
import { openHttpStream, runTaskAction } from "../stream-api.ts";
import { resolveVariables, runSession } from "../task-session.ts";
import { chooseStreams, PROGRAM_FLAGS } from "./exec.ts";
import {
  createFileSystemLoaderHost,
  DRY_RUN_FLAG,
  getComposeServiceName,
  getProjectOptions,
  listProjectFlagsWithout,
  loadProjectFromFlags,
} from "./project.ts";
import { composeUpCommand, planDeployment } from "./up.ts";
import { POLL_INTERVAL_MS, pollNamespace, waitForServices } from "./wait.ts";
import { printChanges, readNamespace, sendApplyRequest } from "./workload-api.ts";

/** How long a task may wait for the same reason before the reason is printed. */
const QUIET_WAIT_MS = 3000;
/** The exit code of docker compose after an interrupt. */
const INTERRUPTED = 130;
/** The number of interrupts after which a command that ignores them is killed. */
const KILLING_INTERRUPT = 3;

/** The path under which the loader reads the override file. */
const OVERRIDE_PATH = "/flags of compose run";

const FLAGS: readonly DockerFlag[] = [
  { name: "rm", kind: "bool", help: "Remove the job when it ends" },
  { name: "no-deps", kind: "bool", help: "Do not start the service's dependencies" },
  { name: "name", kind: "string", help: "Name of the job, after the project's prefix" },
  { name: "entrypoint", kind: "string", mayBeEmpty: true, help: "Override the entry point" },
  { name: "env-from-file", kind: "strings", help: "Read environment variables from a file" },
  { name: "label", short: "l", kind: "strings", help: "Add or override a container label" },
  { name: "volume", short: "v", kind: "strings", help: "Mount a volume or directory" },
  { name: "publish", short: "p", kind: "strings", help: "Publish a port" },
  { name: "service-ports", short: "P", kind: "bool", help: "Publish the service's ports" },
  { name: "use-aliases", kind: "bool", help: "Answer to the service's names on its networks" },
  { name: "cap-add", kind: "strings", help: "Add Linux capabilities" },
  { name: "cap-drop", kind: "strings", help: "Drop Linux capabilities" },
  { name: "build", kind: "bool", help: "Build images even if they exist" },
  { name: "pull", kind: "string", help: "When to resolve tags to digests, as for up" },
  { name: "quiet", short: "q", kind: "bool", help: "Print only the command's output and errors" },
  { name: "quiet-build", kind: "bool", help: "Suppress the build output" },
  {
    name: "quiet-pull",
    kind: "bool",
    help: "Accepted for compatibility; the nodes pull the images",
  },
  { name: "remove-orphans", kind: "bool", help: "Remove services that the files no longer define" },
];

export const composeRunCommand: DockerCommand = {
  usage: "compose run [OPTIONS] SERVICE [COMMAND] [ARG...]",
  writes: true,
  help: "Run a one-off command in a new task of a service\n\nThe task has the service's volumes, networks, secrets and placement, but not its ports.",
  flags: [...listProjectFlagsWithout("p"), DRY_RUN_FLAG, ...PROGRAM_FLAGS, ...FLAGS],
  hasRawOutput: true,
  async execute(call) {
    const { args, flags } = call;
    const [key = ""] = args;
    if (flags.strings("file").includes("-"))
      throw new BadRequestError("run passes standard input to the command; give --file a path");
    const deployment = toDeploymentCall(call, [key]);
    const project = await loadProjectFromFlags(deployment);
    const overridden = await loadProjectWithOverrides(call, project, args);
    if (!flags.bool("detach") && isProcessImage(project.document.services?.[key]?.image ?? ""))
      throw new BadRequestError(
        'run cannot attach to a task with the image "process". Add --detach, or use compose exec -T',
      );
    const code = flags.bool("no-deps") ? 0 : await startDependencies(call, project, key);
    if (code !== 0) return code;
    const request = await createJob(call, overridden, key);
    if (flags.bool("dry-run")) return 0;
    const name = request.services?.[0]?.Name ?? "";
    // If one of these steps fails, the command may still be running. With --rm, the leader removes
    // the job once it has ended.
    const task = await waitForTask(call, project.name, name);
    if (task !== undefined && flags.bool("detach")) {
      call.terminal.print(name);
      return 0;
    }
    const exitCode = task === undefined ? INTERRUPTED : await attach(call, task);
    if (task === undefined || flags.bool("rm")) await removeJob(call, request);
    return exitCode;
  },
};

/** Returns the context for the steps of `up`. Their progress goes to standard error. */
function toDeploymentCall(
  call: DockerCommandContext,
  args: readonly string[],
  ...switches: readonly string[]
): DockerCommandContext {
  const { flags, terminal } = call;
  const isQuiet = flags.bool("quiet") || flags.string("progress") === "quiet";
  const print = (line: string): void => (isQuiet ? undefined : terminal.error(line));
  const write = (text: string | Uint8Array): void => print(String(text).trimEnd());
  const values = new Map([...flags.values, ...switches.map((name) => [name, true] as const)]);
  const context = { terminal: { ...terminal, print, write }, args };
  return { ...call, ...context, flags: new FlagSet({ values, rest: args }) };
}

/** Deploys a service's dependencies and waits for their conditions. Returns the exit code. */
async function startDependencies(
  call: DockerCommandContext,
  { name, document }: ComposeProject,
  key: string,
): Promise<number> {
  const { services = {} } = document;
  const dependencies = listDependencies(services[key] ?? {}, "compose").filter((each) =>
    Object.hasOwn(services, each.key),
  );
  if (dependencies.length === 0) return 0;
  const deployment = toDeploymentCall(
    call,
    dependencies.map((each) => each.key),
    "detach",
  );
  const before = await readNamespace(call.api, name);
  const code = await composeUpCommand.execute(deployment);
  if (code !== 0 || call.flags.bool("dry-run")) return code;
  const awaited = dependencies
    .filter(({ condition, isRequired }) => isRequired && condition !== "service_started")
    .map((each) => each.key);
  const deployed = await pollNamespace(call.api, call.terminal, name);
  return waitForServices(call.api, deployment.terminal, {
    project: name,
    before,
    services: deployed.services
      .filter((row) => !isOneOff(row.spec) && awaited.includes(getComposeServiceName(row)))
      .map(({ spec }) => spec.Name),
    goal: "ready",
    timeoutMs: 0,
  });
}

/** Creates the job, with the networks, secrets and volumes that it needs. Returns the request. */
async function createJob(
  call: DockerCommandContext,
  project: ComposeProject,
  key: string,
): Promise<ApplyRequest> {
  const { api, flags } = call;
  const deployment = toDeploymentCall(call, [key], "no-deps");
  const { request: whole, workload } = await planDeployment(deployment, project, {
    isOneOff: true,
  });
  const service = whole.services?.find(({ Labels }) => Labels[STACK_SERVICE_LABEL] === key);
  assert(service !== undefined, "the plan contains the named service");
  const name = flags.has("name")
    ? `${project.name}_${flags.string("name")}`
    : `${service.Name.slice(0, 50)}-run-${randomBytes(4).toString("hex")}`;
  const request = planOneOff(whole, service, {
    name,
    isRemoved: flags.bool("rm"),
    usesAliases: flags.bool("use-aliases"),
    client: flags.bool("detach") ? undefined : chooseStreams(flags),
  });
  const plan = await sendApplyRequest(api, { ...request, dryRun: true }, workload);
  if (
    plan.objects.some(
      (one) => one.kind === "service" && one.name === name && one.action !== "create",
    )
  )
    throw new BadRequestError(`The name ${name} is already in use by a service`);
  const isDryRun = flags.bool("dry-run");
  printChanges(
    deployment.terminal,
    isDryRun ? plan : await sendApplyRequest(api, request, workload),
    isDryRun,
  );
  return request;
}

async function removeJob(
  { api }: DockerCommandContext,
  { namespace = "", services = [] }: ApplyRequest,
): Promise<void> {
  const remove = services.map(({ Name }) => ({ kind: "service" as const, name: Name }));
  await sendApplyRequest(api, { namespace, remove });
}

/**
 * Waits until the job's task is ready for its client, or has started if it runs in the background.
 * Returns `undefined` after an interrupt, and rejects if the task cannot start.
 */
async function waitForTask(
  { api, flags, terminal }: DockerCommandContext,
  project: string,
  name: string,
): Promise<TaskRow | undefined> {
  const interrupt = new AbortController();
  using _handler = terminal.onInterrupt(() => interrupt.abort());
  let reason = { text: "", printAt: 0 };
  while (!interrupt.signal.aborted) {
    const { services, tasks } = await pollNamespace(api, terminal, project);
    const service = services.find(({ spec }) => spec.Name === name);
    if (service === undefined) throw new BadRequestError(`The job ${name} was removed`);
    const task = tasks.find(({ serviceId }) => serviceId === service.id);
    const isReady = !flags.bool("detach") && task?.status.state === "starting";
    if (task !== undefined && (isReady || hasContainerStarted(task))) return task;
    if (task !== undefined && !isTaskLive(task))
      throw new BadRequestError(`Failed to start ${name}: ${task.status.error}`);
    const { detail } = getServiceProgress(service, tasks);
    if (detail !== reason.text) reason = { text: detail, printAt: realClock.now() + QUIET_WAIT_MS };
    if (detail !== "" && realClock.now() >= reason.printAt) {
      terminal.error(`${name} is waiting: ${detail}`);
      reason.printAt = Number.POSITIVE_INFINITY;
    }
    await sleepUnlessAborted(POLL_INTERVAL_MS);
  }
  return undefined;
}

/** Starts the task's container, forwards signals to it, and returns its exit code. */
async function attach(
  { api, flags, terminal }: DockerCommandContext,
  { id }: TaskRow,
): Promise<number> {
  const { stdin, tty } = chooseStreams(flags);
  // A program that reads from a terminal would wait forever for a client that has died.
  const action = { kind: "run", stdin, endsWithClient: tty && flags.bool("rm") } as const;
  const stream = await openHttpStream(api.client, { taskId: id, action });
  let interrupts = 0;
  const onInterrupt = (received: string): void => {
    interrupts += 1;
    const signal = interrupts < KILLING_INTERRUPT ? received : "SIGKILL";
    runInBackground(runTaskAction(api.client, id, { kind: "signal", signal }), (error) =>
      terminal.error(`Failed to send ${signal}: ${getErrorMessage(error)}`),
    );
  };
  return runSession(stream, { stdin, tty, onInterrupt }, terminal);
}

// Expresses the flags of `compose run` as an override file, so that they have the same syntax and
// the same checks as the keys of a Compose file.

/** Loads the project in which the service `key` has the command and flags of `compose run`. */
async function loadProjectWithOverrides(
  call: DockerCommandContext,
  project: ComposeProject,
  [key = "", ...command]: readonly string[],
): Promise<ComposeProject> {
  const host = createFileSystemLoaderHost(call.terminal);
  const override = Buffer.from(formatOverride(call, project, key, command));
  const readFile = async (path: string) =>
    path === OVERRIDE_PATH ? override : host.readFile(path);
  return loadComposeProject(
    { ...host, readFile },
    {
      ...getProjectOptions(call),
      files: [...project.paths, OVERRIDE_PATH],
      name: project.name,
      profiles: call.flags.strings("profile"),
      services: [key],
    },
  ).catch(rethrowAsFlagError);
}

/** Removes the override file's lines from an error, because the user has never seen that file. */
function rethrowAsFlagError(error: unknown): never {
  if (!(error instanceof ComposeError)) throw error;
  throw new ComposeError(
    error.diagnostics.map((each) =>
      each.file.endsWith(OVERRIDE_PATH.slice(1)) ? { ...each, file: "compose run", line: 0 } : each,
    ),
  );
}

function formatOverride(
  { flags, terminal }: DockerCommandContext,
  { document }: ComposeProject,
  key: string,
  command: readonly string[],
): string {
  const volumes = flags
    .strings("volume")
    .map((text) => text.replace(/^\.[^:]*(?=:)/, (path) => resolve(path)));
  const undeclared = volumes
    .flatMap((text) => /^\w[\w.-]*(?=:)/.exec(text) ?? [])
    .filter((name) => !Object.hasOwn(document.volumes ?? {}, name));
  const hasEntrypoint = flags.has("entrypoint");
  const values = {
    // As in Docker, a new entry point does not get the service's usual arguments.
    command: command.length > 0 || hasEntrypoint ? command : undefined,
    entrypoint: hasEntrypoint ? splitShellWords(flags.string("entrypoint")) : undefined,
    user: flags.string("user") || undefined,
    working_dir: flags.string("workdir") || undefined,
    environment: omitIfEmpty(resolveVariables(flags.strings("env"), terminal)),
    env_file: omitIfEmpty(flags.strings("env-from-file").map((path) => resolve(path))),
    labels: omitIfEmpty(flags.strings("label")),
    cap_add: omitIfEmpty(flags.strings("cap-add")),
    cap_drop: omitIfEmpty(flags.strings("cap-drop")),
    volumes: omitIfEmpty(volumes),
  };
  const lines = Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}: ${quote(value)}`],
  );
  const ports = quote(flags.strings("publish"));
  lines.push(`ports: ${flags.bool("service-ports") ? "" : "!override "}${ports}`);
  const external = Object.fromEntries(undeclared.map((name) => [name, { external: true }]));
  return `services:\n  ${quote(key)}:\n    ${lines.join("\n    ")}\nvolumes: ${quote(external)}\n`;
}

function omitIfEmpty(list: readonly string[]): readonly string[] | undefined {
  return list.length === 0 ? undefined : list;
}

/** Formats a value as YAML in which no variable is interpolated. */
function quote(value: unknown): string {
  return JSON.stringify(value).replaceAll("$", () => "$$");
}
