import type { JsonObject, JsonValue } from "../../../lib/util/json.ts";
import { omitEmpty } from "../service-spec.ts";
import type { StackService } from "./load.ts";
import type { ComposeService, ComposeUpdateConfig } from "./schema.ts";

import { createComposeError } from "./values.ts";

type Deploy = NonNullable<ComposeService["deploy"]>;

export function buildComposeMode({
  stack,
  key,
  service: { deploy = {} },
}: StackService): JsonObject {
  const { mode = "replicated", replicas } = deploy;
  const place = (): ReturnType<typeof stack.locate> =>
    stack.locate("services", key, "deploy", "replicas");
  if (replicas !== undefined && replicas < 0)
    throw createComposeError(place(), "must not be negative");
  if (replicas !== undefined && mode.startsWith("global"))
    throw createComposeError(place(), "a global service has one task on each node");
  switch (mode) {
    case "global":
      return { Global: {} };
    case "global-job":
      return { GlobalJob: {} };
    case "replicated":
      return { Replicated: replicas === undefined ? {} : { Replicas: replicas } };
    case "replicated-job":
      return {
        ReplicatedJob:
          replicas === undefined ? {} : { MaxConcurrent: replicas, TotalCompletions: replicas },
      };
  }
}

const NANO = 1e9;

export function buildComposeResources({
  limits = {},
  reservations = {},
}: NonNullable<Deploy["resources"]> = {}): JsonObject {
  const amounts = ({
    cpus,
    memory,
  }: {
    readonly cpus?: number;
    readonly memory?: number;
  }): Record<string, JsonValue | undefined> => ({
    NanoCPUs: cpus === undefined ? undefined : Math.round(cpus * NANO),
    MemoryBytes: memory,
  });
  const generic = (reservations.generic_resources ?? []).map(
    ({ discrete_resource_spec: { kind = "", value = 0 } = {} }) => ({
      DiscreteResourceSpec: { Kind: kind, Value: value },
    }),
  );
  return omitEmpty({
    Limits: omitEmpty({ ...amounts(limits), Pids: limits.pids }),
    Reservations: omitEmpty({ ...amounts(reservations), GenericResources: generic }),
  });
}

/** Builds the restart policy from `deploy.restart_policy`, falling back to the `restart` key. */
export function buildComposeRestartPolicy({
  stack,
  key,
  service: { restart, deploy = {} },
}: StackService): JsonObject | undefined {
  const { restart_policy: policy } = deploy;
  if (policy !== undefined)
    return omitUndefined({
      Condition: policy.condition,
      Delay: policy.delay,
      MaxAttempts: policy.max_attempts,
      Window: policy.window,
    });
  if (restart === undefined) return undefined;
  const [, word = "", attempts] =
    /^(no|false|always|unless-stopped|on-failure)(?::(\d+))?$/.exec(restart) ?? [];
  if (word === "")
    throw createComposeError(
      stack.locate("services", key, "restart"),
      `${JSON.stringify(restart)} is none of no, always, unless-stopped, on-failure`,
    );
  const condition =
    word === "no" || word === "false" ? "none" : word === "on-failure" ? "on-failure" : "any";
  return omitUndefined({
    Condition: condition,
    MaxAttempts: attempts === undefined ? undefined : Number(attempts),
  });
}

export function buildComposeUpdateConfig(
  config: ComposeUpdateConfig | undefined,
): JsonObject | undefined {
  if (config === undefined) return undefined;
  return omitUndefined({
    Parallelism: config.parallelism ?? 1,
    Delay: config.delay,
    FailureAction: config.failure_action,
    Monitor: config.monitor,
    MaxFailureRatio: config.max_failure_ratio ?? 0,
    Order: config.order,
  });
}

/** Omits undefined fields, but keeps zero values. */
function omitUndefined(fields: Readonly<Record<string, JsonValue | undefined>>): JsonObject {
  return Object.fromEntries(
    Object.entries(fields).filter((entry): entry is [string, JsonValue] => entry[1] !== undefined),
  );
}
