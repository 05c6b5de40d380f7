import { declareIgnoredKey, listOf, structOf, type YamlDecoderResult } from "./decoders.ts";
import {
  byteSizeDecoder,
  decimalDecoder,
  durationDecoder,
  integerDecoder,
  labelsDecoder,
  nonNegativeIntegerDecoder,
  oneOf,
  stringDecoder,
  stringListDecoder,
} from "./scalars.ts";

export const GPU_RESERVATION_HINT =
  "reserve GPUs with deploy.resources.reservations.generic_resources";

const updateConfig = structOf({
  parallelism: nonNegativeIntegerDecoder,
  delay: durationDecoder,
  failure_action: oneOf("pause", "continue", "rollback"),
  monitor: durationDecoder,
  max_failure_ratio: decimalDecoder,
  order: oneOf("stop-first", "start-first"),
});
export type ComposeUpdateConfig = YamlDecoderResult<typeof updateConfig>;

const genericResource = structOf({
  discrete_resource_spec: structOf({ kind: stringDecoder, value: nonNegativeIntegerDecoder }),
});

/** Schema of a service's `deploy` section. */
export const deploySchema = structOf({
  mode: oneOf("replicated", "global", "replicated-job", "global-job"),
  replicas: nonNegativeIntegerDecoder,
  labels: labelsDecoder,
  endpoint_mode: oneOf("vip", "dnsrr"),
  placement: structOf({
    constraints: stringListDecoder,
    preferences: listOf(structOf({ spread: stringDecoder })),
    max_replicas_per_node: nonNegativeIntegerDecoder,
  }),
  resources: structOf({
    limits: structOf({ cpus: decimalDecoder, memory: byteSizeDecoder, pids: integerDecoder }),
    reservations: structOf({
      cpus: decimalDecoder,
      memory: byteSizeDecoder,
      generic_resources: listOf(genericResource),
      devices: declareIgnoredKey(GPU_RESERVATION_HINT),
    }),
  }),
  restart_policy: structOf({
    condition: oneOf("none", "on-failure", "any", "no", "always", "unless-stopped"),
    delay: durationDecoder,
    max_attempts: nonNegativeIntegerDecoder,
    window: durationDecoder,
  }),
  update_config: updateConfig,
  rollback_config: updateConfig,
});
