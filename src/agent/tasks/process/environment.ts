import type { UserAccount } from "../../../lib/platform/index.ts";
import { buildTaskName, type PortConfig, type TaskRow } from "../../../model/workload/index.ts";
import { buildGenericResourceEnv } from "../docker/container.ts";
import type { ExpandedSpec } from "../expand-spec.ts";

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

export interface ProcessEnvironmentOptions {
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
export function buildDefaultEnvironment({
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
export function buildProcessEnvironment(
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
