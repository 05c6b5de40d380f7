import type { VerificationReport } from "../../../src/model/index.ts";
import { LOG_VERSION } from "../../../src/model/index.ts";
import { hashState } from "../../support/state-hash.ts";
import type { World } from "./interfaces.ts";

/** Describes a server that has not applied the log up to `index`, or has not caught up otherwise. */
export function findLaggingReplica(world: World, index: number): string | undefined {
  const term = world.leader()?.server?.raft.status().term;
  for (const { name, server } of world.agents) {
    if (server === undefined) continue;
    const status = server.raft.status();
    if (status.term !== term) return `${name} is in term ${status.term} instead of ${term}`;
    if (status.appliedIndex < index)
      return `${name} has applied ${status.appliedIndex} of ${index}`;
    if (server.state.clusterVersion < LOG_VERSION) return `${name} has an old cluster version`;
  }
  return undefined;
}

/** Waits until all servers are at the same index, and fails the run unless their states match. */
export async function checkReplicasMatch(world: World): Promise<void> {
  const compare = (): boolean => {
    const states = world.agents.flatMap(({ server }) => server?.state ?? []);
    // A state's own index counts entries without a command only if it came from a snapshot.
    const applied = world.agents.flatMap(({ server }) => server?.raft.status().appliedIndex ?? []);
    if (new Set(applied).size > 1) return false;
    if (new Set(states.map((state) => hashState(state))).size > 1)
      world.scheduler.fail("state-machine safety", `states differ at ${states[0]?.lastIndex}`);
    return true;
  };
  if (!(await world.until(compare, 15_000)))
    world.scheduler.fail("convergence", "the servers never reach the same index");
}

/** Runs the product's verification. Resolves with `undefined` if the request fails. */
export async function requestVerification(world: World): Promise<VerificationReport | undefined> {
  const result = await world
    .leader()
    ?.http("PUT", "/v1/operator/kvorum/verify", { timeoutMs: 30_000 });
  return result?.status === 200 ? result.json() : undefined;
}

/** Fails the run unless the product's verification finds every running server correct. */
export async function checkVerification(world: World): Promise<void> {
  const isVerified = async (): Promise<boolean> => {
    const { Servers = [] } = (await requestVerification(world)) ?? {};
    const wrong = Servers.find(({ Result }) => Result !== "ok" && Result !== "unknown");
    if (wrong !== undefined) world.scheduler.fail("verification", JSON.stringify(wrong));
    const running = world.agents.filter(({ server }) => server !== undefined);
    return running.every(({ id }) =>
      Servers.some(({ ID, Result }) => ID === id && Result === "ok"),
    );
  };
  if (!(await world.until(isVerified, 60_000)))
    world.scheduler.fail("verification", "it never covers all running servers");
}
