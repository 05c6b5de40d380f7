import { deepEqual } from "../../lib/util/deep-equal.ts";
import type { PortConfig, ServiceSpec, TaskSpec } from "../../model/index.ts";

/**
 * What an edit of a service means for its tasks.
 *
 * - `workload`: they run something else, and are replaced.
 * - `scheduling`: only placement or registry credentials differ. Running tasks stay if they fit.
 * - `none`: they are unaffected, as by labels, replica counts or the update configuration.
 */
export type SpecChange = "workload" | "scheduling" | "none";

/** Classifies the difference between two specs of a service. */
export function classifyChange(before: ServiceSpec, after: ServiceSpec): SpecChange {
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

/** Reports whether two task specs run the same thing, wherever it runs and however it is pulled. */
export function haveSameWorkload(a: TaskSpec, b: TaskSpec): boolean {
  return a === b || deepEqual(normalizeWorkload(a), normalizeWorkload(b));
}

export function haveSamePlacement(a: TaskSpec, b: TaskSpec): boolean {
  return deepEqual(omitEmpty(a.Placement), omitEmpty(b.Placement));
}

export function haveSameCredentials(a: TaskSpec, b: TaskSpec): boolean {
  return deepEqual(a.ContainerSpec?.PullOptions, b.ContainerSpec?.PullOptions);
}

/** Compares ports as a task sees them. The number of an ingress port does not concern the task. */
export function haveSameTaskPorts(a: readonly PortConfig[], b: readonly PortConfig[]): boolean {
  const describe = ({
    Name = "",
    Protocol,
    TargetPort,
    PublishMode,
    PublishedPort = 0,
  }: PortConfig): string =>
    JSON.stringify([
      Name,
      Protocol,
      TargetPort,
      PublishMode,
      PublishMode === "host" ? PublishedPort : 0,
    ]);
  return deepEqual(a.map(describe).sort(), b.map(describe).sort());
}

/** Removes differences that clients introduce by sending a spec back: empty fields and order. */
function normalizeWorkload({
  Placement: _placement,
  ContainerSpec = {},
  ...task
}: TaskSpec): unknown {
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
