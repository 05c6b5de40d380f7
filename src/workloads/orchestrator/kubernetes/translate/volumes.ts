import {
  type DownwardApiProjection,
  type KeyProjection,
  type NfsVolumeSource,
  type OptionalReference,
  parseQuantity,
  type Volume,
  type VolumeMount,
} from "../../../../model/kubernetes/index.ts";
import type {
  FileSource,
  Mount,
  NfsExport,
  SecretOrConfigRef,
  TaskVolume,
} from "../../../../model/workload/index.ts";
import { qualifyName } from "../objects.ts";
import { type PodContext, resolveFileFieldRef, resolveResourceFieldRef } from "./downward-api.ts";
import { getPeak } from "./requests.ts";
import { toResources } from "./units.ts";

const PROPAGATIONS: Readonly<Record<string, string>> = {
  HostToContainer: "rslave",
  Bidirectional: "rshared",
};

export function toSecretOrConfigRef(
  pod: PodContext,
  kind: SecretOrConfigRef["Kind"],
  { name, optional }: OptionalReference,
): SecretOrConfigRef {
  return {
    Kind: kind,
    Name: qualifyName(pod.namespace, name),
    ...(optional === true && { Optional: true }),
  };
}

/** Translates a pod's volumes, except host paths, which become bind mounts. */
export function translateVolumes(pod: PodContext): readonly TaskVolume[] {
  const memory = getPeak(pod.spec, (_, limits) => toResources(limits).MemoryBytes || Infinity);
  return (pod.spec.volumes ?? []).flatMap((volume): readonly TaskVolume[] => {
    const { name, emptyDir, hostPath, nfs, persistentVolumeClaim: claim } = volume;
    if (hostPath !== undefined) return [];
    if (nfs !== undefined) return [{ Name: name, Nfs: toNfsExport(nfs) }];
    if (claim !== undefined)
      return [{ Name: name, Persistent: { Name: qualifyName(pod.namespace, claim.claimName) } }];
    if (emptyDir === undefined) return [{ Name: name, Files: listFiles(pod, volume) }];
    const size = Math.min(parseQuantity(emptyDir.sizeLimit ?? "") || Infinity, memory);
    const inMemory = { InMemory: true, ...(size < Infinity && { SizeBytes: Math.ceil(size) }) };
    return [{ Name: name, Scratch: emptyDir.medium === "Memory" ? inMemory : {} }];
  });
}

export function toNfsExport(
  { server, path, readOnly }: NfsVolumeSource,
  mountOptions: readonly string[] = [],
): NfsExport {
  const Options = [...mountOptions, ...(readOnly === true ? ["ro"] : [])];
  return { Server: server, Path: path, ...(Options.length > 0 && { Options }) };
}

export function translateMount(pod: PodContext, mount: VolumeMount): Mount {
  const volume = findVolume(pod.spec.volumes ?? [], mount.name);
  const isReadOnly =
    mount.readOnly === true || (volume?.persistentVolumeClaim ?? volume?.nfs)?.readOnly === true;
  const subpath = mount.subPathExpr ?? escapeVariables(mount.subPath ?? "");
  const targetPath = mount.mountPath.startsWith("/") ? mount.mountPath : `/${mount.mountPath}`;
  const target = { Target: targetPath, ...(isReadOnly && { ReadOnly: true }) };
  if (volume?.hostPath === undefined)
    return {
      Type: "task",
      Source: mount.name,
      ...target,
      ...(subpath && { VolumeOptions: { Subpath: subpath } }),
    };
  const { type = "" } = volume.hostPath;
  const path = escapeVariables(volume.hostPath.path);
  const propagation = PROPAGATIONS[mount.mountPropagation ?? ""];
  return {
    Type: "bind",
    Source: subpath ? `${path}/${subpath}` : path,
    ...target,
    BindOptions: {
      CreateMountpoint: type === "" || type === "DirectoryOrCreate",
      ...(propagation && { Propagation: propagation }),
    },
  };
}

const volumeCache = new WeakMap<readonly Volume[], ReadonlyMap<string, Volume>>();

/** Looks a volume up in an index, because a pod can have thousands of volumes and mounts. */
export function findVolume(volumes: readonly Volume[], name: string): Volume | undefined {
  const byName = volumeCache.get(volumes) ?? new Map(volumes.map((each) => [each.name, each]));
  volumeCache.set(volumes, byName);
  return byName.get(name);
}

/** Escapes a literal path, because the node expands `$(NAME)` in the paths of mounts. */
function escapeVariables(path: string): string {
  return path.replaceAll("$", () => "$$");
}

function listFiles(
  pod: PodContext,
  { configMap, secret, downwardAPI, projected }: Volume,
): readonly FileSource[] {
  const mode = (configMap ?? secret ?? downwardAPI ?? projected)?.defaultMode ?? 0o644;
  const sources = projected?.sources ?? [
    { configMap, downwardAPI, secret: secret && { ...secret, name: secret.secretName } },
  ];
  return sources.flatMap((source) => [
    ...listDataFiles(pod, "config", source.configMap, mode),
    ...listDataFiles(pod, "secret", source.secret, mode),
    ...listFieldFiles(pod, source.downwardAPI, mode),
  ]);
}

function listDataFiles(
  pod: PodContext,
  kind: SecretOrConfigRef["Kind"],
  source: KeyProjection | undefined,
  defaultMode: number,
): readonly FileSource[] {
  if (source === undefined) return [];
  const data = toSecretOrConfigRef(pod, kind, source);
  if (source.items === undefined) return [{ Path: "", Mode: defaultMode, Data: data }];
  return source.items.map(({ key, path, mode = defaultMode }) => ({
    Path: path,
    Mode: mode,
    Data: data,
    Key: key,
  }));
}

function listFieldFiles(
  pod: PodContext,
  source: DownwardApiProjection | undefined,
  defaultMode: number,
): readonly FileSource[] {
  return (source?.items ?? []).map(({ path, mode = defaultMode, fieldRef, resourceFieldRef }) => ({
    Path: path,
    Mode: mode,
    ...(fieldRef && resolveFileFieldRef(pod, fieldRef)),
    ...(resourceFieldRef && { Value: resolveResourceFieldRef(pod, resourceFieldRef) }),
  }));
}
