import { execFile } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { promisify } from "node:util";
import { getErrorMessage, KvorumError } from "../../util/errors.ts";
import type { ProcessContext, ProcessRestrictions, UserAccount } from "../net/host-interfaces.ts";

/** The search path for programs when PATH is not set. */
export const DEFAULT_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

const ENV = "/usr/bin/env";
/** Bit numbers of CAP_NET_ADMIN and CAP_SYS_ADMIN in linux/capability.h. */
const ADMIN_CAPABILITIES = (1n << 12n) | (1n << 21n);

/** A command line, and the environment to spawn it with. */
export interface LaunchCommand {
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/**
 * Builds a command line that runs `command` with exactly the variables in `env`. The command runs
 * as the requested user and with the requested restrictions. Rejects with code `unavailable` if
 * these cannot be applied.
 *
 * Each variable is passed as the value of E0, E1, ... and is unpacked just before the command runs.
 * This keeps variables such as PATH and LD_PRELOAD from affecting the privileged steps. It also
 * prevents the shell from filtering the variables and `ps` from showing them.
 */
export async function buildLaunchCommand(
  command: readonly string[],
  env: Readonly<Record<string, string>>,
  context: ProcessContext,
): Promise<LaunchCommand> {
  const packed = Object.fromEntries(
    Object.entries(env).map(([name, value], index) => [`E${index}`, `${name}=${value}`]),
  );
  const references = Object.keys(packed).map((name) => `"\${${name}}"`);
  const unpack = ["-i", "--", ...references].join(" ");
  const withEnv = (await supportsSplitString())
    ? [ENV, "-S", unpack]
    : ["/bin/sh", "-c", `exec ${ENV} ${unpack} "$@"`, "sh"];
  const restrict = [...ulimitPrefix(context.restrictions), ...privilegePrefix(context)];
  await requireUtilLinux(restrict);
  if (context.restrictions !== undefined) await checkPrefix(restrict);
  // env(1) would mistake a program path that contains "=" for a variable assignment, so run such a
  // program through nice(1).
  const guard = command[0]?.includes("=") === true ? [findTool("nice"), "-n", "0"] : [];
  return {
    argv: [...restrict, ...withEnv, ...guard, ...command],
    env: { ...packed, PATH: `${DEFAULT_PATH}:${process.env["PATH"] ?? "/bin"}` },
  };
}

/** Prefixes a command so that it does not inherit the agent's administrative capabilities. */
export function withoutAdminCapabilities(command: readonly string[]): readonly string[] {
  return [...privilegePrefix({}), ...command];
}

let ambient: bigint | undefined;

/** Returns the administrative capabilities that a child of a non-root agent would inherit. */
function ambientAdminCapabilities(): bigint {
  if (ambient === undefined) {
    const status = existsSync("/proc/self/status")
      ? readFileSync("/proc/self/status", "latin1")
      : "";
    const [, mask = "0"] = /^CapAmb:\s*([0-9a-f]+)$/m.exec(status) ?? [];
    ambient = BigInt(`0x${mask}`) & ADMIN_CAPABILITIES;
  }
  return ambient;
}

function privilegePrefix({ user, restrictions }: Partial<ProcessContext>): readonly string[] {
  const options =
    process.getuid?.() === 0
      ? rootOptions(user, restrictions)
      : unprivilegedOptions(user, restrictions);
  const all = new Set([...options, ...(restrictions?.noNewPrivileges ? ["--no-new-privs"] : [])]);
  return all.size === 0 ? [] : [findTool("setpriv"), ...all, "--"];
}

function rootOptions(
  user: UserAccount | undefined,
  restrictions: ProcessRestrictions | undefined,
): readonly string[] {
  const added = capabilityNames(restrictions?.capabilityAdd);
  const dropped = capabilityNames(restrictions?.capabilityDrop);
  const options: string[] = [];
  if (user !== undefined) {
    const groups =
      user.groups.length === 0 ? "--clear-groups" : `--groups=${user.groups.join(",")}`;
    options.push(`--reuid=${user.uid}`, `--regid=${user.gid}`, groups);
  }
  // As in Docker, a named capability takes precedence over ALL. For example, it can be added even
  // if ALL is dropped.
  const changes = [
    ...dropped.map((name) => `-${name}`),
    ...added.filter((name) => name !== "all").map((name) => `+${name}`),
  ];
  if (dropped.length > 0) options.push(`--bounding-set=${changes.join(",")}`);
  // Root receives every capability in the bounding set. Other users receive only ambient
  // capabilities, so added capabilities must be made ambient.
  const granted = user === undefined || user.uid === 0 ? [] : added.map((name) => `+${name}`);
  if (dropped.length + granted.length > 0)
    options.push(`--inh-caps=${["-all", ...granted].join(",")}`);
  if (granted.length > 0) options.push(`--ambient-caps=${granted.join(",")}`);
  return options;
}

function unprivilegedOptions(
  user: UserAccount | undefined,
  restrictions: ProcessRestrictions | undefined,
): readonly string[] {
  const uid = process.getuid?.();
  const ownGroups = [process.getgid?.(), ...(process.getgroups?.() ?? [])];
  const needsRoot = (action: string): KvorumError =>
    new KvorumError("unavailable", `Only root can ${action}; this agent runs as user ${uid}`);
  if (user !== undefined && (user.uid !== uid || user.gid !== process.getgid?.()))
    throw needsRoot(`run a program as user ${user.name}`);
  const missingGroup = user?.groups.find((gid) => !ownGroups.includes(gid));
  if (missingGroup !== undefined) throw needsRoot(`add group ${missingGroup} to a process`);
  if (restrictions?.capabilityAdd.length) throw needsRoot("add capabilities to a process");
  const dropped = capabilityNames(restrictions?.capabilityDrop);
  const removed = [
    ...dropped,
    ...(ambientAdminCapabilities() === 0n ? [] : ["net_admin", "sys_admin"]),
  ];
  return [
    ...(removed.length === 0 ? [] : [`--inh-caps=${removed.map((name) => `-${name}`).join(",")}`]),
    // Only root can shrink the bounding set, so use no_new_privs to keep setuid programs from
    // gaining privileges.
    ...(dropped.length === 0 ? [] : ["--no-new-privs"]),
  ];
}

/** Converts `CAP_NET_RAW` or `NET_RAW` to the spelling of setpriv, `net_raw`. */
function capabilityNames(names: readonly string[] = []): readonly string[] {
  return names.map((name) => name.toLowerCase().replace(/^cap_/, ""));
}

function ulimitPrefix(restrictions: ProcessRestrictions | undefined): readonly string[] {
  const format = (value: number): string => (value < 0 ? "unlimited" : String(value));
  const options = (restrictions?.ulimits ?? []).map(
    ({ name, soft, hard }) => `--${name}=${format(soft)}:${format(hard)}`,
  );
  return options.length === 0 ? [] : [findTool("prlimit"), ...options, "--"];
}

/**
 * Verifies that the restrictions can be applied by running a no-op command with them. This
 * distinguishes a failure to apply the restrictions from a failure of the program.
 */
async function checkPrefix([program, ...args]: readonly string[]): Promise<void> {
  if (program === undefined) return;
  try {
    await promisify(execFile)(program, [...args, "/bin/sh", "-c", ":"], { env: {} });
  } catch (error) {
    const stderr = error instanceof Error && "stderr" in error ? String(error.stderr).trim() : "";
    throw new KvorumError(
      "unavailable",
      `Cannot apply the task's ulimits and capabilities: ${stderr || getErrorMessage(error)}`,
      { cause: error },
    );
  }
}

let hasFullSetpriv = false;

/** Rejects if the prefix needs options that BusyBox's setpriv lacks, and that one is installed. */
async function requireUtilLinux(prefix: readonly string[]): Promise<void> {
  if (hasFullSetpriv || !prefix.some((word) => /^--(reuid|bounding-set)=/.test(word))) return;
  const setpriv = findTool("setpriv");
  const help = await new Promise<string>((resolve) =>
    execFile(setpriv, ["--help"], { env: {} }, (_, stdout, stderr) => resolve(stdout + stderr)),
  );
  hasFullSetpriv = help.includes("--reuid");
  if (!hasFullSetpriv)
    throw new KvorumError(
      "unavailable",
      `Cannot apply the settings of the process: ${setpriv} cannot set a user or drop capabilities. Install the setpriv of util-linux`,
    );
}

function findTool(name: string): string {
  const path = ["/usr/bin", "/bin"]
    .map((directory) => `${directory}/${name}`)
    .find((candidate) => existsSync(candidate));
  if (path === undefined)
    throw new KvorumError(
      "unavailable",
      `Cannot apply the settings of the process: ${name} is not installed in /usr/bin or /bin`,
    );
  return path;
}

let splitString: Promise<boolean> | undefined;

/** Reports whether env(1) has the -S option. BusyBox and coreutils before 8.30 do not. */
function supportsSplitString(): Promise<boolean> {
  splitString ??= new Promise((resolve) =>
    execFile(ENV, ["-S", "-i -- A=1"], { env: {} }, (error) => resolve(error === null)),
  );
  return splitString;
}
