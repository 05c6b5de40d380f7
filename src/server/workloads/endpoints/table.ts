import type { MethodRequest, MethodResponse, MethodsWith } from "../../../model/index.ts";
import type { WorkloadMethodName } from "../../../model/workload/index.ts";
import type { OrchestratorMethod } from "../orchestrator-service.ts";
import { readNodeUsageHistory, readServiceUsageHistory } from "../usage/history.ts";
import { listNodeUsage, listServiceUsage, listTaskUsage } from "../usage/latest.ts";
import { authorizeKubeletRequest, locateKubelet } from "./kubelet.ts";
import { validateAdmission, validateNodeReport } from "./node-input.ts";
import { attachNodeToken, renewNodeToken } from "./node-tokens.ts";
import { callOrchestrator, type OrchestratorDeps } from "./orchestrator.ts";
import { announceKubernetesServer, enableKubernetes } from "./resources.ts";
import { requestSamples, revealsJoinToken } from "./store-only.ts";

type WorkloadEndpoints = {
  readonly [M in MethodsWith<{ by: "leader" }> & WorkloadMethodName]: (
    deps: OrchestratorDeps,
    request: MethodRequest<M>,
  ) => MethodResponse<M> | Promise<MethodResponse<M>>;
};

/** The rows of `LEADER_HANDLERS` that serve only workloads. */
export const WORKLOAD_LEADER_HANDLERS: Omit<WorkloadEndpoints, OrchestratorMethod> &
  Partial<WorkloadEndpoints> = {
  "Backup.Authorize": ({ context }, { options }) => context.access.checkSnapshots(options.token),
  "Swarm.Request": async (deps, request) => {
    const response = await callOrchestrator(deps, "Swarm.Request", request);
    if (revealsJoinToken(deps.context, response, request.options.token))
      await deps.orchestrator?.activate?.();
    return response;
  },
  "Swarm.Report": (deps, { report, options }) =>
    callOrchestrator(deps, "Swarm.Report", { report: validateNodeReport(report), options }),
  "Swarm.Admit": async (deps, request) => {
    const { secret } = validateAdmission(request.admission);
    const admitted = await callOrchestrator(deps, "Swarm.Admit", request);
    return secret === "" ? admitted : attachNodeToken(deps.context, admitted);
  },
  "Swarm.RenewToken": ({ context }, request) => renewNodeToken(context, request),
  // The ACL check and the activation are the whole effect.
  "Delivery.Authorize": () => undefined,
  "Usage.Report": ({ context }, request) => context.usage.record(request),
  "Usage.Backfill": ({ context }, request) => context.usage.backfill(request),
  "Usage.Describe": ({ context }, request) => context.usage.descriptions.record(request),
  "Usage.Nodes": async ({ context, orchestrator }, { options }) => {
    await requestSamples(context, orchestrator, options.token);
    return listNodeUsage(context.usage);
  },
  "Usage.Services": ({ context }, { namespace }) => listServiceUsage(context.usage, namespace),
  "Usage.Tasks": ({ context }, request) => listTaskUsage(context.usage, request),
  "Usage.NodeHistory": async ({ context, orchestrator }, request) => {
    await requestSamples(context, orchestrator, request.options.token);
    return readNodeUsageHistory(context.usage, request);
  },
  "Usage.ServiceHistory": ({ context }, request) => readServiceUsageHistory(context.usage, request),
  "Kubernetes.Enable": ({ context }, request) => enableKubernetes(context, request),
  "Kubernetes.Announce": ({ context }, request) => announceKubernetesServer(context, request),
  "Kubernetes.TaskTokens": async ({ context }, request) =>
    (await import("../access/kubernetes/task-tokens.ts")).issueTaskTokens(context, request),
  "Kubelet.Authorize": ({ context }, request) => authorizeKubeletRequest(context, request),
  "Kubelet.Locate": ({ context }, request) => locateKubelet(context, request),
};
