import type { Terminal } from "../../../../cli/command.ts";
import type { DockerCommand, DockerCommandContext } from "../../../../cli/docker/command.ts";
import type { DockerFlag } from "../../../../cli/docker/flags.ts";
import { FlagSet } from "../../../../cli/flags.ts";
import { realClock } from "../../../../lib/platform/index.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import type { ApplyRequest, NamespaceContents } from "../../../../model/workload/index.ts";
import {
  type ComposeProject,
  describeUnpairedSidecar,
  findDeployedImage,
  followReplacements,
  getDeploymentBasis,
  hasExitedReplica,
  isProjectObject,
  planCleanup,
  planComposeUp,
  STACK_IMAGE_LABEL,
  type TranslatedProject,
  translateProject,
} from "../../../api/compose/index.ts";
import { attachToProject } from "./attach.ts";
import { resolveImages } from "./images.ts";
import { LOG_FORMAT_FLAGS } from "./logs.ts";
import { DRY_RUN_FLAG, loadProjectFromFlags, PROJECT_FLAGS, printWarnings } from "./project.ts";
import { publishFiles } from "./publish-files.ts";
import { publishImages } from "./publish-images.ts";
import { waitForRemoval } from "./removal.ts";
import { setRunState } from "./run-state.ts";
import { isTaskRunning, waitForTasks } from "./selection.ts";
import { waitForSpareCopies } from "./spare-copies.ts";
import { listStaleJobs } from "./stale-jobs.ts";
import { findStrandedServices } from "./stranded.ts";
import { pollNamespace, waitForServices } from "./wait.ts";
import {
  checkExternalNetworks,
  printChanges,
  readClusterInventory,
  readNamespace,
  sendApplyRequest,
} from "./workload-api.ts";

const FLAGS: readonly DockerFlag[] = [
  {
    name: "detach",
    short: "d",
    kind: "bool",
    help: "Return once every service has started, instead of following the logs",
  },
  {
    name: "wait",
    kind: "bool",
    help: "Return once every service is healthy and fully updated. Implies --detach",
  },
  {
    name: "wait-timeout",
    kind: "int",
    help: "Fail if waiting takes longer than this many seconds",
  },
  { name: "build", kind: "bool", help: "Build images even if they exist" },
  { name: "no-build", kind: "bool", help: "Do not build missing images" },
  { name: "quiet-build", kind: "bool", help: "Suppress the build output" },
  {
    name: "pull",
    kind: "string",
    help: 'Look for new images: "always", "missing" or "never". By default, only for the tag latest',
  },
  {
    name: "quiet-pull",
    kind: "bool",
    help: "Accepted for compatibility; the nodes pull the images",
  },
  {
    name: "with-registry-auth",
    kind: "bool",
    help: "Send registry credentials to the nodes (default true)",
  },
  { name: "force-recreate", kind: "bool", help: "Replace tasks even if nothing changed" },
  {
    name: "always-recreate-deps",
    kind: "bool",
    help: "Replace the tasks of the named services' dependencies",
  },
  { name: "no-recreate", kind: "bool", help: "Only start and scale existing services" },
  { name: "no-deps", kind: "bool", help: "Do not deploy the dependencies of the named services" },
  { name: "no-start", kind: "bool", help: "Leave new and changed services stopped" },
  { name: "remove-orphans", kind: "bool", help: "Remove services that the files no longer define" },
  { name: "scale", kind: "strings", help: "Override a number of replicas: SERVICE=NUMBER" },
  { name: "abort-on-container-exit", kind: "bool", help: "Stop the project when a task exits" },
  { name: "abort-on-container-failure", kind: "bool", help: "Stop the project when a task fails" },
  {
    name: "exit-code-from",
    kind: "string",
    help: "Stop the project when a task exits, and return this service's exit code",
  },
  { name: "attach", kind: "strings", help: "Follow the logs of only these services" },
  { name: "no-attach", kind: "strings", help: "Do not follow the logs of these services" },
  {
    name: "attach-dependencies",
    kind: "bool",
    help: "Also follow the logs of the named services' dependencies",
  },
  {
    name: "renew-anon-volumes",
    short: "V",
    kind: "bool",
    help: "Start with empty anonymous volumes; the old ones remain as unused volumes",
  },
  {
    name: "timeout",
    short: "t",
    kind: "int",
    help: "Seconds to wait for the tasks to stop when the command ends",
  },
  { name: "timestamps", kind: "bool", help: "Show timestamps" },
  { name: "yes", short: "y", kind: "bool", help: "Accepted for compatibility; nothing prompts" },
];

const CONFLICTING_FLAGS = [
  ["build", "no-build"],
  ["force-recreate", "no-recreate"],
  ["always-recreate-deps", "no-recreate"],
  ["renew-anon-volumes", "no-recreate"],
  ["wait", "no-start"],
  ...["abort-on-container-exit", "abort-on-container-failure", "exit-code-from", "attach"].flatMap(
    (name) => [
      ["detach", name],
      ["wait", name],
    ],
  ),
];
const RESOLVE_MODES = new Map([
  ["always", "always"],
  ["policy", "policy"],
  ["missing", "changed"],
  ["never", "never"],
] as const);

export const composeUpCommand: DockerCommand = {
  usage: "compose up [OPTIONS] [SERVICE...]",
  writes: true,
  help: "Create or update the services of a project\n\nWithout --detach, the command follows the logs, and an interrupt stops the services.",
  flags: [...PROJECT_FLAGS, DRY_RUN_FLAG, ...FLAGS, ...LOG_FORMAT_FLAGS],
  async execute(call) {
    const { api, flags } = call;
    const conflict = CONFLICTING_FLAGS.find((names) => names.every((name) => flags.has(name)));
    if (conflict !== undefined)
      throw new BadRequestError(`--${conflict.join(" and --")} cannot be combined`);
    const isQuiet = flags.string("progress") === "quiet";
    const terminal = isQuiet ? { ...call.terminal, print: () => undefined } : call.terminal;
    const project = await loadProjectFromFlags(call);
    const { request, workload, before } = await planDeployment({ ...call, terminal }, project);
    const dryRun = flags.bool("dry-run");
    const basis = getDeploymentBasis(workload, before);
    const applied = await sendApplyRequest(api, { ...request, dryRun }, workload, basis);
    printChanges(terminal, applied, dryRun);
    if (dryRun || flags.bool("no-start")) return 0;
    const deployed = await pollNamespace(api, terminal, project.name);
    await startExitedReplicas({ ...call, terminal }, request, before, deployed);
    const cleanup = planCleanup(project.name, deployed);
    if (cleanup.remove?.length) printChanges(terminal, await sendApplyRequest(api, cleanup));
    const orphans = before.tasks.filter(
      (task) => isTaskRunning(task) && !deployed.services.some(({ id }) => id === task.serviceId),
    );
    if (orphans.length > 0) await waitForRemoval(call, project.name, orphans);
    if (!flags.bool("detach") && !flags.bool("wait"))
      return attachToProject(call, project, { request, before, applied: applied.objects });
    const services = (request.services ?? []).map(({ Name }) => Name);
    const timeoutMs = flags.int("wait-timeout", 0) * 1000;
    const deadline = timeoutMs > 0 ? realClock.now() + timeoutMs : Number.POSITIVE_INFINITY;
    const goal = flags.bool("wait") ? "ready" : "started";
    const code = await waitForServices(api, terminal, {
      project: project.name,
      before,
      services,
      applied: applied.objects,
      goal,
      timeoutMs,
    });
    if (code !== 0) return code;
    const renamed = deployed.services
      .filter(({ successors }) => successors?.every((name) => services.includes(name)))
      .flatMap(({ id }) => deployed.tasks.filter(({ serviceId }) => serviceId === id));
    if (goal === "ready" && renamed.length > 0) await waitForRemoval(call, project.name, renamed);
    await waitForSpareCopies(api, terminal, request.services ?? []);
    // Surplus and replaced replicas serve requests until they stop. Only --wait follows an update.
    const stoppingStates = goal === "ready" ? ["remove", "shutdown"] : ["remove"];
    if (before.tasks.length > 0)
      await waitForTasks(
        call,
        project.name,
        deployed.services.filter(({ spec }) => services.includes(spec.Name)),
        (tasks) =>
          realClock.now() >= deadline ||
          !tasks.some((task) => stoppingStates.includes(task.desiredState) && isTaskRunning(task)),
      );
    return goal === "ready" ? checkSidecars(terminal, deployed, services) : 0;
  },
};

export const composeScaleCommand: DockerCommand = {
  usage: "compose scale [OPTIONS] SERVICE=NUMBER...",
  writes: true,
  help: "Set the number of replicas of services\n\nThis runs up --detach --scale for the services, so it also applies changes to their files.",
  flags: [...PROJECT_FLAGS, DRY_RUN_FLAG, ...FLAGS.filter(({ name }) => name === "no-deps")],
  execute(call) {
    const args = call.args.map((text) => parseScaleEntry(text)[0]);
    const values = new Map(call.flags.values).set("scale", call.args).set("detach", true);
    return composeUpCommand.execute({ ...call, args, flags: new FlagSet({ values, rest: args }) });
  },
};

interface Deployment {
  readonly request: ApplyRequest;
  readonly workload: TranslatedProject;
  readonly before: NamespaceContents;
}

/** Builds and resolves the images, and returns the request that deploys the project. */
export async function planDeployment(
  call: DockerCommandContext,
  project: ComposeProject,
  { isOneOff = false }: { readonly isOneOff?: boolean } = {},
): Promise<Deployment> {
  const { api, flags, terminal, args } = call;
  const isDryRun = flags.bool("dry-run");
  const [, resolve] =
    [...RESOLVE_MODES].find(([name]) => name === flags.string("pull", "policy")) ?? [];
  if (resolve === undefined) throw new BadRequestError("--pull must be always, missing or never");
  for (const key of [
    flags.string("exit-code-from"),
    ...flags.strings("attach"),
    ...flags.strings("no-attach"),
  ])
    if (key !== "") checkServiceExists(project, key);
  const workload = await translateProject(project, {
    services: args,
    skipsDependencies: flags.bool("no-deps"),
    scale: parseScale(flags, project),
  });
  printWarnings(terminal, workload.warnings);
  if (workload.services.length === 0)
    throw new BadRequestError("No service is selected; define one, or enable one with --profile");
  const current = await readNamespace(api, project.name);
  const inventory = await readClusterInventory(api);
  const { nodes, networks, localNodeId: id } = inventory;
  checkExternalNetworks(workload, networks);
  const resolved = await resolveImages(call, workload, {
    supportsDeliveries: true,
    resolve,
    requiresNewest: resolve === "always",
    named: args,
    build: flags.bool("build") ? "always" : flags.bool("no-build") ? "never" : "missing",
    sendsAuth: flags.bool("with-registry-auth", true),
    isDryRun,
    isQuiet: flags.bool("quiet-build"),
    deployed: new Map(
      workload.services.flatMap(({ spec }) => {
        const reference = findDeployedImage(spec, current);
        const tag = spec.Labels[STACK_IMAGE_LABEL] ?? "";
        return reference === undefined ? [] : [[spec.Name, { tag, reference }] as const];
      }),
    ),
  });
  const delivery = {
    current,
    isDryRun,
    forced: flags.bool("force-recreate") ? args : undefined,
  };
  const images = await publishImages(call, workload, resolved, delivery);
  const nodeCount = nodes.length;
  const published = await publishFiles(call, workload, { ...delivery, images, nodeCount });
  const lifecycle = {
    current: {
      ...current,
      services: current.services.filter((row) => isProjectObject(project.name, row)),
    },
    named: args,
    recreate: getRecreateMode(flags),
    recreatesDependencies: flags.bool("always-recreate-deps"),
    skipsExited: true,
    staleJobs: await listStaleJobs(published, current),
    skipsStart: flags.bool("no-start"),
  };
  const plan = planComposeUp(published, {
    ...lifecycle,
    images,
    localNode: { id, name: nodes.find((node) => node.id === id)?.hostname || id },
    nodeCount,
    isOneOff,
    volumeRenewal: flags.bool("renew-anon-volumes") ? realClock.wall().toString(36) : undefined,
    removesOrphans:
      flags.bool("remove-orphans") ||
      /^(1|true)$/i.test(project.variables["COMPOSE_REMOVE_ORPHANS"] ?? ""),
  });
  printWarnings(terminal, plan.warnings);
  const request = await followReplacements(workload, plan.request, {
    ...lifecycle,
    dryRun: async (each) =>
      (await sendApplyRequest(api, { ...each, dryRun: true }, workload)).objects,
  });
  return { request, workload, before: current };
}

/** Starts the replicas that had exited or were lost, and that the deployment has not replaced. */
async function startExitedReplicas(
  { api, terminal }: DockerCommandContext,
  request: ApplyRequest,
  before: NamespaceContents,
  after: NamespaceContents,
): Promise<void> {
  const stranded = await findStrandedServices(api, after.tasks);
  const exited = after.services.filter(
    (row) =>
      request.services?.some(({ Name }) => Name === row.spec.Name) &&
      (stranded.has(row.id) || (hasExitedReplica(row, before) && hasExitedReplica(row, after))),
  );
  for (const { spec } of exited) terminal.print(`Starting service ${spec.Name}`);
  await setRunState(api, exited, "start");
}

/** Returns the exit code 1 if one of the services is, or has, a sidecar with unpaired replicas. */
function checkSidecars(
  terminal: Terminal,
  { services }: NamespaceContents,
  names: readonly string[],
): number {
  const specs = services.map(({ spec }) => spec).filter(({ Suspended }) => !Suspended);
  const errors = specs.flatMap((spec) => {
    const pair = [spec.Name, spec.TaskTemplate.NetworkOwner?.Service ?? ""];
    const isNamed = pair.some((name) => names.includes(name));
    const mismatch = isNamed ? describeUnpairedSidecar(spec, specs) : undefined;
    return mismatch === undefined ? [] : [`Service ${spec.Name} is not ready: ${mismatch}`];
  });
  for (const error of errors) terminal.error(error);
  return errors.length === 0 ? 0 : 1;
}

function getRecreateMode(flags: FlagSet): "always" | "changed" | "never" {
  if (flags.bool("no-recreate")) return "never";
  return flags.bool("force-recreate") || flags.bool("renew-anon-volumes") ? "always" : "changed";
}

function parseScale(flags: FlagSet, project: ComposeProject): ReadonlyMap<string, number> {
  const scale = new Map(flags.strings("scale").map(parseScaleEntry));
  for (const key of scale.keys()) checkServiceExists(project, key);
  return scale;
}

function parseScaleEntry(text: string): readonly [string, number] {
  const [, key, count] = /^(.+)=(\d{1,9})$/.exec(text) ?? [];
  if (key === undefined)
    throw new BadRequestError(`--scale must be SERVICE=NUMBER, not ${JSON.stringify(text)}`);
  return [key, Number(count)];
}

function checkServiceExists({ document }: ComposeProject, key: string): void {
  if (!Object.hasOwn(document.services ?? {}, key))
    throw new BadRequestError(`no such service: ${key}`);
}
