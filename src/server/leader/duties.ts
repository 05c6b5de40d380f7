import { pause } from "../../lib/platform/index.ts";
import { passBugs } from "../../lib/util/assert.ts";
import { messageOf } from "../../lib/util/errors.ts";
import { Scope } from "../../lib/util/scope.ts";
import type { ServerContext } from "../context.ts";
import { dutiesRetryMs, VERSION_NEGOTIATION_MS } from "../limits.ts";

/** Something that the leader does besides answering; what it starts ends with the scope of its term. */
export interface Duty {
  readonly name: string;
  readonly start: (term: Scope) => void | Promise<void>;
}

/**
 * Starts the leader's duties when this server becomes leader, after its first entry has been
 * applied, and ends them with the leadership.
 *
 * Terms never overlap. Duties keep their state in objects that outlive a term, so the late cleanup
 * of one term would otherwise disable the duties of the next.
 */
export class Duties implements AsyncDisposable {
  readonly #context: ServerContext;
  readonly #duties: readonly Duty[];
  readonly #subscription: Disposable;
  #term: Scope | undefined;
  #raftTerm = -1;
  #closed = false;
  #started: Promise<void> = Promise.resolve();
  /** Settles when the duties of all earlier terms have released their resources. */
  #ended: Promise<void> = Promise.resolve();

  constructor(context: ServerContext, duties: readonly Duty[]) {
    this.#context = context;
    this.#duties = duties;
    this.#subscription = context.raft.onLeadership(() => this.#changed());
    this.#changed();
  }

  /** The scope of the term in which this server leads. */
  get term(): Scope | undefined {
    return this.#term;
  }

  /** Resolves when the duties have started, or the leadership has ended. */
  get started(): Promise<void> {
    return this.#started;
  }

  /**
   * Stops all duties and starts them again, as a new leader would. This discards everything that
   * they derived from the previous state. Does nothing on a follower.
   */
  restart(): void {
    if (this.#term === undefined) return;
    this.#end();
    this.#begin();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#subscription[Symbol.dispose]();
    this.#resign();
    await this.#ended;
  }

  #changed(): void {
    const { role, term } = this.#context.raft.status();
    const leads = role === "leader" && !this.#closed;
    this.#context.meters.isLeader.set(leads ? 1 : 0);
    if (leads && this.#term !== undefined && this.#raftTerm === term) return;
    this.#resign();
    if (!leads) return;
    this.#raftTerm = term;
    this.#context.logger.info("Cluster leadership acquired");
    this.#begin();
  }

  #begin(): void {
    const scope = new Scope((name, error) => this.#context.logger.error("Leader duty failed", { duty: name, error: messageOf(error) }));
    this.#term = scope;
    this.#started = this.#start(scope);
    scope.spawn("start", () => this.#started);
  }

  async #start(scope: Scope): Promise<void> {
    const { clock } = this.#context.platform;
    await this.#waitForEarlierTerms();
    while (!scope.closed) {
      try {
        const began = clock.now();
        await this.#context.raft.readBarrier();
        this.#context.meters.barrier.observe(clock.now() - began);
        for (const duty of this.#duties) if (!scope.closed) await duty.start(scope);
        return;
      } catch (error) {
        passBugs(error);
        if (scope.closed) return;
        this.#context.logger.warn("Cannot start leader duties yet", { error: messageOf(error) });
        await pause(this.#context.platform.clock, dutiesRetryMs, scope.signal);
      }
    }
  }

  async #waitForEarlierTerms(): Promise<void> {
    const { platform, logVersions } = this.#context;
    // A write of an earlier term can be waiting for the negotiation, which a duty of this term ends.
    using _deadline = platform.clock.after(VERSION_NEGOTIATION_MS, () => logVersions.endNegotiation());
    await this.#ended;
  }

  #resign(): void {
    if (this.#term !== undefined) this.#context.logger.info("Cluster leadership lost");
    this.#end();
  }

  /** Closes the current term. Closing includes its start, which waits for the term before it. */
  #end(): void {
    const scope = this.#term;
    if (scope === undefined) return;
    this.#term = undefined;
    this.#ended = scope[Symbol.asyncDispose]().catch((error: unknown) => {
      passBugs(error);
      this.#context.logger.error("Leader duties did not end cleanly", { error: messageOf(error) });
    });
  }
}
