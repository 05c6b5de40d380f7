import { ignored, listOf, type ReaderResult, structOf } from "./readers.ts";
import {
  byteSizeValue,
  countValue,
  decimalValue,
  durationValue,
  integerValue,
  labelsValue,
  oneOf,
  stringList,
  stringValue,
} from "./scalars.ts";

export const GPU_ADVICE = "reserve GPUs with deploy.resources.reservations.generic_resources";

const updateConfig = structOf({
  parallelism: countValue,
  delay: durationValue,
  failure_action: oneOf("pause", "continue", "rollback"),
  monitor: durationValue,
  max_failure_ratio: decimalValue,
  order: oneOf("stop-first", "start-first"),
});
export type ComposeUpdateConfig = ReaderResult<typeof updateConfig>;

const genericResource = structOf({
  discrete_resource_spec: structOf({ kind: stringValue, value: countValue }),
});

/** Schema of a service's `deploy` section. */
export const deploySchema = structOf({
  mode: oneOf("replicated", "global", "replicated-job", "global-job"),
  replicas: countValue,
  labels: labelsValue,
  endpoint_mode: oneOf("vip", "dnsrr"),
  placement: structOf({
    constraints: stringList,
    preferences: listOf(structOf({ spread: stringValue })),
    max_replicas_per_node: countValue,
  }),
  resources: structOf({
    limits: structOf({ cpus: decimalValue, memory: byteSizeValue, pids: integerValue }),
    reservations: structOf({
      cpus: decimalValue,
      memory: byteSizeValue,
      generic_resources: listOf(genericResource),
      devices: ignored(GPU_ADVICE),
    }),
  }),
  restart_policy: structOf({
    condition: oneOf("none", "on-failure", "any", "no", "always", "unless-stopped"),
    delay: durationValue,
    max_attempts: countValue,
    window: durationValue,
  }),
  update_config: updateConfig,
  rollback_config: updateConfig,
});
