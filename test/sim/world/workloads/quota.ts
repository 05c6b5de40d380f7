import { getReserveBytes } from "../../../../src/server/quota/capacity.ts";
import type { SimRandom } from "../../engine/random.ts";
import { defineCases } from "../cases.ts";
import type { Connection } from "./connection.ts";
import { listSlot, type Violations } from "./rows.ts";
import { listWrites, type StoreStep } from "./store-history.ts";
import { SwarmClient } from "./swarm-client.ts";
import { HELPER_IMAGE } from "./workload.ts";

const countStep = defineCases("the quota's reserve", ["front-ends", "quota"]);

const FLOOD = "flood";
/** Few large tasks fill the store at less cost than many small ones. */
const TASKS_TO_FILL = 80;
/** What all workloads together may take of the reserve, with a margin for changes of leader. */
const MAX_WORKLOAD_SHARE = 0.75;

/** Creates a service that has more replicas than the store has room for. They fit on no node. */
export function startFlood(
  connection: Connection,
  random: SimRandom,
  quotaBytes: number,
): Promise<void> {
  const taskBytes = (quotaBytes + getReserveBytes(quotaBytes)) / TASKS_TO_FILL;
  return new SwarmClient(connection).request("POST /services/create", {
    Name: FLOOD,
    Mode: { Replicated: { Replicas: random.pick([100, 150, 150]) } },
    TaskTemplate: {
      ContainerSpec: { Image: HELPER_IMAGE, Env: [`PADDING=${"x".repeat(taskBytes)}`] },
      Placement: { Constraints: ["node.labels.disk==tape"] },
    },
  });
}

export function endFlood(connection: Connection): Promise<void> {
  return new SwarmClient(connection).removeService(FLOOD);
}

/** The growth of a large service leaves room in the reserve for the upkeep of the others. */
export function* checkReserve(
  { before, after, sizeBytes }: StoreStep,
  quotaBytes: number,
): Violations {
  const share = (sizeBytes - quotaBytes) / getReserveBytes(quotaBytes);
  if (share > 0) countStep();
  if (share <= MAX_WORKLOAD_SHARE) return;
  for (const { row: task } of listWrites(before.tasks, after.tasks)) {
    if (task.serviceName === FLOOD && listSlot(before, task).length === 0)
      yield `new replicas of ${task.serviceName} fill ${Math.round(share * 100)}% of the reserve`;
  }
}
