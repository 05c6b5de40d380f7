import { parseAddress, pause } from "../lib/platform/index.ts";
import { KvorumError, messageOf } from "../lib/util/errors.ts";
import type { Scope } from "../lib/util/scope.ts";
import type { SwarmChange } from "../model/index.ts";
import type { Member, OrchestratorContext } from "../server/index.ts";
import { maxPlanChanges, planRetryMs } from "./limits.ts";
import { nextRunOf } from "./next-run.ts";
import { NodeWatch } from "./node-watch.ts";
import { type AgentView, type Networks, NodePlanner, Planner } from "./plan/index.ts";
import { Slices } from "./slices.ts";
import { TaskIds } from "./task-ids.ts";
import { Wake } from "./wake.ts";

/** What keeps nodes, services and tasks as they are asked for, while this server leads. */
export class Controllers {
  readonly #context: OrchestratorContext;
  readonly #ids: TaskIds;
  /** Once it knows all there is. */
  #planner: Planner | undefined;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.#ids = new TaskIds(context.platform.random);
  }

  /** Goes on from what stands in the store; ends with the scope. */
  start(term: Scope): void {
    const { platform, logger } = this.#context;
    const wake = new Wake(platform.clock);
    term.defer(() => (this.#planner = undefined));
    term.spawn("orchestrator", async (signal) => {
      signal.addEventListener("abort", wake.call);
      using nodes = new NodeWatch(this.#context, wake.call);
      const nodePlanner = new NodePlanner();
      const silentAgents = (): ReadonlySet<string> => new Set([...this.#context.silentServers(), ...nodePlanner.absentAgents]);
      const planner = new Planner({ newId: () => this.#ids.next(), nextRun: nextRunOf, silentAgents });
      while (!signal.aborted) {
        using _store = this.#context.onceChanged(wake.call);
        try {
          await this.#round(planner, nodePlanner, nodes, signal);
        } catch (error) {
          if (signal.aborted || !(error instanceof KvorumError)) throw error;
          logger.warn("Cannot write the plan; trying again", { error: messageOf(error) });
          await pause(platform.clock, planRetryMs, signal);
          wake.call();
        }
        await wake.sleep(Math.min(planner.due - platform.clock.wall(), nodePlanner.due - platform.clock.now()));
      }
    });
  }

  /** Who gives addresses: the planner alone, so that none is given twice. Throws `unavailable` while it does not know all of them. */
  get networks(): Networks {
    if (this.#planner === undefined) throw new KvorumError("unavailable", "The leader is not ready yet");
    return this.#planner.addresses;
  }

  /** Looks at the store, decides, and writes, until there is nothing left to do. */
  async #round(planner: Planner, nodePlanner: NodePlanner, nodes: NodeWatch, signal: AbortSignal): Promise<void> {
    const { clock } = this.#context.platform;
    const slices = new Slices(clock);
    while (!signal.aborted) {
      const view = this.#context.view();
      // A new leader reads every task here, which takes seconds in a large cluster.
      await slices.through(untilAborted(planner.absorb(view), signal));
      if (signal.aborted) return;
      this.#planner = planner;
      const findAgent = (id: string): AgentView | undefined => agentOf(nodes.members.get(id));
      const changes: SwarmChange[] = [...nodePlanner.plan(nodes.look(view), { view, now: clock.now(), findAgent }), ...planner.networks()];
      const now = clock.wall();
      this.#ids.beginBatch();
      // Services are planned on what nodes and networks are by then, not on what they were.
      const first = changes.length > 0;
      while (!first && changes.length < maxPlanChanges) {
        const planned = planner.next(now);
        if (planned === undefined) break;
        changes.push(...planned);
        await slices.next();
      }
      // If this server was elected again meanwhile, Raft would accept the outdated plan.
      if (changes.length === 0 || signal.aborted) return;
      try {
        const { conflicts } = await this.#context.write(changes, { whole: false });
        planner.again(conflicts.flatMap(({ at }) => changes[at] ?? []));
      } catch (error) {
        planner.again(changes);
        nodes.lookAgain();
        throw error;
      }
    }
  }
}

function* untilAborted(work: Generator<void, void>, signal: AbortSignal): Generator<void, void> {
  while (!signal.aborted && work.next().done !== true) yield;
}

function agentOf(member: Member | undefined): AgentView | undefined {
  return member === undefined ? undefined : { id: member.id, address: parseAddress(member.address).host, status: member.status };
}
