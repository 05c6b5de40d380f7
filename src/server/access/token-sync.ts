import { sleepUnlessAborted } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asLogIndex } from "../../lib/util/ids.ts";
import { CallCancellation } from "../cancel.ts";
import type { ServerContext } from "../context.ts";
import type { LeaderForwarder } from "../forward.ts";
import { LEADER_CONTACT_TIMEOUT_MS } from "../limits.ts";

/** The delay before each round, which limits a server to 50 calls to the leader per second. */
const ROUND_DELAY_MS = 20;

/**
 * Brings this server up to date before it refuses a token, which may just have been created. All
 * waiting requests share one call to the leader, so unknown tokens cannot overload it.
 */
export class TokenSynchronizer {
  readonly #context: ServerContext;
  readonly #forwarder: LeaderForwarder;
  /**
   * The next request to the leader. One that is already in flight could predate the caller's token.
   */
  #nextRound: Promise<boolean> | undefined;

  constructor(context: ServerContext, forwarder: LeaderForwarder) {
    this.#context = context;
    this.#forwarder = forwarder;
  }

  /**
   * Resolves with true once this server has applied every write that was acknowledged before the
   * call, or with false if no leader confirms that within the hold timeout.
   */
  catchUp(): Promise<boolean> {
    this.#nextRound ??= this.#runRound();
    return this.#nextRound;
  }

  async #runRound(): Promise<boolean> {
    const { platform, raft, rpc, settings } = this.#context;
    await sleepUnlessAborted(platform.clock, ROUND_DELAY_MS);
    this.#nextRound = undefined;
    const { leader, lastContactMs = Number.POSITIVE_INFINITY } = raft.status();
    // Wait for an election, but not for the end of an outage.
    if (leader === undefined && lastContactMs > LEADER_CONTACT_TIMEOUT_MS) return false;
    const timeoutMs = settings.rpcHoldTimeoutMs;
    try {
      const index = await this.#forwarder.run({
        runLocally: () => raft.readBarrier(),
        runOnLeader: async (target, onCancel) => {
          const stats = await rpc.call(target, "Status.Server", {}, { onCancel, timeoutMs });
          if (stats.raft?.role !== "leader") throw new KvorumError("not-leader", "Not the leader");
          // A new leader's commit index can be behind, but its log is complete.
          return asLogIndex(stats.lastIndex);
        },
        reads: true,
        cancel: new CallCancellation(),
      });
      await raft.waitApplied(index, timeoutMs);
      return true;
    } catch (error) {
      crashOnBug(error);
      return false;
    }
  }
}
