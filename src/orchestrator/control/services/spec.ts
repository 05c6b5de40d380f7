import { goQuote } from "../../../lib/util/go-quote.ts";
import type { EndpointSpec, PortConfig, RestartPolicy, ServiceMode, ServiceSpec, TaskSpec, UpdateConfig } from "../../../model/index.ts";
import { badRequest } from "../fault.ts";
import type { GivenService, GivenTask } from "../shapes/service.ts";
import { containerSpecOf } from "./container.ts";

/**
 * The specification as the cluster keeps it: what reading it back gives. Checks are the daemon's, in its order; those of the cluster follow in `checks.ts`.
 * `name` is what a service without a name is called.
 */
export function serviceSpecOf(given: GivenService, name: () => string): ServiceSpec {
  const { UpdateConfig, RollbackConfig, EndpointSpec } = given;
  const task = taskSpecOf(given.TaskTemplate);
  const update = UpdateConfig === undefined ? undefined : updateConfigOf(UpdateConfig);
  const rollback = RollbackConfig === undefined ? undefined : updateConfigOf(RollbackConfig);
  const endpoint = EndpointSpec === undefined ? undefined : endpointSpecOf(EndpointSpec);
  return {
    Name: given.Name ?? name(),
    Labels: given.Labels,
    TaskTemplate: task,
    Mode: modeOf(given.Mode),
    ...(update === undefined ? {} : { UpdateConfig: update }),
    ...(rollback === undefined ? {} : { RollbackConfig: rollback }),
    ...(given.Networks === undefined ? {} : { Networks: given.Networks }),
    ...(endpoint === undefined ? {} : { EndpointSpec: endpoint }),
  };
}

function taskSpecOf(given: GivenTask): TaskSpec {
  const { Runtime, ContainerSpec, PluginSpec, NetworkAttachmentSpec: _, RestartPolicy, Placement, ...same } = given;
  const runtime = Runtime ?? "container";
  if (runtime !== "container" && runtime !== "plugin") throw badRequest("unsupported runtime");
  if (runtime === "container" ? ContainerSpec === undefined : PluginSpec === undefined) throw badRequest("mismatched Runtime and *Spec fields");
  if (runtime === "plugin" || ContainerSpec === undefined) throw badRequest('runtime type "plugin" only supported in experimental');
  const container = containerSpecOf(ContainerSpec);
  return {
    ContainerSpec: container,
    ...same,
    ...(RestartPolicy === undefined ? {} : { RestartPolicy: restartPolicyOf(RestartPolicy) }),
    ...(Placement === undefined ? {} : { Placement: placementOf(Placement) }),
    Runtime: runtime,
  };
}

function restartPolicyOf(given: NonNullable<GivenTask["RestartPolicy"]>): RestartPolicy {
  const condition = given.Condition ?? "any";
  if (condition !== "none" && condition !== "on-failure" && condition !== "any") throw badRequest(`invalid RestartCondition: ${goQuote(condition)}`);
  return { ...given, Condition: condition, MaxAttempts: given.MaxAttempts ?? 0 };
}

function placementOf(given: NonNullable<GivenTask["Placement"]>): NonNullable<TaskSpec["Placement"]> {
  const { Preferences, ...same } = given;
  const spreads = Preferences?.filter(({ Spread }) => Spread !== undefined) ?? [];
  return { ...same, ...(spreads.length === 0 ? {} : { Preferences: spreads }) };
}

function updateConfigOf(given: NonNullable<GivenService["UpdateConfig"]>): UpdateConfig {
  const action = given.FailureAction ?? "pause";
  if (action !== "pause" && action !== "continue" && action !== "rollback") throw badRequest(`unrecognized update failure action ${action}`);
  const order = given.Order === "" ? "stop-first" : given.Order;
  if (order !== "stop-first" && order !== "start-first") throw badRequest(`unrecognized update order ${order}`);
  return { ...given, FailureAction: action, Order: order };
}

function endpointSpecOf({ Mode, Ports }: NonNullable<GivenService["EndpointSpec"]>): EndpointSpec {
  const mode = Mode ?? "vip";
  if (mode !== "vip" && mode !== "dnsrr") throw badRequest(`invalid resolution mode: ${goQuote(mode)}`);
  return { Mode: mode, ...(Ports === undefined ? {} : { Ports: Ports.map(portOf) }) };
}

type GivenPort = NonNullable<NonNullable<GivenService["EndpointSpec"]>["Ports"]>[number];

/** A word nobody knows stands for the first there is, as in Docker. */
function portOf({ Protocol, PublishMode, ...same }: GivenPort): PortConfig {
  const protocol = Protocol?.toLowerCase();
  return {
    ...same,
    Protocol: protocol === "udp" || protocol === "sctp" ? protocol : "tcp",
    PublishMode: PublishMode?.toLowerCase() === "host" ? "host" : "ingress",
  };
}

function modeOf(given: GivenService["Mode"]): ServiceMode {
  const { Replicated, Global, ReplicatedJob, GlobalJob } = given;
  if ([Replicated, Global, ReplicatedJob, GlobalJob].filter((mode) => mode !== undefined).length > 1) throw badRequest("must specify only one service mode");
  if (Global !== undefined) return { Global: {} };
  if (GlobalJob !== undefined) return { GlobalJob: {} };
  if (ReplicatedJob !== undefined) {
    const concurrent = ReplicatedJob.MaxConcurrent ?? 1;
    return { ReplicatedJob: { MaxConcurrent: concurrent, TotalCompletions: ReplicatedJob.TotalCompletions ?? concurrent } };
  }
  return { Replicated: { Replicas: Replicated?.Replicas ?? 1 } };
}
