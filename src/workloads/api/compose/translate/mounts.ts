import { parseByteSize } from "../../../../lib/util/byte-size.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";
import { getOwnEntry, omitEmpty } from "../../../../lib/util/objects.ts";
import {
  getTmpfsOptionsLabel,
  isTmpfsOption,
  type Labels,
  type Mount,
} from "../../../../model/workload/index.ts";
import { createComposeError } from "../diagnostics.ts";
import { dedupeMergedList } from "../project/merge.ts";
import type { ComposeMount } from "../schema/mounts.ts";
import { getKeyLocation } from "../schema/source-info.ts";
import {
  getResourceName,
  isExternalResource,
  type ServiceTranslationContext,
  withProjectLabel,
} from "./context.ts";

const DOCKER_SOCKET = "/var/run/docker.sock";
/** The tmpfs options that the engine applies by default. */
const DEFAULT_TMPFS_OPTIONS = ["", "defaults", "rw", "noexec", "nosuid", "nodev"];
const UNSUPPORTED_TYPES = {
  image: "an image cannot be mounted; use the type volume, bind or tmpfs",
  cluster: "Kvorum has no CSI plugins; use the type volume with a volume driver or NFS options",
  npipe: "named pipes exist only on Windows; use the type bind to mount a Unix socket",
};

export function buildMounts(context: ServiceTranslationContext): Mount[] {
  const { service } = context;
  const socket = { Type: "bind", Source: DOCKER_SOCKET, Target: DOCKER_SOCKET };
  return [
    ...listMounts(context).map((mount) => buildMount(context, mount)),
    ...(service.tmpfs ?? []).map((text) => parseTmpfs(context, text).mount),
    ...(service.use_api_socket === true ? [socket] : []),
  ];
}

/** Lists a service's mounts, including those that it takes over with `volumes_from`. */
function listMounts(context: ServiceTranslationContext): readonly ComposeMount[] {
  const { project, service } = context;
  const { volumes = [], volumes_from: sources = [] } = service;
  if (sources.length === 0) return volumes;
  const inherited = sources.flatMap((source) => {
    const [key = "", mode] = source.split(":");
    const other = getOwnEntry(project.document.services, key);
    const mounts = other?.volumes ?? [];
    if (mounts.length === 0 || other?.volumes_from || mounts.some((mount) => !mount.source))
      throw createComposeError(
        getKeyLocation(service, "volumes_from"),
        "not supported: only a service's own named volumes and bind mounts can be shared",
      );
    return mounts.map((mount) => (mode === "ro" ? { ...mount, read_only: true } : mount));
  });
  return dedupeMergedList("volumes", [...inherited, ...volumes], "compose");
}

function buildMount(context: ServiceTranslationContext, mount: ComposeMount): Mount {
  const { type = "volume", source = "", bind = {}, tmpfs = {} } = mount;
  const common = {
    Type: type,
    Target: mount.target,
    ...omitEmpty({ ReadOnly: mount.read_only, Consistency: mount.consistency }),
  };
  switch (type) {
    case "bind": {
      if (bind.recursive === "writable" || bind.recursive === "readonly")
        throw createComposeError(
          getKeyLocation(bind, "recursive"),
          "not supported: use enabled or disabled",
        );
      const BindOptions = omitEmpty({
        Propagation: bind.propagation,
        CreateMountpoint: bind.create_host_path === true && !isDockerSocket(source),
        NonRecursive: bind.recursive === "disabled",
      });
      return { ...common, Source: source, ...omitEmpty({ BindOptions }) };
    }
    case "tmpfs": {
      const TmpfsOptions = omitEmpty({ SizeBytes: tmpfs.size, Mode: tmpfs.mode });
      return { ...common, ...omitEmpty({ TmpfsOptions }) };
    }
    case "volume":
      return { ...common, ...buildVolumeSource(context, mount) };
    case "image":
    case "cluster":
    case "npipe":
      throw createComposeError(
        getKeyLocation(mount, "type"),
        `not supported: ${UNSUPPORTED_TYPES[type]}`,
      );
  }
}

export function isDockerSocket(path: string | undefined): boolean {
  return path === DOCKER_SOCKET || path === "/run/docker.sock";
}

function buildVolumeSource(
  { project }: ServiceTranslationContext,
  { source = "", volume = {} }: ComposeMount,
): Pick<Mount, "Source" | "VolumeOptions"> {
  const own = { NoCopy: volume.nocopy, Subpath: volume.subpath, Labels: volume.labels };
  const definition = getOwnEntry(project.document.volumes, source);
  if (definition === undefined) return omitEmpty({ VolumeOptions: omitEmpty(own) });
  const creation = {
    Labels: withProjectLabel(project, { ...volume.labels, ...definition.labels }),
    DriverConfig: omitEmpty({ Name: definition.driver, Options: definition.driver_opts }),
  };
  return omitEmpty({
    Source: getResourceName(project, source, definition),
    VolumeOptions: isExternalResource(definition)
      ? omitEmpty(own)
      : omitEmpty({ ...own, ...creation }),
  });
}

/** Returns the container labels that hold the tmpfs options for which `Mount` has no field. */
export function buildTmpfsLabels(context: ServiceTranslationContext): Labels {
  const labels = (context.service.tmpfs ?? [])
    .map((text) => parseTmpfs(context, text))
    .filter(({ options }) => options.length > 0)
    .map(({ mount, options }) => [getTmpfsOptionsLabel(mount), options.join(",")]);
  return Object.fromEntries(labels);
}

/** Parses `PATH[:OPTION,…]` into a mount and its remaining options. */
function parseTmpfs(
  { service, diagnostics }: ServiceTranslationContext,
  text: string,
): { readonly mount: Mount; readonly options: readonly string[] } {
  const at = getKeyLocation(service, "tmpfs");
  const [target = "", list = ""] = text.split(/:(.*)/s);
  // Of two options for one setting, such as `exec` and `noexec`, the later one applies.
  const bySetting = new Map(
    list.split(",").map((option) => [option.replace(/^no|=.*/gs, ""), option]),
  );
  const given = [...bySetting.values()].filter((one) => !DEFAULT_TMPFS_OPTIONS.includes(one));
  const fields = new Map<string, string>();
  for (const option of given.filter((one) => !isTmpfsOption(one))) {
    const [name = "", value = ""] = option.split("=");
    if (["ro", "size", "mode"].includes(name)) fields.set(name, value);
    else diagnostics.warn(at, `ignoring the option ${option} of ${target}`);
  }
  const [size, mode] = [fields.get("size"), fields.get("mode")];
  if (mode !== undefined && !/^[0-7]+$/.test(mode))
    throw createComposeError(at, `the mode must be octal, not ${JSON.stringify(mode)}`);
  try {
    const TmpfsOptions = omitEmpty({
      SizeBytes: size === undefined ? undefined : parseByteSize(size),
      Mode: mode === undefined ? undefined : Number.parseInt(mode, 8),
    });
    const optional = omitEmpty({ ReadOnly: fields.has("ro"), TmpfsOptions });
    const mount = { Type: "tmpfs", Target: target, ...optional };
    return { mount, options: given.filter(isTmpfsOption) };
  } catch (error) {
    throw createComposeError(at, getErrorMessage(error));
  }
}

/** Reports whether a mount is a named volume whose data exists on only one node. */
export function isLocalVolume({ Type, Source = "", VolumeOptions }: Mount): boolean {
  const { Name = "local", Options = {} } = VolumeOptions?.DriverConfig ?? {};
  const isRemote = /^(nfs|cifs|smb|ceph|glusterfs)/.test(Options["type"] ?? "");
  return Type === "volume" && Source !== "" && Name === "local" && !isRemote;
}

/** Reports whether a mount binds the project's directory, or something in it. */
export function isProjectMount(
  { directory }: { readonly directory: string },
  mount: Mount,
): boolean {
  return mount.Type === "bind" && `${mount.Source}/`.startsWith(`${directory}/`);
}
