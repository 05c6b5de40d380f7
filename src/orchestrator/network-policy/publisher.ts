import { TimeSlicer } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import {
  generateSwarmId,
  type PolicyUpdate,
  type PolicyUpdateRequest,
} from "../../model/workload/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import { InterruptibleSleeper } from "../interruptible-sleeper.ts";
import { NetworkPolicyTable } from "./table.ts";

/** Serves network policies and the pods that they can select to nodes, for one leadership term. */
export class NetworkPolicyPublisher {
  readonly #context: OrchestratorContext;
  readonly #term: Scope;
  readonly #table = new NetworkPolicyTable();
  /** Distinguishes this term's versions from those of other terms. */
  #epochId: string | undefined;
  /** The polls that are waiting for a change. */
  readonly #polls = new Set<InterruptibleSleeper>();
  /** The table update in progress. The table must not be used until it has finished. */
  #update: Promise<void> | undefined;

  constructor(context: OrchestratorContext, term: Scope) {
    this.#context = context;
    this.#term = term;
  }

  /**
   * Returns the changes since a version, waiting up to `waitMs` for one. The result reflects every
   * write that preceded the call. Rejects with code `unavailable` when the term ends.
   */
  async changes({ since, waitMs, isolated = [] }: PolicyUpdateRequest): Promise<PolicyUpdate> {
    this.#epochId ??= this.#start();
    const [epochId, version] = since.split("/");
    const known = epochId === this.#epochId ? Number(version) : 0;
    await this.#refresh();
    if (known === this.#table.version && waitMs > 0 && !this.#term.closed) {
      const poll = new InterruptibleSleeper(this.#context.platform.clock);
      this.#polls.add(poll);
      await poll.sleep(waitMs);
      this.#polls.delete(poll);
    }
    while (this.#update !== undefined) await this.#update;
    if (this.#term.closed)
      throw new KvorumError("unavailable", "The leader has changed; retry the request");
    const { index } = this.#table;
    const { tasks } = this.#context.view();
    const gone = isolated.filter((id) => tasks.get(id) === undefined);
    return {
      version: `${this.#epochId}/${this.#table.version}`,
      index,
      ...this.#table.since(known),
      ...(gone.length > 0 && { gone }),
    };
  }

  /** Starts to follow the store, which a cluster without pods never needs. Returns a new epoch. */
  #start(): string {
    const wake = new InterruptibleSleeper(this.#context.platform.clock);
    this.#term.spawn("network policies", async (signal) => {
      signal.addEventListener("abort", wake.call, { once: true });
      while (!signal.aborted) {
        using _store = this.#context.onceChanged(wake.call, ["resources", "tasks", "networks"]);
        await this.#refresh();
        await wake.sleep(Number.POSITIVE_INFINITY);
      }
      for (const poll of this.#polls) poll.call();
    });
    return generateSwarmId(this.#context.platform.random);
  }

  /** Brings the table up to date with the store, and wakes the polls if it has changed. */
  async #refresh(): Promise<void> {
    const { index } = this.#context.view();
    while (this.#update !== undefined) await this.#update;
    if (this.#table.index >= index) return;
    const { version } = this.#table;
    const slices = new TimeSlicer(this.#context.platform.clock);
    this.#update = slices.drive(this.#table.applyView(this.#context.view())).finally(() => {
      this.#update = undefined;
      if (this.#table.version !== version) for (const poll of this.#polls) poll.call();
    });
    await this.#update;
  }
}
