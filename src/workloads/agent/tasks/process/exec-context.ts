import type {
  ProcessContext,
  ProcessRestrictions,
  UserAccount,
  UserDatabase,
} from "../../../../lib/platform/index.ts";
import {
  buildTaskName,
  type ContainerSpec,
  isProcessUlimit,
  type NodeDescription,
  type PortConfig,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import { buildGenericResourceEnv } from "../docker/container.ts";
import { TaskError } from "../errors.ts";
import { type ExpandedSpec, expandTaskSpec, getContainerSpec } from "../expand-spec.ts";
import type { TaskAssignment } from "../interfaces.ts";
import { listSecretAndConfigFiles, type TaskFileStore } from "../task-files.ts";
import { getProcessId } from "./record.ts";
import { findFirstDeclaredPort } from "./sandboxes.ts";

/**
 * Variables that a process inherits from the agent: paths, user and locale. None of them holds a
 * secret.
 */
const INHERITED_VARIABLES = [
  "PATH",
  "HOME",
  "USER",
  "LOGNAME",
  "SHELL",
  "LANG",
  "LC_ALL",
  "LC_CTYPE",
  "TZ",
  "TMPDIR",
];

export interface ExecContextOptions {
  readonly accounts: UserDatabase;
  readonly taskFiles: TaskFileStore;
  /** The default working directory. */
  readonly workingDirectory: string;
  /** The agent's own environment. */
  readonly env: Readonly<Record<string, string | undefined>>;
  node(): Promise<NodeDescription>;
}

/** The execution context of a task's process and of its health checks, probes and hooks. */
export interface ExecContext extends ProcessContext {
  readonly env: Readonly<Record<string, string>>;
}

/**
 * Expands a process's spec and builds its execution context. `ownPorts` lists the task's ports if
 * the task consists of a single process. Throws `TaskError` if required data is missing or the user
 * is not allowed.
 */
export async function buildExecContext(
  work: TaskAssignment,
  ownPorts: readonly PortConfig[],
  { accounts, taskFiles, env: own, workingDirectory, node }: ExecContextOptions,
): Promise<{ readonly context: ExecContext; readonly expansion: ExpandedSpec }> {
  const { task, run } = work;
  const spec = getContainerSpec(work);
  const { VolumeGroup } = task.spec;
  const groups = [...(spec.Groups ?? []), ...(VolumeGroup === undefined ? [] : [`${VolumeGroup}`])];
  const agentUid = taskFiles.fixedOwner?.uid ?? 0;
  const findUser = (name: string): Promise<UserAccount> => accounts.find(name, groups);
  const named = spec.User ? await findUser(spec.User.replace(/^:/, `${agentUid}:`)) : undefined;
  const user = named ?? (groups.length === 0 ? undefined : await findUser(String(agentUid)));
  if (spec.RunAsNonRoot === true && (user?.uid ?? agentUid) === 0)
    throw new TaskError("the process must not run as root, but it would; set another user");
  const id = getProcessId(work);
  const defaults = buildDefaultEnvironment({
    own,
    ports: run?.sandbox.ports ?? ownPorts,
    mainPort: run === undefined ? ownPorts[0] : findFirstDeclaredPort({ ...work, run }),
    user: named,
    files:
      listSecretAndConfigFiles(spec).length === 0 ? undefined : await taskFiles.getDirectory(id),
  });
  const expansion = expandTaskSpec(work, await node(), defaults);
  const context = {
    env: buildProcessEnvironment(task, expansion, { defaults, id }),
    workingDirectory: spec.Dir || workingDirectory,
    user,
    restrictions: getRestrictions(spec),
  };
  return { context, expansion };
}

/**
 * Marks all secret and config references in the environment as optional, so that probes keep
 * working after a secret or config is deleted.
 */
export function markEnvSourcesOptional(work: TaskAssignment): TaskAssignment {
  if (work.run === undefined) return work;
  const EnvSources = (work.run.spec.EnvSources ?? []).map((source) =>
    source.Data === undefined ? source : { ...source, Data: { ...source.Data, Optional: true } },
  );
  return { ...work, run: { ...work.run, spec: { ...work.run.spec, EnvSources } } };
}

function getRestrictions(spec: ContainerSpec): ProcessRestrictions | undefined {
  const {
    Ulimits: limits = [],
    CapabilityAdd: capabilityAdd = [],
    CapabilityDrop: capabilityDrop = [],
  } = spec;
  const noNewPrivileges = spec.Privileges?.NoNewPrivileges === true;
  const ulimits = limits
    .filter(isProcessUlimit)
    .map(({ Name: name, Soft: soft, Hard: hard }) => ({ name, soft, hard }));
  return ulimits.length + capabilityAdd.length + capabilityDrop.length === 0 && !noNewPrivileges
    ? undefined
    : { ulimits, capabilityAdd, capabilityDrop, noNewPrivileges };
}

interface ProcessEnvironmentOptions {
  /** The agent's environment. */
  readonly own: Readonly<Record<string, string | undefined>>;
  readonly ports: readonly PortConfig[];
  /** The port that is passed to the process in the `PORT` environment variable. */
  readonly mainPort: PortConfig | undefined;
  /** The account to run as, or `undefined` for the agent's user. */
  readonly user: UserAccount | undefined;
  /** The directory of the task's secrets and configs, if it has any. */
  readonly files: string | undefined;
}

/** Returns the variables that a process gets unless its spec overrides them. */
function buildDefaultEnvironment({
  own,
  ports,
  mainPort,
  user,
  files,
}: ProcessEnvironmentOptions): Readonly<Record<string, string>> {
  const env: Record<string, string> = {};
  for (const name of INHERITED_VARIABLES) {
    const value = own[name];
    if (value !== undefined) env[name] = value;
  }
  if (user !== undefined)
    Object.assign(env, { HOME: user.home, USER: user.name, LOGNAME: user.name, SHELL: "/bin/sh" });
  for (const { TargetPort, PublishedPort } of ports.toReversed()) {
    if (TargetPort !== undefined && TargetPort !== PublishedPort)
      env[`PORT_${TargetPort}`] = String(PublishedPort);
  }
  if (mainPort !== undefined) env["PORT"] = String(mainPort.PublishedPort);
  if (files !== undefined)
    Object.assign(env, { SECRETS_DIR: `${files}/secrets`, CONFIGS_DIR: `${files}/configs` });
  return env;
}

/** Builds the environment of a task's process. Variables from the spec take precedence. */
function buildProcessEnvironment(
  task: TaskRow,
  { spec }: ExpandedSpec,
  { defaults, id }: { readonly defaults: Readonly<Record<string, string>>; readonly id: string },
): Readonly<Record<string, string>> {
  // `__proto__` is a valid name.
  const env: Record<string, string> = Object.assign(Object.create(null), defaults);
  env["HOSTNAME"] = spec.Hostname || buildTaskName(task);
  for (const line of [...(spec.Env ?? []), ...buildGenericResourceEnv(task)]) {
    const at = line.indexOf("=");
    if (at < 0) delete env[line];
    else env[line.slice(0, at)] = line.slice(at + 1);
  }
  env["KVORUM_TASK_ID"] = id;
  return env;
}
