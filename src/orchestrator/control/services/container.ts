import type { ConfigReference, ContainerSpec, Mount } from "../../../model/index.ts";
import { badRequest } from "../fault.ts";
import type { GivenContainer, GivenMount } from "../shapes/service.ts";

const MOUNT_TYPES = ["bind", "volume", "tmpfs", "npipe"];
const PROPAGATIONS = ["rprivate", "private", "rshared", "shared", "rslave", "slave"];
const ISOLATIONS = ["process", "hyperv"];

/** What a cluster keeps of a container's specification: words in lower case, defaults where it has some, nothing it has no place for. */
export function containerSpecOf(given: GivenContainer): ContainerSpec {
  const { Secrets, Configs, Privileges, Mounts, Isolation, ...same } = given;
  const isolation = (Isolation ?? "").toLowerCase();
  const privileges = Privileges === undefined ? undefined : privilegesOf(Privileges);
  const configs = Configs?.map(configReferenceOf);
  return {
    ...same,
    ...(privileges === undefined ? {} : { Privileges: privileges }),
    ...(Mounts === undefined ? {} : { Mounts: Mounts.map(mountOf) }),
    // a secret without a file has no target; the check of references tells so
    ...(Secrets === undefined ? {} : { Secrets }),
    ...(configs === undefined ? {} : { Configs: configs }),
    Isolation: ISOLATIONS.includes(isolation) ? isolation : "default",
  };
}

function mountOf(given: GivenMount): Mount {
  const { Type, Consistency: _, BindOptions, VolumeOptions, ...same } = given;
  const type = Type === undefined ? "bind" : wordOf(MOUNT_TYPES, Type, "MountType");
  const bind = BindOptions === undefined ? undefined : bindOptionsOf(BindOptions);
  return {
    Type: type,
    ...same,
    ...(bind === undefined ? {} : { BindOptions: bind }),
    ...(VolumeOptions === undefined ? {} : { VolumeOptions }),
  };
}

function bindOptionsOf({ Propagation, NonRecursive }: NonNullable<GivenMount["BindOptions"]>): Mount["BindOptions"] | undefined {
  if (Propagation === undefined && NonRecursive !== true) return undefined;
  const propagation = Propagation === undefined ? "rprivate" : wordOf(PROPAGATIONS, Propagation, "MountPropagation");
  return { Propagation: propagation, ...(NonRecursive === true ? { NonRecursive } : {}) };
}

function configReferenceOf(given: NonNullable<GivenContainer["Configs"]>[number]): ConfigReference {
  if (given.Runtime === undefined && given.File === undefined) throw badRequest("invalid Config: either File or Runtime should be set");
  if (given.Runtime !== undefined && given.File !== undefined) throw badRequest("invalid Config: cannot specify both File and Runtime");
  return given;
}

/** Both members are printed, `null` where nothing was said. */
function privilegesOf({ CredentialSpec, SELinuxContext }: NonNullable<GivenContainer["Privileges"]>): unknown {
  if (CredentialSpec !== undefined) {
    const sources = (["Config", "File", "Registry"] as const).filter((source) => CredentialSpec[source] !== "").map((source) => `"${source.toLowerCase()}"`);
    const last = sources.at(-1);
    if (last === undefined) throw badRequest('invalid CredentialSpec: must either provide "file", "registry", or "config" for credential spec');
    if (sources.length === 2) throw badRequest(`invalid CredentialSpec: cannot specify both ${sources[0]} and ${last} credential specs`);
    if (sources.length > 2) throw badRequest(`invalid CredentialSpec: cannot specify both ${sources.slice(0, -1).join(", ")}, and ${last} credential specs`);
  }
  return { CredentialSpec: CredentialSpec ?? null, SELinuxContext: SELinuxContext ?? null };
}

function wordOf(words: readonly string[], given: string, what: string): string {
  const word = given.toLowerCase();
  if (!words.includes(word)) throw badRequest(`invalid ${what}: "${given}"`);
  return word;
}
