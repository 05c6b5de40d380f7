// Compares stored specs field by field. The rest of the planner reads their normalized view.

import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { estimateSize } from "../../../../lib/util/estimate-size.ts";
import {
  omitInertFields,
  type PortConfig,
  type ServiceSpec,
  type TaskSpec,
} from "../../../../model/workload/index.ts";

/**
 * The effect of a service update on existing tasks.
 *
 * With `workload`, the task spec or ports changed, so tasks are replaced. With `scheduling`, only
 * placement or registry credentials changed, so running tasks stay if their node still qualifies.
 * With `none`, tasks are unaffected, for example because only labels, the replica count or the
 * update config changed.
 */
export type SpecChangeKind = "workload" | "scheduling" | "none";

/** Classifies the difference between two specs of a service. */
export function classifySpecChange(before: ServiceSpec, after: ServiceSpec): SpecChangeKind {
  const samePorts = haveSameTaskPorts(
    before.EndpointSpec?.Ports ?? [],
    after.EndpointSpec?.Ports ?? [],
  );
  if (!samePorts || !haveSameWorkload(before.TaskTemplate, after.TaskTemplate)) return "workload";
  return haveSamePlacement(before.TaskTemplate, after.TaskTemplate) &&
    haveSameCredentials(before.TaskTemplate, after.TaskTemplate)
    ? "none"
    : "scheduling";
}

/** Returns whether two task specs are equal, ignoring placement and registry credentials. */
export function haveSameWorkload(a: TaskSpec, b: TaskSpec): boolean {
  return a === b || deepEqual(normalizeWorkload(a), normalizeWorkload(b));
}

/** Like `haveSameWorkload`, but also ignores the restart policy, which starts no new job run. */
export function haveSameJobWorkload(a: ServiceSpec, b: ServiceSpec): boolean {
  return haveSameWorkload(
    { ...a.TaskTemplate, RestartPolicy: {} },
    { ...b.TaskTemplate, RestartPolicy: {} },
  );
}

export function isUpdateForced(before: ServiceSpec, after: ServiceSpec): boolean {
  return after.TaskTemplate.ForceUpdate > before.TaskTemplate.ForceUpdate;
}

/** Returns `spec` with the mode and replica count of `other`. */
export function withModeOf(spec: ServiceSpec, other: ServiceSpec): ServiceSpec {
  return { ...spec, Mode: other.Mode };
}

/** Returns `spec`, stopped if `other` is. Whether a service is stopped is not part of a revision. */
export function withRunStateOf(spec: ServiceSpec, { Suspended }: ServiceSpec): ServiceSpec {
  const { Suspended: _suspended, ...revision } = spec;
  return Suspended === undefined ? revision : { ...revision, Suspended };
}

export function haveSamePlacement(a: TaskSpec, b: TaskSpec): boolean {
  return deepEqual(omitEmpty(a.Placement), omitEmpty(b.Placement));
}

export function haveSameCredentials(a: TaskSpec, b: TaskSpec): boolean {
  return deepEqual(a.ContainerSpec?.PullOptions, b.ContainerSpec?.PullOptions);
}

/**
 * Compares two port lists, ignoring the published number of ingress ports, which does not affect
 * tasks.
 */
export function haveSameTaskPorts(a: readonly PortConfig[], b: readonly PortConfig[]): boolean {
  const describe = ({
    Name = "",
    Protocol,
    TargetPort,
    PublishMode,
    PublishedPort = 0,
    HostIp = "",
  }: PortConfig): string =>
    JSON.stringify([
      Name,
      Protocol,
      TargetPort,
      PublishMode,
      PublishMode === "host" ? PublishedPort : 0,
      PublishMode === "host" ? HostIp : "",
    ]);
  return deepEqual(a.map(describe).sort(), b.map(describe).sort());
}

/**
 * Normalizes a task spec for comparison. Ignores empty fields and list order, which clients may
 * change when they send a spec back.
 */
function normalizeWorkload(spec: TaskSpec): unknown {
  const { Placement: _placement, ContainerSpec = {}, ...task } = omitInertFields(spec);
  const {
    PullOptions: _credentials,
    Mounts = [],
    Secrets = [],
    Configs = [],
    ...container
  } = ContainerSpec;
  const unordered = {
    Mounts: sortBy(Mounts, ({ Target }) => Target),
    Secrets: sortBy(Secrets, ({ File }) => File?.Name),
    Configs: sortBy(Configs, ({ File }) => File?.Name),
  };
  return omitEmpty({ ...task, ContainerSpec: { ...container, ...unordered } });
}

function sortBy<T>(items: readonly T[], keyOf: (item: T) => string | undefined): readonly T[] {
  return items.toSorted(
    (a, b) =>
      Number((keyOf(a) ?? "") > (keyOf(b) ?? "")) - Number((keyOf(a) ?? "") < (keyOf(b) ?? "")),
  );
}

/** Recursively drops fields whose value is null, an empty array or an empty object. */
function omitEmpty(value: unknown): unknown {
  if (value === null || typeof value !== "object") return value ?? undefined;
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map(omitEmpty);
  const fields = Object.entries(value).map(([name, field]) => [name, omitEmpty(field)] as const);
  const present = fields.filter(([, field]) => field !== undefined);
  return present.length === 0 ? undefined : Object.fromEntries(present);
}

/** Reports whether an edit scales, suspends or resumes a service, and adds nothing to its spec. */
export function isScaling(spec: ServiceSpec, old: ServiceSpec): boolean {
  const measure = (of: ServiceSpec): number => estimateSize({ ...of, Suspended: true });
  const changesCount = spec.Suspended !== old.Suspended || !deepEqual(spec.Mode, old.Mode);
  return changesCount && measure(spec) <= measure(old);
}
