import { createBadRequestError } from "../../../orchestrator/index.ts";
import { buildResponse, type SwarmQueryHandler } from "./request-context.ts";

const KINDS = ["service", "task", "node"] as const;

/**
 * Handles `GET /swarm/why?name=web`, a Kvorum extension that explains the placement of a task, or
 * of all tasks of a service or node. With `port=8080`, the response explains how the node that
 * received the request routes connections to that port, and `name` is optional.
 */
export const handleExplainRequest: SwarmQueryHandler = async ({ query, request, ask }) => {
  const target = query.get("name") ?? "";
  const portText = query.get("port");
  if (portText !== null) {
    const port = Number(portText);
    if (!/^\d+$/.test(portText) || port < 1 || port > 65_535)
      throw createBadRequestError(`invalid port '${portText}': expected a number from 1 to 65535`);
    const explanation = await ask("Workload.ExplainPort", { target, port, nodeId: request.node });
    return buildResponse(200, explanation);
  }
  if (target === "") throw createBadRequestError("name of a service, task or node is missing");
  const kindText = query.get("kind") ?? "";
  const kind = KINDS.find((each) => each === kindText);
  if (kind === undefined && kindText !== "")
    throw createBadRequestError(`invalid kind '${kindText}': expected service, task or node`);
  return buildResponse(200, await ask("Workload.Explain", { target, kind }));
};
