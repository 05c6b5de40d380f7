import type { RaftNode } from "../../cluster/raft/index.ts";
import type { Deadline, RpcTransport } from "../../cluster/rpc/index.ts";
import type { Platform } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { asLogIndex } from "../../lib/util/ids.ts";
import {
  ANONYMOUS_SECRET,
  type Invalidations,
  type MethodRequest,
  type ReadOptions,
  type TrackerReport,
} from "../../model/index.ts";
import { getPermissionsVersion } from "../access/grants.ts";
import type { CancelCallbackRegistrar } from "../cancel.ts";
import { MAX_ANSWER_TRACKERS, MAX_TRACKED_ANSWERS, READ_FLOOR_WAIT_MS } from "../limits.ts";
import { type StateStore, WatchSet } from "../state/index.ts";
import { generateUuid } from "../uuid.ts";
import { AnswerTracker, type TokenVersion, type TrackedAnswer } from "./answer-tracker.ts";
import type { ServerCondition } from "./decide.ts";

const ACL_TABLES = ["aclTokens", "aclRoles", "aclPolicies"] as const;
/** Bounds the cost of frequent logins, each of which has all tracked tokens compared. */
const TOKEN_CHECK_DELAY_MS = 100;

interface AnswerTrackersOptions {
  readonly platform: Pick<Platform, "clock" | "random">;
  readonly raft: RaftNode;
  readonly rpc: Pick<RpcTransport, "deadlines">;
  readonly state: StateStore;
  readonly hasAcls: boolean;
  readonly getCondition: () => ServerCondition;
}

/** Tells agents when the answers that they keep have changed. `agent/answers` is the other side. */
export class AnswerTrackers implements Disposable {
  readonly #options: AnswerTrackersOptions;
  /** From the oldest to the newest. */
  readonly #trackers = new Map<string, AnswerTracker>();
  readonly #answers = new Set<TrackedAnswer>();
  #aclWatch: Disposable | undefined;
  #tokenCheck: Deadline | undefined;

  constructor(options: AnswerTrackersOptions) {
    this.#options = options;
  }

  /**
   * Tracks a read that has filled `watch` in this tick, if its agent has a tracker here. `queryToken`
   * is the token of a prepared query. Returns whether the answer is tracked.
   */
  track({ tracking, token }: ReadOptions, watch: WatchSet, queryToken = ""): boolean {
    const tracker = tracking && this.#trackers.get(tracking.tracker);
    if (tracking === undefined || tracker === undefined) return false;
    const [oldest] = this.#answers;
    if (this.#answers.size >= MAX_TRACKED_ANSWERS) oldest?.tracker.invalidate(oldest);
    if (!this.#options.hasAcls) return tracker.track(tracking.id, watch, []);
    this.#watchAcls();
    return tracker.track(tracking.id, watch, queryToken === "" ? [token] : [token, queryToken]);
  }

  async renew(request: MethodRequest<"Answers.Renew">): Promise<Invalidations> {
    const { raft, state } = this.#options;
    const { index } = request.floor;
    if (!this.#options.getCondition().hasApplied(index)) {
      const logIndex = asLogIndex(Math.max(0, state.toLogIndex(index)));
      await raft.waitApplied(logIndex, READ_FLOOR_WAIT_MS).catch(crashOnBug);
    }
    const known = this.#trackers.get(request.tracker);
    known?.acknowledge(request.acknowledged);
    return this.#report(known, index) ?? this.#describe(this.#open(), index);
  }

  async wait(
    request: MethodRequest<"Answers.Wait">,
    onCancel: CancelCallbackRegistrar,
  ): Promise<Invalidations | undefined> {
    const tracker = this.#trackers.get(request.tracker);
    if (tracker === undefined) return undefined;
    tracker.acknowledge(request.acknowledged);
    let isWaiting = true;
    onCancel?.(() => isWaiting && tracker.close());
    await tracker.wait();
    isWaiting = false;
    return this.#report(tracker, 0);
  }

  /** Returns the report for a heartbeat, or `undefined` if the agent must renew its lease. */
  reportUnchanged(name: string): TrackerReport | undefined {
    const tracker = this.#trackers.get(name);
    if (!this.#catchUp(tracker) || tracker.hasPending) return undefined;
    const { state, getCondition } = this.#options;
    const condition = getCondition();
    if (!this.#isCurrent(condition)) return undefined;
    return [name, state.lastIndex, state.epoch, condition.lastContactMs];
  }

  [Symbol.dispose](): void {
    for (const tracker of this.#trackers.values()) tracker.close();
    this.#aclWatch?.[Symbol.dispose]();
    if (this.#tokenCheck !== undefined) this.#options.rpc.deadlines.cancel(this.#tokenCheck);
  }

  /** Returns all invalidations up to the present state, or `undefined` if the tracker is closed. */
  #report(tracker: AnswerTracker | undefined, floorIndex: number): Invalidations | undefined {
    return this.#catchUp(tracker) ? this.#describe(tracker, floorIndex) : undefined;
  }

  /**
   * Invalidates all that has changed up to the present state. Returns whether the tracker is open.
   */
  #catchUp(tracker: AnswerTracker | undefined): tracker is AnswerTracker {
    // The state can be ahead of its watchers between two entries of a batch.
    this.#options.state.hub.flush();
    tracker?.checkTokens();
    return tracker?.isClosed === false;
  }

  #isCurrent(condition: ServerCondition): boolean {
    return condition.replica === "complete" && this.#options.raft.isInContact();
  }

  #describe(tracker: AnswerTracker, floorIndex: number): Invalidations {
    const { platform, state } = this.#options;
    const condition = this.#options.getCondition();
    const { sequence, ids } = tracker.listPending();
    // A floor can be the index of one of Raft's own entries, which the state does not count.
    const index = Math.max(state.lastIndex, condition.hasApplied(floorIndex) ? floorIndex : 0);
    return {
      tracker: tracker.name,
      sequence,
      ids,
      position: { index, epoch: state.epoch || undefined },
      isCurrent: this.#isCurrent(condition),
      lastContactMs: condition.lastContactMs,
      serverTime: Math.ceil(platform.clock.now()),
    };
  }

  #open(): AnswerTracker {
    const { platform, rpc, state } = this.#options;
    const [oldest] = this.#trackers.values();
    if (this.#trackers.size >= MAX_ANSWER_TRACKERS) oldest?.close();
    // The name is random, so that no agent can acknowledge the invalidations of another.
    const tracker = new AnswerTracker(generateUuid(platform.random), {
      deadlines: rpc.deadlines,
      wall: () => platform.clock.wall(),
      findToken: (secret) => this.#findToken(secret),
      getAclIndex: () =>
        ACL_TABLES.reduce((sum, table) => sum + state.acl.getTableIndex(table), state.generation),
      all: this.#answers,
      onClose: ({ name }) => this.#trackers.delete(name),
    });
    this.#trackers.set(tracker.name, tracker);
    return tracker;
  }

  #findToken(secret: string): TokenVersion | undefined {
    const { state } = this.#options;
    const token = state.acl.getByName("aclTokens", secret || ANONYMOUS_SECRET).value;
    if (token === undefined) return undefined;
    const { id } = getPermissionsVersion(state, token.id, undefined);
    return { secret, id, expiresAt: token.expiresAt ?? Number.POSITIVE_INFINITY };
  }

  /** Has all trackers check their tokens after each change of the ACLs. */
  #watchAcls(): void {
    if (this.#aclWatch !== undefined) return;
    const { state, rpc } = this.#options;
    const watch = new WatchSet();
    for (const table of ACL_TABLES) state.acl.get(table, "", watch);
    this.#aclWatch = watch.wait(() => {
      this.#tokenCheck = rpc.deadlines.add(TOKEN_CHECK_DELAY_MS, () => {
        this.#aclWatch = undefined;
        if (this.#answers.size > 0) this.#watchAcls();
        for (const tracker of this.#trackers.values()) tracker.checkTokens();
      });
    });
  }
}
