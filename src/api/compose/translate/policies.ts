import { getOwnEntry, omitEmpty } from "../../../lib/util/objects.ts";
import type {
  RestartPolicy,
  ServiceMode,
  TaskSpec,
  UpdateConfig,
} from "../../../model/workload/index.ts";
import { createComposeError } from "../diagnostics.ts";
import type { ComposeUpdateConfig } from "../schema/deploy.ts";
import type { ComposeService } from "../schema/service.ts";
import { getKeyLocation } from "../schema/source-info.ts";
import type { ServiceTranslationContext } from "./context.ts";

const NANO = 1e9;
/** The kernel's default CFS period, in microseconds. */
const DEFAULT_CPU_PERIOD_US = 100_000;

/**
 * Reports whether a service runs to completion. This is the case if it has a job mode, or if
 * another service waits for it to complete.
 */
function isOneShot({ project, key, service }: ServiceTranslationContext): boolean {
  return (
    service.deploy?.mode?.endsWith("-job") === true ||
    Object.values(project.allServices).some(
      (other) => getOwnEntry(other.depends_on, key)?.condition === "service_completed_successfully",
    )
  );
}

/**
 * Returns a setting that can be specified both on the service and under `deploy`. If both are set,
 * the values must be equal.
 */
function chooseSetting(
  service: ComposeService,
  key: "scale" | "cpus" | "mem_limit" | "mem_reservation" | "pids_limit",
  deployValue: number | undefined,
): number | undefined {
  const value = service[key];
  if (value !== undefined && deployValue !== undefined && value !== deployValue)
    throw createComposeError(getKeyLocation(service, key), "conflicts with the value under deploy");
  return deployValue ?? value;
}

export function buildServiceMode(
  context: ServiceTranslationContext,
  scale: number | undefined,
): ServiceMode {
  const { service } = context;
  const { deploy = {} } = service;
  const replicas = scale ?? chooseSetting(service, "scale", deploy.replicas);
  if (deploy.mode?.startsWith("global")) {
    if (replicas !== undefined)
      throw createComposeError(
        getKeyLocation(deploy, "replicas"),
        "a global service has one task on each node",
      );
    return isOneShot(context) ? { GlobalJob: {} } : { Global: {} };
  }
  return isOneShot(context)
    ? { ReplicatedJob: omitEmpty({ MaxConcurrent: replicas, TotalCompletions: replicas }) }
    : { Replicated: omitEmpty({ Replicas: replicas }) };
}

export function buildTaskResources({
  service,
}: ServiceTranslationContext): NonNullable<TaskSpec["Resources"]> {
  const { limits = {}, reservations = {} } = service.deploy?.resources ?? {};
  const positive = (value: number | undefined): number | undefined =>
    value !== undefined && value > 0 ? Math.round(value) : undefined;
  const quota = (service.cpu_quota ?? 0) / (service.cpu_period || DEFAULT_CPU_PERIOD_US);
  const cpus = chooseSetting(service, "cpus", limits.cpus);
  if (cpus && quota > 0)
    throw createComposeError(getKeyLocation(service, "cpu_quota"), "cannot be combined with cpus");
  const memory = positive(chooseSetting(service, "mem_limit", limits.memory));
  const generic = (reservations.generic_resources ?? []).map(
    ({ discrete_resource_spec: { kind = "", value = 0 } = {} }) => ({
      DiscreteResourceSpec: { Kind: kind, Value: value },
    }),
  );
  return omitEmpty({
    Limits: omitEmpty({
      NanoCPUs: positive((cpus || quota) * NANO),
      MemoryBytes: memory,
      Pids: positive(chooseSetting(service, "pids_limit", limits.pids)),
    }),
    Reservations: omitEmpty({
      NanoCPUs: positive((reservations.cpus ?? 0) * NANO),
      MemoryBytes: positive(chooseSetting(service, "mem_reservation", reservations.memory)),
      GenericResources: generic,
    }),
    SwapBytes: getSwapBytes(service, memory),
    MemorySwappiness: service.mem_swappiness,
  });
}

/** Converts `memswap_limit`, which includes the memory, to the amount of swap. */
function getSwapBytes(service: ComposeService, memory: number | undefined): number | undefined {
  const { memswap_limit: total = 0 } = service;
  if (total === 0 || (total < 0 && memory === undefined)) return undefined;
  if (total < 0) return -1;
  if (memory === undefined || total < memory)
    throw createComposeError(
      getKeyLocation(service, "memswap_limit"),
      "requires a memory limit that is not higher",
    );
  return total - memory;
}

const RESTART_CONDITIONS = {
  no: "none",
  none: "none",
  "on-failure": "on-failure",
  any: "any",
  always: "any",
  "unless-stopped": "any",
} as const;

/** Builds the restart policy from `deploy.restart_policy`, falling back to the `restart` key. */
export function buildRestartPolicy(context: ServiceTranslationContext): RestartPolicy | undefined {
  const { restart = "", deploy = {} } = context.service;
  const { restart_policy: policy } = deploy;
  if (policy !== undefined)
    return omitEmpty({
      Condition: policy.condition && RESTART_CONDITIONS[policy.condition],
      Delay: policy.delay,
      MaxAttempts: policy.max_attempts,
      Window: policy.window,
    });
  const [word = "", attempts] = restart.split(":");
  const Condition = getOwnEntry(RESTART_CONDITIONS, word) ?? getDefaultCondition(context);
  const MaxAttempts = attempts === undefined ? undefined : Number(attempts);
  return Condition && omitEmpty({ Condition, MaxAttempts });
}

function getDefaultCondition(context: ServiceTranslationContext): RestartPolicy["Condition"] {
  if (isOneShot(context) && !context.service.deploy?.mode?.endsWith("-job")) return "none";
  // Default to `on-failure`. With docker compose's default of `none`, a task on a failed node would
  // never be replaced.
  return context.project.dialect === "compose" ? "on-failure" : undefined;
}

export function buildUpdateConfig(
  config: ComposeUpdateConfig | undefined,
  defaultOrder: UpdateConfig["Order"],
): UpdateConfig | undefined {
  if (config === undefined && defaultOrder === "stop-first") return undefined;
  const { parallelism = 1, max_failure_ratio: ratio = 0, order = defaultOrder } = config ?? {};
  return {
    Parallelism: parallelism,
    MaxFailureRatio: ratio,
    Order: order,
    ...omitEmpty({
      Delay: config?.delay,
      FailureAction: config?.failure_action,
      Monitor: config?.monitor,
    }),
  };
}
