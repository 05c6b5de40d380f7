import { getOwnEntry, omitEmpty } from "../../../../lib/util/objects.ts";
import type { Privileges, TaskSpec } from "../../../../model/workload/index.ts";
import { createComposeError } from "../diagnostics.ts";
import { getKeyLocation } from "../schema/source-info.ts";
import type { ServiceTranslationContext } from "./context.ts";

/**
 * Matches the `runtime` values that can be ignored without weakening isolation. Either the runtime
 * is no more isolated than the default one, or its images cannot run on the default runtime at all.
 */
const ORDINARY_RUNTIME = /^(crun|nvidia|io\.containerd\.(runc|wasm\w*|spin)\.v\d)$/;
const SELINUX_FIELDS = { user: "User", role: "Role", type: "Type", level: "Level" } as const;

/** Translates `security_opt`. A stack applies only the options that restrict a container. */
export async function buildPrivileges(context: ServiceTranslationContext): Promise<Privileges> {
  const { project, service, diagnostics } = context;
  const at = getKeyLocation(service, "security_opt");
  let privileges: Privileges = {};
  for (const option of service.security_opt ?? []) {
    const [name = "", value = ""] = option.split(/[:=](.*)/s);
    const isRelaxing = value === "unconfined" || value === "disable";
    if (isRelaxing && (project.dialect === "stack" || name === "systempaths"))
      diagnostics.warn(at, `ignoring ${option}`);
    else
      privileges = {
        ...privileges,
        ...(await parseSecurityOption(context, name, value, privileges)),
      };
  }
  return privileges;
}

async function parseSecurityOption(
  { project, service }: ServiceTranslationContext,
  name: string,
  value: string,
  { SELinuxContext }: Privileges,
): Promise<Privileges> {
  const at = getKeyLocation(service, "security_opt");
  if (name === "no-new-privileges" && /^(|true|false)$/.test(value))
    return omitEmpty({ NoNewPrivileges: value !== "false" });
  if (name === "apparmor" && value === "unconfined") return { AppArmor: { Mode: "disabled" } };
  if (name === "apparmor" && value === "docker-default") return { AppArmor: { Mode: "default" } };
  if (name === "apparmor" && value !== "") return { AppArmor: { Mode: "default", Profile: value } };
  if (name === "seccomp" && value === "unconfined") return { Seccomp: { Mode: "unconfined" } };
  if (name === "seccomp" && value === "builtin") return { Seccomp: { Mode: "default" } };
  if (name === "seccomp") {
    const profilePath = project.files.resolve(value, project.directory);
    const profile = await project.files.readText(profilePath, at);
    return { Seccomp: { Mode: "custom", Profile: Buffer.from(profile).toString("base64") } };
  }
  const [part = "", label = ""] = value.split(/:(.*)/s);
  const field = getOwnEntry(SELINUX_FIELDS, part);
  if (name === "label" && (part === "disable" || field !== undefined)) {
    const empty = { Disable: false, User: "", Role: "", Type: "", Level: "" };
    const change = field === undefined ? { Disable: true } : { [field]: label };
    return { SELinuxContext: { ...empty, ...SELinuxContext, ...change } };
  }
  throw createComposeError(
    at,
    `not supported: ${name}=${value}; use no-new-privileges, seccomp, label or apparmor`,
  );
}

/** Translates the keys that select namespaces and the runtime, and reports unsupported values. */
export function buildNamespaceModes(
  context: ServiceTranslationContext,
): Pick<TaskSpec, "PidMode" | "IpcMode" | "NetworkMode"> {
  const { service, diagnostics } = context;
  const check = (
    key: "pid" | "ipc" | "cgroup" | "userns_mode" | "runtime",
    applied: readonly string[],
    ignorable?: RegExp,
  ): void => {
    const value = service[key] ?? "";
    if (value === "" || applied.includes(value)) return;
    const at = getKeyLocation(service, key);
    if (ignorable?.test(value)) diagnostics.warn(at, "ignored: the engine's default applies");
    else
      diagnostics.error(at, `not supported: ${value}; remove the key to use the engine's default`);
  };
  check("pid", ["host"]);
  check("ipc", ["host", "private", "shareable"]);
  check("cgroup", [], /^host$/);
  check("userns_mode", [], /^host$/);
  check("runtime", ["runc"], ORDINARY_RUNTIME);
  return omitEmpty({
    PidMode: service.pid === "host" ? "host" : undefined,
    IpcMode: service.ipc === "host" ? "host" : undefined,
    NetworkMode: service.network_mode === "none" ? "none" : undefined,
  });
}
