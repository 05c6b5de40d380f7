import type { ServiceRow } from "../../model/index.ts";
import { previewRebalancing, withoutTimes } from "../plan/index.ts";
import { Slices } from "../slices.ts";
import { answer, type Call, type Handler, write } from "./call.ts";
import { findService, rowsOf } from "./references.ts";

/** `GET /swarm/rebalance`: which tasks would be moved to even out the nodes. `service`, once or more often, names services; without it all are looked at. */
export const previewRebalance: Handler = async (call) => answer(200, await planOf(call, servicesOf(call)));

/** `POST /swarm/rebalance`: moves them, one of each service at a time. Answers with what will be moved. */
export const rebalance: Handler = async (call) => {
  const services = servicesOf(call);
  const plan = await planOf(call, services);
  const names = new Set(plan.moves.map(({ service }) => service));
  const rebalanceAt = call.context.platform.clock.wall();
  const changes = services
    .filter(({ spec }) => names.has(spec.Name))
    .map((row) => ({ table: "services", seen: row.modifyIndex, put: { ...withoutTimes(row), rebalanceAt } }) as const);
  if (changes.length > 0) await write(call, ...changes);
  return answer(200, plan);
};

function servicesOf({ view, query }: Call): readonly ServiceRow[] {
  const names = query.getAll("service");
  return names.length === 0 ? rowsOf(view.services) : [...new Set(names.map((name) => findService(view, name)))];
}

function planOf({ view, context }: Call, services: readonly ServiceRow[]) {
  return new Slices(context.platform.clock).through(
    previewRebalancing(
      view,
      services.map(({ id }) => id),
    ),
  );
}
