import type { Account } from "../../../lib/platform/index.ts";
import { type PortConfig, type TaskRow, taskName } from "../../../model/index.ts";
import { resourceEnv } from "../docker/container.ts";
import type { Expanded } from "../expanded.ts";

/** What a process gets of the agent's own environment: where programs and the user's files are, and how to speak to people. No secret is among it. */
const PASSED_ON = ["PATH", "HOME", "USER", "LOGNAME", "SHELL", "LANG", "LC_ALL", "LC_CTYPE", "TZ", "TMPDIR"];

export interface EnvironmentOptions {
  /** The agent's. */
  readonly own: Readonly<Record<string, string | undefined>>;
  readonly ports: readonly PortConfig[];
  /** `undefined`: the agent's own. */
  readonly user: Account | undefined;
  /** Where the task's secrets and configs are, if it has any. */
  readonly files: string | undefined;
}

/** The whole environment of a task's process. Its specification wins. */
export function environmentOf(task: TaskRow, { spec }: Expanded, { own, ports, user, files }: EnvironmentOptions): Readonly<Record<string, string>> {
  const env: Record<string, string> = Object.create(null); // `__proto__` is a valid name.
  for (const name of PASSED_ON) {
    const value = own[name];
    if (value !== undefined) env[name] = value;
  }
  if (user !== undefined) Object.assign(env, { HOME: user.home, USER: user.name, LOGNAME: user.name, SHELL: "/bin/sh" });
  for (const { TargetPort, PublishedPort } of ports.toReversed()) {
    env["PORT"] = String(PublishedPort);
    if (TargetPort !== undefined && TargetPort !== PublishedPort) env[`PORT_${TargetPort}`] = String(PublishedPort);
  }
  env["HOSTNAME"] = spec.Hostname || taskName(task);
  if (files !== undefined) Object.assign(env, { SECRETS_DIR: `${files}/secrets`, CONFIGS_DIR: `${files}/configs` });
  for (const line of [...(spec.Env ?? []), ...resourceEnv(task)]) {
    const at = line.indexOf("=");
    if (at < 0) delete env[line];
    else env[line.slice(0, at)] = line.slice(at + 1);
  }
  env["KVORUM_TASK_ID"] = task.id;
  return env;
}
