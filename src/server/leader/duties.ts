import { passBugs } from "../../base/assert.ts";
import { inBackground } from "../../base/background.ts";
import { messageOf } from "../../base/errors.ts";
import { Scope } from "../../base/scope.ts";
import { pause } from "../../platform/index.ts";
import type { ServerContext } from "../context.ts";
import { dutiesRetryMs } from "../limits.ts";

/** Something that the leader does besides answering; what it starts ends with the scope of its term. */
export interface Duty {
  readonly name: string;
  readonly start: (term: Scope) => void | Promise<void>;
}

/** Starts the leader's duties when this server becomes leader, after its first entry has been applied, and ends them with the leadership. */
export class Duties implements AsyncDisposable {
  readonly #context: ServerContext;
  readonly #duties: readonly Duty[];
  readonly #subscription: Disposable;
  #term: Scope | undefined;
  #raftTerm = -1;
  #closed = false;
  #started: Promise<void> = Promise.resolve();
  /** Settles when the duties that a restart ended have released their resources. */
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
    const previous = this.#term;
    if (previous === undefined) return;
    this.#ended = previous[Symbol.asyncDispose]().catch((error: unknown) => {
      passBugs(error);
      this.#context.logger.error("Leader duties did not end cleanly", { error: messageOf(error) });
    });
    this.#begin();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#subscription[Symbol.dispose]();
    await this.#end();
  }

  #changed(): void {
    const { role, term } = this.#context.raft.status();
    const leads = role === "leader" && !this.#closed;
    this.#context.meters.isLeader.set(leads ? 1 : 0);
    if (leads && this.#term !== undefined && this.#raftTerm === term) return;
    inBackground(this.#end(), (error) => this.#context.logger.error("Leader duties did not end cleanly", { error: messageOf(error) }));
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
    await this.#ended;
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

  async #end(): Promise<void> {
    const scope = this.#term;
    this.#term = undefined;
    if (scope === undefined) return;
    this.#context.logger.info("Cluster leadership lost");
    await scope[Symbol.asyncDispose]();
  }
}
