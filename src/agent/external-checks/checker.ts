import {
  type GossipService,
  type PoolMember,
  watchSelectedMembers,
} from "../../cluster/gossip/index.ts";
import {
  type JobSupervisor,
  type Logger,
  RecurringTask,
  TimeSlicer,
} from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { ConcurrencyLimiter } from "../../lib/util/async/concurrency-limiter.ts";
import {
  type Check,
  DEFAULT_READ_OPTIONS,
  EXTERNAL_ACCESSOR_TAG,
  EXTERNAL_CHECKER_TAG,
  EXTERNAL_NODE_META,
  getCheckKey,
  isHttpOrTcpCheck,
  rankAgent,
} from "../../model/index.ts";
import { ExternalCheck, type ExternalCheckOptions } from "./check.ts";

/** Limits the load on the leader, because a change of any check ends the blocking query. */
const READ_PAUSE_MS = 1_000;
const RETRY_DELAY_MS = 3_000;
/** Also the time until a change of the token or its permissions is noticed. */
const READ_WAIT_MS = 3_000;
/** How long the other agents cover this one's share after it has failed to write a result. */
const WITHDRAWAL_MS = 60_000;
const WRITE_SLOTS = { count: 32, maxWaitMs: 10_000 };

interface ExternalCheckerOptions extends Omit<ExternalCheckOptions, "writeSlots" | "onWriteError"> {
  readonly nodeName: string;
  readonly lan: GossipService | undefined;
  readonly logger: Logger;
  readonly jobs: JobSupervisor;
  readonly hasAcls: boolean;
}

/** Runs this agent's share of the checks of external nodes. */
export class ExternalChecker implements Disposable {
  readonly #options: ExternalCheckerOptions & ExternalCheckOptions;
  readonly #running = new Map<string, ExternalCheck>();
  readonly #reads: RecurringTask;
  readonly #assignments: RecurringTask;
  readonly #subscription: Disposable | undefined;
  #rows: readonly Check[] = [];
  /** The index of `#rows`, or 0 if the last read failed. */
  #index = 0;
  #accessorId = "";
  #withdrawnUntil = 0;
  #cancelRead: (() => void) | undefined;
  #isStopped = false;

  constructor(options: ExternalCheckerOptions) {
    const { clock, jobs, lan, logger } = options;
    this.#options = {
      ...options,
      writeSlots: new ConcurrencyLimiter({ ...WRITE_SLOTS, clock }),
      onWriteError: (check, error) => this.#withdraw(check, error),
    };
    const failed = (error: unknown): void => {
      logger.warn("Failed to read the external checks", { error });
      this.#index = 0;
      this.#advertise();
    };
    const read = (): Promise<void> => this.#read();
    const assign = (): Promise<void> => new TimeSlicer(clock).drive(this.#assign());
    const pauseMs = (): number => (this.#index === 0 ? RETRY_DELAY_MS : READ_PAUSE_MS);
    this.#reads = new RecurringTask({
      clock,
      job: jobs.add({ name: "external check watch" }),
      failed,
      run: read,
      pauseMs,
    });
    this.#assignments = new RecurringTask({
      clock,
      job: jobs.add({ name: "external check assignment" }),
      failed,
      run: assign,
      pauseMs: () => WITHDRAWAL_MS,
    });
    const toPeerName = ({ name, tags }: PoolMember): string | undefined =>
      tags.has(EXTERNAL_CHECKER_TAG) ? name : undefined;
    this.#subscription =
      lan && watchSelectedMembers(lan, toPeerName, () => this.#assignments.next(0));
    this.#reads.next(0);
  }

  [Symbol.dispose](): void {
    this.#isStopped = true;
    const owned = [this.#reads, this.#assignments, this.#subscription, ...this.#running.values()];
    for (const resource of owned) resource?.[Symbol.dispose]();
    this.#cancelRead?.();
  }

  async #read(): Promise<void> {
    if (this.#options.hasAcls) {
      const self = { datacenter: "", options: DEFAULT_READ_OPTIONS };
      this.#accessorId = (await this.#options.backend.call("Acl.Resolve", self)).value.accessorId;
      if (this.#isStopped) return;
    }
    const options = { ...DEFAULT_READ_OPTIONS, minIndex: this.#index, maxWaitMs: READ_WAIT_MS };
    const request = { state: "any", nodeMeta: EXTERNAL_NODE_META, near: "", options };
    const { value, meta } = await this.#options.backend.call("Health.State", request, (cancel) => {
      this.#cancelRead = cancel;
    });
    this.#index = meta.index;
    this.#rows = value.filter(isHttpOrTcpCheck);
    this.#assignments.next(0);
  }

  /** Starts the checks that belong to this agent, and stops the others. */
  *#assign(): Generator<void> {
    const { nodeName, lan } = this.#options;
    this.#advertise();
    const peers = (lan?.members() ?? []).filter(
      ({ name, status, tags }) =>
        name !== nodeName && status === "alive" && tags.has(EXTERNAL_CHECKER_TAG),
    );
    const obsolete = new Set(this.#running.keys());
    for (const row of this.#rows) {
      yield;
      if (this.#isStopped) return;
      const key = getCheckKey(row);
      const ownRank = rankAgent(nodeName, row);
      if (peers.some(({ name }) => rankAgent(name, row) > ownRank)) continue;
      obsolete.delete(key);
      if (this.#running.get(key)?.update(row) !== true) this.#restart(key, row);
    }
    for (const key of obsolete) this.#stop(key);
  }

  #restart(key: string, row: Check): void {
    this.#stop(key);
    try {
      this.#running.set(key, new ExternalCheck(row, this.#options));
    } catch (error) {
      crashOnBug(error);
      this.#warn("Ignoring an invalid external check", row, error);
    }
  }

  #stop(key: string): void {
    this.#running.get(key)?.[Symbol.dispose]();
    this.#running.delete(key);
  }

  /** Lets the other agents take over. This one keeps trying, because it may be the only one. */
  #withdraw(row: Check, error: unknown): void {
    if (this.#isStopped) return;
    this.#warn("Failed to store the result of an external check", row, error);
    this.#withdrawnUntil = this.#options.clock.now() + WITHDRAWAL_MS;
    this.#advertise();
  }

  /** Tells the agents whether this one runs its share, and the servers which token it uses. */
  #advertise(): void {
    const { lan, clock } = this.#options;
    if (lan === undefined || lan.stopped || lan.localMember().status !== "alive") return;
    // A token without read permission gets an empty list rather than an error.
    const canRead = this.#index > 0 && this.#rows.length > 0;
    const isWorking = canRead && clock.now() >= this.#withdrawnUntil;
    const tags = new Map(lan.localMember().tags);
    const accessorId = this.#index > 0 ? this.#accessorId : undefined;
    const isSameToken = tags.get(EXTERNAL_ACCESSOR_TAG) === accessorId;
    if (isSameToken && tags.has(EXTERNAL_CHECKER_TAG) === isWorking) return;
    if (accessorId === undefined) tags.delete(EXTERNAL_ACCESSOR_TAG);
    else tags.set(EXTERNAL_ACCESSOR_TAG, accessorId);
    if (isWorking) tags.set(EXTERNAL_CHECKER_TAG, "1");
    else tags.delete(EXTERNAL_CHECKER_TAG);
    lan.setTags(tags);
  }

  #warn(message: string, { node, checkId: check }: Check, error: unknown): void {
    this.#options.logger.warn(message, { node, check, error });
  }
}
