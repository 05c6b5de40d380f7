import type { ServiceSpec, UpdateConfig } from "../../../../model/workload/index.ts";

const SECOND = 1e9;
const UPDATE: UpdateConfig = {
  Parallelism: 1,
  FailureAction: "pause",
  Monitor: 5 * SECOND,
  MaxFailureRatio: 0,
  Order: "stop-first",
};

/** Fills in defaults for unset fields, for `?insertDefaults=true`. */
export function applyServiceDefaults(spec: ServiceSpec): ServiceSpec {
  const {
    ContainerSpec,
    Resources = {},
    RestartPolicy,
    Placement = {},
    ...task
  } = spec.TaskTemplate;
  return {
    ...spec,
    TaskTemplate: {
      ...(ContainerSpec === undefined
        ? {}
        : { ContainerSpec: { StopGracePeriod: 10 * SECOND, DNSConfig: {}, ...ContainerSpec } }),
      Resources,
      RestartPolicy:
        RestartPolicy === undefined
          ? { Condition: "any", Delay: 5 * SECOND, MaxAttempts: 0 }
          : { Delay: 5 * SECOND, ...RestartPolicy },
      Placement,
      ...task,
    },
    UpdateConfig: { ...updateWithDefaults(spec.UpdateConfig) },
    RollbackConfig: { ...updateWithDefaults(spec.RollbackConfig) },
  };
}

function updateWithDefaults(config: UpdateConfig | undefined): UpdateConfig {
  return config === undefined ? UPDATE : { Monitor: 5 * SECOND, ...config };
}
