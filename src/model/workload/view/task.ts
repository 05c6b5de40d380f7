import { memoizeByObject } from "../../../lib/util/memoize.ts";
import { listContainers } from "../instances.ts";
import type {
  ContainerSpec,
  Labels,
  NetworkAttachmentConfig,
  Placement,
  Resources,
  TaskSpec,
} from "../spec.ts";
import { listStorage, type TaskStorage } from "./storage.ts";

/** The normalized form of a `TaskSpec`. */
export interface TaskView {
  readonly main: ContainerSpec;
  /** All containers, in start order. */
  readonly containers: readonly { readonly spec: ContainerSpec; readonly role: ContainerRole }[];
  readonly restart: TaskRestart;
  readonly storage: readonly TaskStorage[];
  readonly placement: PlacementRules;
  readonly reservations: Resources | undefined;
  /** The limits of each container that has none of its own. */
  readonly limits: NonNullable<ContainerSpec["Limits"]>;
  /** The task's own networks. If it lists none, it joins `ServiceView.networks`. */
  readonly networks: readonly NetworkAttachmentConfig[] | undefined;
  /** The name of the log driver, or an empty string for the engine's default. */
  readonly logDriver: string;
  readonly namespace: string;
  readonly labels: Labels;
  /** False for a plain Swarm task, which has no task labels, namespace or affinity rules. */
  readonly isSubjectToAffinity: boolean;
}

/**
 * An `init` container runs to completion before the regular containers start. A `background`
 * container starts before the regular containers and stops after them.
 */
export type ContainerRole = "init" | "background" | "regular";

type RestartCondition = "always" | "on-failure" | "never";

/**
 * What follows the exit of a container. With `new-task`, the task ends. With `in-place`, the node
 * restarts the container if `condition` holds. Either way, `replacement` applies once the task has
 * ended.
 */
export type TaskRestart = { readonly replacement: TaskReplacement } & (
  | { readonly kind: "new-task" }
  | { readonly kind: "in-place"; readonly condition: RestartCondition }
);

/** When the planner replaces a task that has ended or must leave its node. */
interface TaskReplacement {
  readonly condition: RestartCondition;
  /** A fixed delay, or `undefined` for exponential backoff. */
  readonly delayMs: number | undefined;
  /** The maximum number of replacements within `windowMs`, or 0 for no limit. */
  readonly maxAttempts: number;
  /** If this is 0, all attempts count. */
  readonly windowMs: number;
}

export type PlacementRules = Required<Placement>;

const CONDITIONS = { any: "always", "on-failure": "on-failure", none: "never" } as const;

/** Returns the view of a task spec. Specs are immutable, so each view is built once. */
export const getTaskView = memoizeByObject((spec: TaskSpec): TaskView => {
  const { ContainerSpec: main = {}, InitContainers = [], Placement, Resources } = spec;
  const containers = listContainers(spec);
  const mounts = containers.flatMap(({ Mounts = [] }) => Mounts);
  return {
    main,
    containers: containers.map((container, index) => {
      const init = InitContainers[index];
      const role = init === undefined ? "regular" : init.Background ? "background" : "init";
      return { spec: container, role };
    }),
    restart: toRestart(spec),
    storage: listStorage(mounts, spec.Volumes ?? []),
    placement: toPlacementRules(Placement ?? {}),
    reservations: Resources?.Reservations,
    limits: Resources?.Limits ?? {},
    networks: spec.Networks,
    logDriver: spec.LogDriver?.Name ?? "",
    namespace: spec.Namespace ?? "",
    labels: spec.Labels ?? {},
    isSubjectToAffinity: (spec.Labels ?? spec.Namespace ?? Placement?.Affinities) !== undefined,
  };
});

function toPlacementRules(placement: Placement): PlacementRules {
  return {
    Constraints: placement.Constraints ?? [],
    Preferences: placement.Preferences ?? [],
    MaxReplicas: placement.MaxReplicas ?? 0,
    Platforms: placement.Platforms ?? [],
    NodeSelectors: placement.NodeSelectors ?? [],
    Affinities: placement.Affinities ?? [],
    AllowPaused: placement.AllowPaused ?? false,
  };
}

function toRestart({ RestartPolicy = {}, ContainerRestart }: TaskSpec): TaskRestart {
  const { Condition = "any", Delay, MaxAttempts = 0, Window = 0 } = RestartPolicy;
  const replacement = {
    condition: CONDITIONS[Condition],
    delayMs: Delay === undefined ? undefined : Delay / 1e6,
    maxAttempts: MaxAttempts,
    windowMs: Window / 1e6,
  };
  return ContainerRestart === undefined
    ? { kind: "new-task", replacement }
    : { kind: "in-place", condition: ContainerRestart, replacement };
}
