import {
  type ContainerSpec,
  ControlError,
  listContainers,
  listKeyValueReferences,
  mapTaskContainers,
  type NetworkAttachmentConfig,
  type SecretOrConfigRef,
  type ServiceSpec,
  type TaskSpec,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { createInvalidSpecError } from "../errors.ts";
import { isSameOwner } from "../ownership.ts";
import { findByName, findNetwork } from "../references.ts";

/** Returns the spec with `change` applied to each of its containers. */
export function mapContainers(
  spec: ServiceSpec,
  change: (container: ContainerSpec) => ContainerSpec,
): ServiceSpec {
  return { ...spec, TaskTemplate: mapTaskContainers(spec.TaskTemplate, change) };
}

/**
 * Replaces network names in a service spec with IDs. The service's `Networks` list is used only if
 * the task template lists no networks.
 */
export function resolveNetworks(view: WorkloadStateView, spec: ServiceSpec): ServiceSpec {
  const resolve = (attachment: NetworkAttachmentConfig): NetworkAttachmentConfig => {
    const name = attachment.Target ?? "";
    const network = findNetwork(view, name);
    if (network === undefined) throw new ControlError("unresolved", `network ${name} not found`);
    return { ...attachment, Target: network.id };
  };
  const { TaskTemplate: task, Networks: legacy } = spec;
  if (task.Networks !== undefined)
    return { ...spec, TaskTemplate: { ...task, Networks: task.Networks.map(resolve) } };
  return legacy === undefined ? spec : { ...spec, Networks: legacy.map(resolve) };
}

/** Fills in the IDs of the secrets and configs that a spec refers to by name only. */
export function resolveSecretAndConfigIds(view: WorkloadStateView, spec: ServiceSpec): ServiceSpec {
  const findId = (kind: "secret" | "config", name: string): string => {
    const row = findByName(view, kind, name);
    if (row === undefined) throw createInvalidSpecError(`${kind} not found: ${name}`);
    return row.id;
  };
  return mapContainers(spec, (container) => {
    const secrets = container.Secrets?.map((secret) => ({
      ...secret,
      SecretID: secret.SecretID || findId("secret", secret.SecretName),
    }));
    const configs = container.Configs?.map((config) => ({
      ...config,
      ConfigID: config.ConfigID || findId("config", config.ConfigName),
    }));
    return {
      ...container,
      ...(secrets && { Secrets: secrets }),
      ...(configs && { Configs: configs }),
    };
  });
}

/** Lists the secrets or configs that a task mounts as single files. */
export function listFileReferences(
  task: TaskSpec,
  kind: "secret" | "config",
): readonly { readonly id: string; readonly name: string }[] {
  return listContainers(task).flatMap(({ Secrets = [], Configs = [] }) =>
    kind === "secret"
      ? Secrets.map(({ SecretID, SecretName }) => ({ id: SecretID, name: SecretName }))
      : Configs.map(({ ConfigID, ConfigName }) => ({ id: ConfigID, name: ConfigName })),
  );
}

/** Reports whether a task mounts the volume object with this name. */
function usesVolume({ Volumes = [] }: TaskSpec, name: string): boolean {
  return Volumes.some(
    ({ Persistent }) =>
      Persistent?.Name.toLowerCase() ===
      (Persistent?.PerSlot === true ? name.replace(/-\d+$/, "") : name).toLowerCase(),
  );
}

/**
 * Checks that the secrets, configs and volumes that a service refers to exist, and that the service
 * may use them.
 */
export function checkReferencedObjectsExist(view: WorkloadStateView, spec: ServiceSpec): void {
  const task = spec.TaskTemplate;
  for (const kind of ["secret", "config"] as const) {
    const missing = listFileReferences(task, kind).filter(({ id, name }) => {
      const found = view[`${kind}s`].get(id)?.spec;
      return found?.Name !== name || found.Entries !== undefined;
    });
    const names = missing.map(({ name }) => name).join(", ");
    if (missing.length > 0)
      throw createInvalidSpecError(`${kind}${missing.length === 1 ? "" : "s"} not found: ${names}`);
  }
  for (const reference of listKeyValueReferences(task))
    checkKeyValueReference(view, spec, reference);
  if (task.Volumes === undefined) return;
  const volumes = task.Volumes.flatMap(({ Persistent }) =>
    Persistent === undefined ? [] : view.volumesWithPrefix(Persistent.Name),
  ).filter((row) => usesVolume(task, row.spec.Name));
  const foreign = volumes.find((row) => row.spec.Owner?.FrontEnd === "kubernetes");
  if (foreign !== undefined)
    throw createInvalidSpecError(`volume ${foreign.spec.Name} is managed by Kubernetes`);
  for (const { Persistent: volume } of task.Volumes)
    if (volume && volume.PerSlot !== true && !findByName(view, "volume", volume.Name))
      throw createInvalidSpecError(`volume not found: ${volume.Name}`);
}

/**
 * Checks that the referenced secret or config exists, has entries, and has the same owner as the
 * spec that refers to it. The object must exist even for an optional reference, because a different
 * owner could otherwise create it later.
 */
export function checkKeyValueReference(
  view: WorkloadStateView,
  { Owner }: Pick<ServiceSpec, "Owner">,
  { Kind, Name }: SecretOrConfigRef,
): void {
  const found = findByName(view, Kind, Name)?.spec;
  if (found?.Entries === undefined || !isSameOwner(found.Owner, Owner))
    throw createInvalidSpecError(`${Kind} not found: ${Name}`);
}

/**
 * Rejects a dependency cycle that includes this service, because the service's tasks could never
 * start.
 */
export function checkDependencyCycle(view: WorkloadStateView, spec: ServiceSpec): void {
  const paths = new Map([[spec, [spec.Name]]]);
  for (const [current, path] of paths) {
    for (const { Service } of current.DependsOn ?? []) {
      if (Service === spec.Name)
        throw createInvalidSpecError(`dependency cycle: ${[...path, Service].join(" -> ")}`);
      const next = findByName(view, "service", Service)?.spec;
      if (next !== undefined && !paths.has(next)) paths.set(next, [...path, Service]);
    }
  }
}
