import { quoteGoString } from "../../../../lib/util/encoding/go-quote.ts";
import type {
  EndpointSpec,
  PortConfig,
  RestartPolicy,
  ServiceMode,
  ServiceSpec,
  TaskSpec,
  UpdateConfig,
} from "../../../../model/workload/index.ts";
import { createBadRequestError } from "../../../../orchestrator/index.ts";
import type { ServiceSpecInput, TaskSpecInput } from "../schemas/service.ts";
import { normalizeContainerSpec } from "./container.ts";

/**
 * Normalizes a service spec into the form that is stored and returned by the API. Runs the Docker
 * daemon's checks in the same order; SwarmKit's checks run on the leader.
 */
export function normalizeServiceSpec(input: ServiceSpecInput): ServiceSpec {
  const { UpdateConfig, RollbackConfig, EndpointSpec } = input;
  const task = normalizeTaskSpec(input.TaskTemplate);
  const update = UpdateConfig === undefined ? undefined : normalizeUpdateConfig(UpdateConfig);
  const rollback = RollbackConfig === undefined ? undefined : normalizeUpdateConfig(RollbackConfig);
  const endpoint = EndpointSpec === undefined ? undefined : normalizeEndpointSpec(EndpointSpec);
  return {
    Name: input.Name ?? "",
    Labels: input.Labels,
    TaskTemplate: task,
    Mode: normalizeMode(input.Mode),
    ...(update === undefined ? {} : { UpdateConfig: update }),
    ...(rollback === undefined ? {} : { RollbackConfig: rollback }),
    ...(input.Networks === undefined ? {} : { Networks: input.Networks }),
    ...(endpoint === undefined ? {} : { EndpointSpec: endpoint }),
  };
}

function normalizeTaskSpec(input: TaskSpecInput): TaskSpec {
  const {
    Runtime,
    ContainerSpec,
    PluginSpec,
    NetworkAttachmentSpec: _,
    RestartPolicy,
    Placement,
    ...rest
  } = input;
  const runtime = Runtime ?? "container";
  if (runtime !== "container" && runtime !== "plugin")
    throw createBadRequestError("unsupported runtime");
  if (runtime === "container" ? ContainerSpec === undefined : PluginSpec === undefined)
    throw createBadRequestError("mismatched Runtime and *Spec fields");
  if (runtime === "plugin" || ContainerSpec === undefined)
    throw createBadRequestError('runtime type "plugin" only supported in experimental');
  const container = normalizeContainerSpec(ContainerSpec);
  return {
    ContainerSpec: container,
    ...rest,
    ...(RestartPolicy === undefined
      ? {}
      : { RestartPolicy: normalizeRestartPolicy(RestartPolicy) }),
    ...(Placement === undefined ? {} : { Placement: normalizePlacement(Placement) }),
    Runtime: runtime,
  };
}

function normalizeRestartPolicy(input: NonNullable<TaskSpecInput["RestartPolicy"]>): RestartPolicy {
  const condition = input.Condition ?? "any";
  if (condition !== "none" && condition !== "on-failure" && condition !== "any")
    throw createBadRequestError(`invalid RestartCondition: ${quoteGoString(condition)}`);
  return { ...input, Condition: condition, MaxAttempts: input.MaxAttempts ?? 0 };
}

function normalizePlacement(
  input: NonNullable<TaskSpecInput["Placement"]>,
): NonNullable<TaskSpec["Placement"]> {
  const { Preferences, ...rest } = input;
  const spreads = Preferences?.filter(({ Spread }) => Spread !== undefined) ?? [];
  return { ...rest, ...(spreads.length === 0 ? {} : { Preferences: spreads }) };
}

function normalizeUpdateConfig(input: NonNullable<ServiceSpecInput["UpdateConfig"]>): UpdateConfig {
  const action = input.FailureAction ?? "pause";
  if (action !== "pause" && action !== "continue" && action !== "rollback")
    throw createBadRequestError(`unrecognized update failure action ${action}`);
  const order = input.Order === "" ? "stop-first" : input.Order;
  if (order !== "stop-first" && order !== "start-first")
    throw createBadRequestError(`unrecognized update order ${order}`);
  return { ...input, FailureAction: action, Order: order };
}

function normalizeEndpointSpec({
  Mode,
  Ports,
}: NonNullable<ServiceSpecInput["EndpointSpec"]>): EndpointSpec {
  const mode = Mode ?? "vip";
  if (mode !== "vip" && mode !== "dnsrr")
    throw createBadRequestError(`invalid resolution mode: ${quoteGoString(mode)}`);
  return { Mode: mode, ...(Ports === undefined ? {} : { Ports: Ports.map(normalizePort) }) };
}

type PortInput = NonNullable<NonNullable<ServiceSpecInput["EndpointSpec"]>["Ports"]>[number];

/**
 * Normalizes a port. As in Docker, an unknown protocol means `tcp` and an unknown mode means
 * `ingress`.
 */
function normalizePort({ Protocol, PublishMode, ...rest }: PortInput): PortConfig {
  const protocol = Protocol?.toLowerCase();
  return {
    ...rest,
    Protocol: protocol === "udp" || protocol === "sctp" ? protocol : "tcp",
    PublishMode: PublishMode?.toLowerCase() === "host" ? "host" : "ingress",
  };
}

function normalizeMode(input: ServiceSpecInput["Mode"]): ServiceMode {
  const { Replicated, Global, ReplicatedJob, GlobalJob } = input;
  if (
    [Replicated, Global, ReplicatedJob, GlobalJob].filter((mode) => mode !== undefined).length > 1
  )
    throw createBadRequestError("must specify only one service mode");
  if (Global !== undefined) return { Global: {} };
  if (GlobalJob !== undefined) return { GlobalJob: {} };
  if (ReplicatedJob !== undefined) {
    const concurrent = ReplicatedJob.MaxConcurrent ?? 1;
    return {
      ReplicatedJob: {
        MaxConcurrent: concurrent,
        TotalCompletions: ReplicatedJob.TotalCompletions ?? concurrent,
      },
    };
  }
  return { Replicated: { Replicas: Replicated?.Replicas ?? 1 } };
}
