import { parseAddress } from "../../lib/platform/index.ts";
import { CowTree } from "../../lib/util/collections/cow-tree.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { MethodsWith } from "../../model/index.ts";
import type { EngineRequest, NodeDescription, NodeRow } from "../../model/workload/index.ts";
import {
  deriveNodeId,
  type OrchestratorContext,
  type OrchestratorHandler,
  type OrchestratorService,
  PREVIEW_NODE_VERSION,
} from "../../server/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { handleControlRequest } from "./control/index.ts";
import { type ControlRunner, createDispatcher, type EngineAdapterFactory } from "./dispatch.ts";
import { ObjectProblems } from "./overview/object-problems.ts";
import { ServiceTaskCounter } from "./queries/task-counts.ts";

export type PreviewMethod = MethodsWith<{ activation: "preview" }>;

class WriteAttemptError extends KvorumError {}

/**
 * Answers requests while workloads are inactive, as if every gossip member were a node. A control
 * request is repeated on the orchestrator that `activate` returns if it would write, or if it was
 * refused after reading something that only a real node reports.
 */
export function createPreview(
  context: OrchestratorContext,
  activate: () => Promise<OrchestratorService>,
  createEngineAdapter: EngineAdapterFactory,
): OrchestratorHandler<PreviewMethod> {
  return (method, request, call) => {
    const { options } = request;
    const control: ControlRunner = async (name, fields, checkPrivilege) => {
      const result = await tryWithoutWriting(context, (trial) =>
        handleControlRequest(trial, name, fields, checkPrivilege),
      );
      // The casts are safe because a control request is the method's request without its options.
      return (
        result ?? ((await activate()).handle(name, { ...fields, options } as never, call) as never)
      );
    };
    const leader = {
      context: { ...context, view: () => buildView(context) },
      ports: { getPortError: () => "" },
      taskCounts: new ServiceTaskCounter(),
      readObjectProblems: async () => new ObjectProblems([]),
      control,
    };
    const dispatch = createDispatcher<PreviewMethod>(leader, {
      "Swarm.Request": async (fields, { openChunks }) => {
        const { request } = fields;
        // The activation replaces the join secrets.
        if (returnsJoinTokens(request))
          return (await activate()).handle("Swarm.Request", fields, call);
        const descriptions = returnsDescriptions(request)
          ? await context.describeMembers?.()
          : undefined;
        const described = { ...context, view: () => buildView(context, descriptions) };
        const handle = createEngineAdapter({ ...leader, context: described });
        return handle(request, openChunks);
      },
    });
    return dispatch(method, request, call);
  };
}

/** Returns the result of a control request, or `undefined` if it needs active workloads. */
async function tryWithoutWriting<Result extends object>(
  context: OrchestratorContext,
  run: (trial: OrchestratorContext) => Promise<Result>,
): Promise<Result | undefined> {
  let needsReports = false;
  try {
    const result = await run({
      ...context,
      view: () => buildView(context, undefined, () => (needsReports = true)),
      write: () => Promise.reject(new WriteAttemptError("unavailable", "Workloads are inactive")),
    });
    return "value" in result || !needsReports ? result : undefined;
  } catch (error) {
    if (error instanceof WriteAttemptError) return undefined;
    throw error;
  }
}

function returnsJoinTokens({ method, path, query }: EngineRequest): boolean {
  return method === "GET" && path === "/swarm" && new URLSearchParams(query).get("tokens") !== "0";
}

function returnsDescriptions({ method, path, query }: EngineRequest): boolean {
  const isNodeRead = method === "GET" && /^\/nodes(\/|$)/.test(path);
  return isNodeRead && new URLSearchParams(query).get("describe") !== "0";
}

function buildView(
  context: OrchestratorContext,
  descriptions?: ReadonlyMap<string, NodeDescription>,
  onReportRead?: () => void,
): WorkloadStateView {
  const view = context.view();
  const createdAt = view.cluster?.createdAt ?? 0;
  const nodes = new CowTree<NodeRow>();
  for (const member of context.members()) {
    const id = deriveNodeId(member.id);
    // A renamed agent is listed twice.
    if (member.status === "left" || nodes.get(id)?.status.state === "ready") continue;
    const state = member.status === "alive" ? "ready" : "down";
    const row: NodeRow = {
      id,
      createIndex: PREVIEW_NODE_VERSION,
      modifyIndex: PREVIEW_NODE_VERSION,
      createdAt,
      updatedAt: createdAt,
      spec: { Labels: {}, Role: member.server ? "manager" : "worker", Availability: "active" },
      agentName: member.name,
      agentId: member.id,
      description: descriptions?.get(member.id),
      status: { state, message: "", address: parseAddress(member.address).host },
    };
    const unreported = { get: (): undefined => void onReportRead?.() };
    if (onReportRead !== undefined)
      Object.defineProperties(row, { description: unreported, inventory: unreported });
    nodes.set(id, row);
  }
  return { ...view, nodes: nodes.freeze() };
}
