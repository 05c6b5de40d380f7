import { findInvalidBase64Offset } from "../../../../lib/util/encoding/base64.ts";
import type {
  ContainerAction,
  ContainerSpec,
  EnvSource,
  FileSource,
  Mount,
  PortReference,
  Privileges,
  TaskSpec,
} from "../../../../model/workload/index.ts";
import { createInvalidSpecError } from "../errors.ts";

const MAX_OOM_SCORE = 1_000;

/** Throws `invalid-spec` unless the condition holds. */
export function assertSpecCondition(condition: boolean, message: string): void {
  if (!condition) throw createInvalidSpecError(message);
}

export function countDefined(...values: readonly unknown[]): number {
  return values.filter((value) => value !== undefined).length;
}

export function checkUniqueNames(what: string, names: readonly string[]): void {
  const seen = new Set<string>();
  for (const name of names) {
    assertSpecCondition(!seen.has(name), `duplicate ${what} "${name}"`);
    seen.add(name);
  }
}

/** Validates the container options that are not part of Docker API version 1.41. */
export function checkContainerOptions(container: ContainerSpec, task: TaskSpec): void {
  const { OomScoreAdj = 0, CpuSet = "0", Platform = "linux", Ports = [] } = container;
  assertSpecCondition(
    Math.abs(OomScoreAdj) <= MAX_OOM_SCORE,
    `OomScoreAdj must be between -${MAX_OOM_SCORE} and ${MAX_OOM_SCORE}`,
  );
  assertSpecCondition(
    /^\d+(-\d+)?(,\d+(-\d+)?)*$/.test(CpuSet),
    `invalid CpuSet "${CpuSet}": expected CPU numbers, such as 0-3 or 0,2`,
  );
  assertSpecCondition(
    /^[\w.-]+(\/[\w.-]+){0,2}$/.test(Platform),
    `invalid Platform "${Platform}": expected OS/ARCHITECTURE, such as linux/arm64`,
  );
  const portNames = Ports.flatMap(({ Name }) => Name ?? []);
  checkUniqueNames("port name", portNames);
  for (const { Source, Target, Permissions } of container.Devices ?? [])
    assertSpecCondition(
      Target.startsWith("/") && /^[rwm]{1,3}$/.test(Permissions),
      `invalid device ${Source}: the target must be absolute, and the permissions made of r, w and m`,
    );
  for (const source of container.EnvSources ?? []) checkEnvSource(source);
  for (const mount of container.Mounts ?? []) checkMount(mount, task);
  for (const { Kind, Name } of container.PullSecrets ?? [])
    assertSpecCondition(Kind === "secret", `pull secret ${Name} must be a secret, not a config`);
  checkSeccomp(container.Privileges?.Seccomp ?? {});
  checkActions(container);
}

function checkActions({ Probes = {}, Hooks = {}, Ports = [] }: ContainerSpec): void {
  const isKnownPort = (port: PortReference | undefined): boolean =>
    typeof port !== "string" || Ports.some(({ Name }) => Name === port);
  const check = (what: string, { Exec, Http, Tcp, Grpc, Sleep }: ContainerAction): void => {
    assertSpecCondition(
      countDefined(Exec, Http, Tcp, Grpc, Sleep) === 1,
      `${what} needs exactly one action`,
    );
    assertSpecCondition(Exec?.Command.length !== 0, `${what} has an empty command`);
    const port = (Http ?? Tcp ?? Grpc)?.Port;
    assertSpecCondition(isKnownPort(port), `${what} refers to the unknown port "${port}"`);
  };
  for (const [name, probe] of Object.entries(Probes)) {
    assertSpecCondition(probe.Sleep === undefined, `${name} probe cannot use Sleep`);
    check(`${name} probe`, probe);
  }
  for (const [name, actions] of Object.entries(Hooks))
    for (const action of actions) check(`${name} hook`, action);
}

function checkEnvSource(source: EnvSource): void {
  const isPrefix = checkValueSource(`variable "${source.Name}"`, source);
  assertSpecCondition(
    !source.Name.includes("=") && (isPrefix || source.Name !== ""),
    `invalid variable name "${source.Name}"`,
  );
}

export function checkFileSource(source: FileSource): void {
  const { Path } = source;
  const isDirectory = checkValueSource(`file "${Path}"`, source);
  assertSpecCondition(
    isDirectory ? Path === "" : isRelativePath(Path),
    `invalid file path "${Path}": it must be relative and without "..", or empty for all entries`,
  );
}

/**
 * Validates the source of an environment variable or file. Returns true if the source selects all
 * entries of a secret or config.
 */
function checkValueSource(
  what: string,
  { Value, Field, Data, Key }: EnvSource | FileSource,
): boolean {
  assertSpecCondition(
    countDefined(Value, Field, Data) === 1,
    `${what} needs one of Value, Field and Data`,
  );
  assertSpecCondition(Key === undefined || Data !== undefined, `${what} has a Key but no Data`);
  return Data !== undefined && Key === undefined;
}

function checkMount({ Type, Source, Target, VolumeOptions }: Mount, task: TaskSpec): void {
  assertSpecCondition(
    Type !== "task" || (task.Volumes ?? []).some(({ Name }) => Name === Source),
    `mount ${Target} refers to the unknown task volume "${Source}"`,
  );
  const subpath = VolumeOptions?.Subpath ?? "";
  if (subpath === "") return;
  assertSpecCondition(
    (Type === "volume" || Type === "task") && Boolean(Source),
    `mount ${Target} has a subpath, which requires a named volume`,
  );
  assertSpecCondition(
    isRelativePath(subpath),
    `subpath "${subpath}" must be a relative path within the volume`,
  );
}

function checkSeccomp({ Mode, Profile = "" }: NonNullable<Privileges["Seccomp"]>): void {
  assertSpecCondition(
    (Mode === "custom") === (Profile !== "") && findInvalidBase64Offset(Profile) === undefined,
    'a seccomp profile must be base64-encoded, and is required by the mode "custom" only',
  );
}

function isRelativePath(path: string): boolean {
  return path !== "" && !path.startsWith("/") && !path.split("/").includes("..");
}
