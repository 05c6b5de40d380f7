import { asStrings, type JsonObject } from "../../../../lib/util/json.ts";
import {
  type ContainerSpec,
  listContainers,
  type NodeDescription,
  type TaskSpec,
} from "../../../../model/workload/index.ts";
import { TaskError } from "../errors.ts";

/**
 * Throws `TaskError` if a task has a restriction that the engine would ignore. `info` is the
 * response to `GET /info`.
 */
export function checkSecurityOptionsSupported(task: TaskSpec, info: JsonObject): void {
  const options = asStrings(info["SecurityOptions"]);
  const findOption = (name: string): string | undefined =>
    options.find((option) => option.split(",").includes(`name=${name}`));
  const seccomp = findOption("seccomp");
  const hasDefaultSeccomp = seccomp?.includes("profile=unconfined") === false;
  const { SwapBytes = -1, MemorySwappiness = -1 } = task.Resources ?? {};
  const unsupported = listContainers(task).flatMap(({ Privileges, Limits, CpuSet }) => [
    Privileges?.Seccomp?.Mode === "default" && !hasDefaultSeccomp && "a default seccomp profile",
    Privileges?.Seccomp?.Mode === "custom" && seccomp === undefined && "seccomp profiles",
    (Privileges?.AppArmor?.Mode === "default" || Boolean(Privileges?.AppArmor?.Profile)) &&
      !findOption("apparmor") &&
      "AppArmor",
    Boolean(Limits?.MemoryBytes) && info["MemoryLimit"] === false && "memory limits",
    Boolean(Limits?.NanoCPUs) && info["CpuCfsQuota"] === false && "CPU limits",
    Boolean(Limits?.Pids) && info["PidsLimit"] === false && "process limits",
    Boolean(CpuSet) && info["CPUSet"] === false && "CPU sets",
    SwapBytes >= 0 && info["SwapLimit"] === false && "swap limits",
    MemorySwappiness >= 0 && info["CgroupVersion"] === "2" && "memory swappiness",
  ]);
  const names = [...new Set(unsupported.filter((name) => name !== false))];
  if (names.length > 0)
    throw new TaskError(`the engine of this node does not support ${names.join(" or ")}`);
}

/** Caps a container's CPU limit at the node's capacity, because Docker rejects higher limits. */
export function capCpuLimit(spec: ContainerSpec, { Resources }: NodeDescription): ContainerSpec {
  const capacity = Resources?.NanoCPUs;
  if (!capacity || (spec.Limits?.NanoCPUs ?? 0) <= capacity) return spec;
  return { ...spec, Limits: { ...spec.Limits, NanoCPUs: capacity } };
}

/** Converts a container's privileges to `HostConfig.SecurityOpt`. */
export function buildSecurityOptions({ Privileges }: ContainerSpec): readonly string[] | undefined {
  const { SELinuxContext: context, Seccomp, AppArmor, NoNewPrivileges } = Privileges ?? {};
  const labels = {
    user: context?.User,
    role: context?.Role,
    type: context?.Type,
    level: context?.Level,
  };
  const profile = Buffer.from(Seccomp?.Profile ?? "", "base64").toString("utf8");
  const appArmorProfile = AppArmor?.Mode === "disabled" ? "unconfined" : AppArmor?.Profile;
  const options = [
    ...(context?.Disable === true
      ? ["label=disable"]
      : Object.entries(labels).flatMap(([name, value]) => (value ? `label=${name}:${value}` : []))),
    ...(Seccomp?.Mode === "unconfined" ? ["seccomp=unconfined"] : []),
    ...(Seccomp?.Mode === "custom" ? [`seccomp=${profile}`] : []),
    ...(appArmorProfile ? [`apparmor=${appArmorProfile}`] : []),
    ...(NoNewPrivileges === true ? ["no-new-privileges"] : []),
  ];
  return options.length === 0 ? undefined : options;
}

/** Reports whether the image's default user is needed to determine the container's user. */
export function needsImageUser({ User = "", RunAsNonRoot }: ContainerSpec): boolean {
  return User.startsWith(":") || (User === "" && RunAsNonRoot === true);
}

/**
 * Returns the user to run a container as. `:GROUP` keeps the image's user. Throws `TaskError` if
 * the user violates `RunAsNonRoot`.
 */
export function resolveUser({ User = "", RunAsNonRoot }: ContainerSpec, imageUser: string): string {
  const user = User.startsWith(":")
    ? `${imageUser.split(":")[0] || "0"}${User}`
    : User || imageUser;
  const [uid = ""] = user.split(":");
  if (RunAsNonRoot !== true || /^0*[1-9]\d*$/.test(uid)) return user;
  // Require a numeric UID, because the image's passwd file could map any user name to root.
  const problem = /^(0*|root)$/.test(uid) ? "it would" : `its user ${uid} is not numeric`;
  throw new TaskError(`the container must not run as root, but ${problem}; set a numeric user`);
}
