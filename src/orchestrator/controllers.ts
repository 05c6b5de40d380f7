import { parseAddress, sleepUnlessAborted, TimeSlicer } from "../lib/platform/index.ts";
import { getErrorMessage, KvorumError } from "../lib/util/errors.ts";
import type { Scope } from "../lib/util/scope.ts";
import type { SwarmChange } from "../model/index.ts";
import type { Member, OrchestratorContext } from "../server/index.ts";
import { InterruptibleSleeper } from "./interruptible-sleeper.ts";
import { MAX_PLAN_CHANGES, PLANNER_RETRY_DELAY_MS } from "./limits.ts";
import { getNextRunTime } from "./next-run.ts";
import { NodeChangeTracker } from "./node-watch.ts";
import {
  type AgentGossipState,
  type NetworkAllocator,
  NodePlanner,
  Planner,
} from "./plan/index.ts";
import { TaskIdGenerator } from "./task-ids.ts";

/**
 * Reconciles nodes, services and tasks with their desired state while this server is the leader.
 */
export class ControllerManager {
  readonly #context: OrchestratorContext;
  readonly #ids: TaskIdGenerator;
  /** Set once the planner has loaded the full state. */
  #planner: Planner | undefined;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.#ids = new TaskIdGenerator(context.platform.random);
  }

  /** Starts reconciling from the stored state. Stops when the scope closes. */
  start(term: Scope): void {
    const { platform, logger } = this.#context;
    const wake = new InterruptibleSleeper(platform.clock);
    term.defer(() => (this.#planner = undefined));
    term.spawn("orchestrator", async (signal) => {
      signal.addEventListener("abort", wake.call);
      using nodes = new NodeChangeTracker(this.#context, wake.call);
      const nodePlanner = new NodePlanner();
      const silentAgents = (): ReadonlySet<string> =>
        new Set([...this.#context.unresponsiveServers(), ...nodePlanner.absentAgents]);
      const planner = new Planner({
        newId: () => this.#ids.next(),
        nextRun: getNextRunTime,
        silentAgents,
      });
      while (!signal.aborted) {
        using _store = this.#context.onceChanged(wake.call);
        try {
          await this.#reconcile(planner, nodePlanner, nodes, signal);
        } catch (error) {
          if (signal.aborted || !(error instanceof KvorumError)) throw error;
          logger.warn("Failed to write the plan; retrying", { error: getErrorMessage(error) });
          await sleepUnlessAborted(platform.clock, PLANNER_RETRY_DELAY_MS, signal);
          wake.call();
        }
        await wake.sleep(
          Math.min(planner.due - platform.clock.wall(), nodePlanner.due - platform.clock.now()),
        );
      }
    });
  }

  /**
   * Returns the planner's address allocator, which other components share so that no address is
   * allocated twice. Throws an error with code `unavailable` until the planner has loaded all
   * allocations.
   */
  get networks(): NetworkAllocator {
    if (this.#planner === undefined)
      throw new KvorumError("unavailable", "The leader is not ready yet");
    return this.#planner.addresses;
  }

  /** Reads the store, plans and writes changes until there is nothing left to do. */
  async #reconcile(
    planner: Planner,
    nodePlanner: NodePlanner,
    nodes: NodeChangeTracker,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock } = this.#context.platform;
    const slices = new TimeSlicer(clock, { kind: "controller", name: "orchestrator" });
    while (!signal.aborted) {
      const view = this.#context.view();
      // A new leader reads every task here, which takes seconds in a large cluster.
      await slices.drive(untilAborted(planner.applyView(view), signal));
      if (signal.aborted) return;
      this.#planner = planner;
      const findAgent = (id: string): AgentGossipState | undefined =>
        toAgentView(nodes.members.get(id));
      const changes: SwarmChange[] = [
        ...nodePlanner.plan(nodes.poll(view), { view, now: clock.now(), findAgent }),
        ...planner.networks(),
      ];
      const now = clock.wall();
      this.#ids.beginBatch();
      // Write node and network changes first, so that services are planned against the updated
      // state.
      const first = changes.length > 0;
      while (!first && changes.length < MAX_PLAN_CHANGES) {
        const planned = planner.next(now);
        if (planned === undefined) break;
        changes.push(...planned);
        await slices.next();
      }
      // Do not write after the term has ended: if this server was re-elected meanwhile, Raft would
      // accept the outdated plan.
      if (changes.length === 0 || signal.aborted) return;
      try {
        // Write the batch atomically if it binds volumes, so that a task is never assigned without
        // its volume bindings.
        const whole = changes.some(({ table }) => table === "volumes");
        const { conflicts } = await this.#context.write(changes, { whole });
        const rejected = conflicts.flatMap(({ at }) => changes[at] ?? []);
        planner.requeue(whole && rejected.length > 0 ? changes : rejected);
      } catch (error) {
        planner.requeue(changes);
        nodes.reset();
        throw error;
      }
    }
  }
}

function* untilAborted(work: Generator<void, void>, signal: AbortSignal): Generator<void, void> {
  while (!signal.aborted && work.next().done !== true) yield;
}

function toAgentView(member: Member | undefined): AgentGossipState | undefined {
  return member === undefined
    ? undefined
    : { id: member.id, address: parseAddress(member.address).host, status: member.status };
}
