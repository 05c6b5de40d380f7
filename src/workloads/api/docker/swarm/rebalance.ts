import { planRebalance } from "../../../orchestrator/index.ts";
import { buildResponse, type SwarmReadHandler, type SwarmWriteHandler } from "./request-context.ts";

/**
 * Handles `GET /swarm/rebalance`: lists the tasks that would move to balance the nodes. The
 * repeatable `service` parameter selects services; the default is all.
 */
export const previewRebalance: SwarmReadHandler = async (call) =>
  buildResponse(200, await planRebalance(call, call.query.getAll("service")));

/** Handles `POST /swarm/rebalance`: starts moving tasks, and returns the plan. */
export const startRebalance: SwarmWriteHandler = async ({ control, query }) =>
  buildResponse(200, await control("Service.Rebalance", { targets: query.getAll("service") }));
