import { setMaxListeners } from "node:events";
import { sleepUnlessAborted } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { Scope } from "../../lib/util/scope.ts";
import type { ServerContext } from "../context.ts";
import { LEADER_TASKS_RETRY_MS } from "../limits.ts";

/** The startup may restore a large snapshot. */
const STARTUP_TIMEOUT_MS = 10 * 60_000;

/** A background task of the leader. It stops when the scope of the leadership term closes. */
export interface LeaderTask {
  readonly name: string;
  readonly start: (term: Scope) => void | Promise<void>;
}

/**
 * Starts the leader's background tasks once this server is the leader and has applied its first
 * entry, and stops them when it loses leadership.
 *
 * A term's tasks start only after those of the previous term have stopped. Tasks share state across
 * terms, so a late cleanup could otherwise disable the new term's tasks.
 */
export class LeaderTaskRunner implements AsyncDisposable {
  readonly #context: ServerContext;
  readonly #tasks: readonly LeaderTask[];
  readonly #subscription: Disposable;
  #term: Scope | undefined;
  #raftTerm = -1;
  #closed = false;
  #started: Promise<void> = Promise.resolve();
  /** Resolves when the tasks of all previous terms have released their resources. */
  #ended: Promise<void> = Promise.resolve();

  constructor(context: ServerContext, tasks: readonly LeaderTask[]) {
    this.#context = context;
    this.#tasks = tasks;
    this.#subscription = context.raft.onLeadership(() => this.#onLeadershipChange());
    this.#onLeadershipChange();
  }

  /** The scope of the current leadership term, if this server is the leader. */
  get term(): Scope | undefined {
    return this.#term;
  }

  /** Resolves when the tasks have started or leadership is lost. */
  get started(): Promise<void> {
    return this.#started;
  }

  /**
   * Restarts all tasks as a new leader would, discarding everything they derived from the previous
   * state. Does nothing on a follower.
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

  #onLeadershipChange(): void {
    const { role, term } = this.#context.raft.status();
    const isLeader = role === "leader" && !this.#closed;
    this.#context.metrics.isLeader.set(isLeader ? 1 : 0);
    if (isLeader && this.#term !== undefined && this.#raftTerm === term) return;
    this.#resign();
    if (!isLeader) return;
    this.#raftTerm = term;
    this.#context.logger.info("Cluster leadership acquired");
    this.#begin();
  }

  #begin(): void {
    const scope = new Scope((name, error) =>
      this.#context.logger.error("Leader task failed", { duty: name, error }),
    );
    // Disable the listener limit, because each of the leader's many tasks listens to this signal.
    setMaxListeners(0, scope.signal);
    this.#term = scope;
    this.#started = this.#start(scope);
    scope.spawn("start", () => this.#started);
  }

  async #start(scope: Scope): Promise<void> {
    const { clock } = this.#context.platform;
    using job = this.#context.platform.jobs.add({
      name: "leader startup",
      timeoutMs: STARTUP_TIMEOUT_MS,
    });
    await job.run(() => this.#ended);
    while (!scope.closed) {
      try {
        return await job.run(async () => {
          const startedAt = clock.now();
          await this.#context.raft.readBarrier();
          this.#context.metrics.barrier.observe(clock.now() - startedAt);
          for (const task of this.#tasks) if (!scope.closed) await task.start(scope);
        });
      } catch (error) {
        crashOnBug(error);
        if (scope.closed) return;
        this.#context.logger.warn("Failed to start leader tasks; retrying", { error });
        await sleepUnlessAborted(this.#context.platform.clock, LEADER_TASKS_RETRY_MS, scope.signal);
      }
    }
  }

  #resign(): void {
    if (this.#term !== undefined) this.#context.logger.info("Cluster leadership lost");
    this.#end();
  }

  /**
   * Stops the current term's tasks. If the tasks are still waiting for the previous term's tasks to
   * stop, they are stopped as soon as they have started.
   */
  #end(): void {
    const scope = this.#term;
    if (scope === undefined) return;
    this.#term = undefined;
    this.#ended = scope[Symbol.asyncDispose]().catch((error: unknown) => {
      crashOnBug(error);
      this.#context.logger.error("Leader tasks did not stop cleanly", { error });
    });
  }
}
