import type { JsonObject, JsonValue } from "../../../lib/util/json.ts";
import { said } from "../service-spec.ts";
import type { ServiceOfStack } from "./load.ts";
import type { ComposeService, ComposeUpdate } from "./schema.ts";

import { composeFault } from "./values.ts";

type Deploy = NonNullable<ComposeService["deploy"]>;

export function modeOf({ stack, key, service: { deploy = {} } }: ServiceOfStack): JsonObject {
  const { mode = "replicated", replicas } = deploy;
  const place = (): ReturnType<typeof stack.placeOf> => stack.placeOf("services", key, "deploy", "replicas");
  if (replicas !== undefined && replicas < 0) throw composeFault(place(), "must not be negative");
  if (replicas !== undefined && mode.startsWith("global")) throw composeFault(place(), "a global service has one task on each node");
  switch (mode) {
    case "global":
      return { Global: {} };
    case "global-job":
      return { GlobalJob: {} };
    case "replicated":
      return { Replicated: replicas === undefined ? {} : { Replicas: replicas } };
    case "replicated-job":
      return { ReplicatedJob: replicas === undefined ? {} : { MaxConcurrent: replicas, TotalCompletions: replicas } };
  }
}

const NANO = 1e9;

export function resourcesOf({ limits = {}, reservations = {} }: NonNullable<Deploy["resources"]> = {}): JsonObject {
  const amounts = ({ cpus, memory }: { readonly cpus?: number; readonly memory?: number }): Record<string, JsonValue | undefined> => ({
    NanoCPUs: cpus === undefined ? undefined : Math.round(cpus * NANO),
    MemoryBytes: memory,
  });
  const generic = (reservations.generic_resources ?? []).map(({ discrete_resource_spec: { kind = "", value = 0 } = {} }) => ({
    DiscreteResourceSpec: { Kind: kind, Value: value },
  }));
  return said({
    Limits: said({ ...amounts(limits), Pids: limits.pids }),
    Reservations: said({ ...amounts(reservations), GenericResources: generic }),
  });
}

/** `deploy.restart_policy`, or `restart` as other programs have it. */
export function restartPolicyOf({ stack, key, service: { restart, deploy = {} } }: ServiceOfStack): JsonObject | undefined {
  const { restart_policy: policy } = deploy;
  if (policy !== undefined) return given({ Condition: policy.condition, Delay: policy.delay, MaxAttempts: policy.max_attempts, Window: policy.window });
  if (restart === undefined) return undefined;
  const [, word = "", attempts] = /^(no|false|always|unless-stopped|on-failure)(?::(\d+))?$/.exec(restart) ?? [];
  if (word === "")
    throw composeFault(stack.placeOf("services", key, "restart"), `${JSON.stringify(restart)} is none of no, always, unless-stopped, on-failure`);
  const condition = word === "no" || word === "false" ? "none" : word === "on-failure" ? "on-failure" : "any";
  return given({ Condition: condition, MaxAttempts: attempts === undefined ? undefined : Number(attempts) });
}

export function updateConfigOf(config: ComposeUpdate | undefined): JsonObject | undefined {
  if (config === undefined) return undefined;
  return given({
    Parallelism: config.parallelism ?? 1,
    Delay: config.delay,
    FailureAction: config.failure_action,
    Monitor: config.monitor,
    MaxFailureRatio: config.max_failure_ratio ?? 0,
    Order: config.order,
  });
}

/** Without what was not given; a zero is. */
function given(members: Readonly<Record<string, JsonValue | undefined>>): JsonObject {
  return Object.fromEntries(Object.entries(members).filter((entry): entry is [string, JsonValue] => entry[1] !== undefined));
}
