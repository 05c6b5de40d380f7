import type { ServiceRow } from "../../model/index.ts";
import { omitStoreMetadata, previewRebalancing } from "../plan/index.ts";
import { TimeSlicer } from "../time-slicer.ts";
import { buildResponse, type SwarmRequestContext, type SwarmRouteHandler } from "./call.ts";
import { findService, listRows } from "./references.ts";

/**
 * Handles `GET /swarm/rebalance`: lists the tasks that would move to balance the nodes. The
 * repeatable `service` parameter selects services; the default is all.
 */
export const previewRebalance: SwarmRouteHandler = async (call) =>
  buildResponse(200, await buildRebalancePlan(call, selectServices(call)));

/**
 * Handles `POST /swarm/rebalance`: starts moving tasks, one per service at a time, and returns the
 * plan.
 */
export const startRebalance: SwarmRouteHandler = async (call) => {
  const services = selectServices(call);
  const plan = await buildRebalancePlan(call, services);
  const names = new Set(plan.moves.map(({ service }) => service));
  const rebalanceAt = call.context.platform.clock.wall();
  for (const row of services.filter(({ spec }) => names.has(spec.Name)))
    call.tx.put("services", { ...omitStoreMetadata(row), rebalanceAt });
  return buildResponse(200, plan);
};

function selectServices({ view, query }: SwarmRequestContext): readonly ServiceRow[] {
  const names = query.getAll("service");
  return names.length === 0
    ? listRows(view.services)
    : [...new Set(names.map((name) => findService(view, name)))];
}

function buildRebalancePlan(
  { view, context }: SwarmRequestContext,
  services: readonly ServiceRow[],
) {
  return new TimeSlicer(context.platform.clock).drive(
    previewRebalancing(
      view,
      services.map(({ id }) => id),
    ),
  );
}
