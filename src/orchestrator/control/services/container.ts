import type { ConfigReference, ContainerSpec, Mount, Privileges } from "../../../model/index.ts";
import { badRequest } from "../errors.ts";
import type { ContainerSpecInput, MountInput } from "../shapes/service.ts";

const MOUNT_TYPES = ["bind", "volume", "tmpfs", "npipe"];
const PROPAGATIONS = ["rprivate", "private", "rshared", "shared", "rslave", "slave"];
const ISOLATIONS = ["process", "hyperv"];

/**
 * Normalizes a container spec for storage: lowercases enum values, applies defaults and drops
 * unsupported fields.
 */
export function normalizeContainerSpec(input: ContainerSpecInput): ContainerSpec {
  const { Secrets, Configs, Privileges, Mounts, Isolation, ...rest } = input;
  const isolation = (Isolation ?? "").toLowerCase();
  const privileges = Privileges === undefined ? undefined : normalizePrivileges(Privileges);
  const configs = Configs?.map(validateConfigReference);
  return {
    ...rest,
    ...(privileges === undefined ? {} : { Privileges: privileges }),
    ...(Mounts === undefined ? {} : { Mounts: Mounts.map(normalizeMount) }),
    // A secret without a file has no target, which `checkReferences` reports later.
    ...(Secrets === undefined ? {} : { Secrets }),
    ...(configs === undefined ? {} : { Configs: configs }),
    Isolation: ISOLATIONS.includes(isolation) ? isolation : "default",
  };
}

function normalizeMount(input: MountInput): Mount {
  const { Type, Consistency: _, BindOptions, VolumeOptions, ...rest } = input;
  const type = Type === undefined ? "bind" : parseEnum(MOUNT_TYPES, Type, "MountType");
  const bind = BindOptions === undefined ? undefined : normalizeBindOptions(BindOptions);
  return {
    Type: type,
    ...rest,
    ...(bind === undefined ? {} : { BindOptions: bind }),
    ...(VolumeOptions === undefined ? {} : { VolumeOptions }),
  };
}

function normalizeBindOptions({
  Propagation,
  NonRecursive,
}: NonNullable<MountInput["BindOptions"]>): Mount["BindOptions"] | undefined {
  if (Propagation === undefined && NonRecursive !== true) return undefined;
  const propagation =
    Propagation === undefined
      ? "rprivate"
      : parseEnum(PROPAGATIONS, Propagation, "MountPropagation");
  return { Propagation: propagation, ...(NonRecursive === true ? { NonRecursive } : {}) };
}

function validateConfigReference(
  input: NonNullable<ContainerSpecInput["Configs"]>[number],
): ConfigReference {
  if (input.Runtime === undefined && input.File === undefined)
    throw badRequest("invalid Config: either File or Runtime should be set");
  if (input.Runtime !== undefined && input.File !== undefined)
    throw badRequest("invalid Config: cannot specify both File and Runtime");
  return input;
}

/** Validates the privileges and returns both fields, using `null` for an unset one. */
function normalizePrivileges({
  CredentialSpec,
  SELinuxContext,
}: NonNullable<ContainerSpecInput["Privileges"]>): Privileges {
  if (CredentialSpec !== undefined) {
    const sources = (["Config", "File", "Registry"] as const)
      .filter((source) => CredentialSpec[source] !== "")
      .map((source) => `"${source.toLowerCase()}"`);
    const last = sources.at(-1);
    if (last === undefined)
      throw badRequest(
        'invalid CredentialSpec: must either provide "file", "registry", or "config" for credential spec',
      );
    if (sources.length === 2)
      throw badRequest(
        `invalid CredentialSpec: cannot specify both ${sources[0]} and ${last} credential specs`,
      );
    if (sources.length > 2)
      throw badRequest(
        `invalid CredentialSpec: cannot specify both ${sources.slice(0, -1).join(", ")}, and ${last} credential specs`,
      );
  }
  return { CredentialSpec: CredentialSpec ?? null, SELinuxContext: SELinuxContext ?? null };
}

function parseEnum(words: readonly string[], input: string, what: string): string {
  const word = input.toLowerCase();
  if (!words.includes(word)) throw badRequest(`invalid ${what}: "${input}"`);
  return word;
}
