import { type Clock, Deadline, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { raceWithAbortSignal } from "../../../lib/util/async/abort.ts";
import { CancelledError, getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import {
  formatAcceptLossFlag,
  type LossKind,
  type MigrationLoss,
  toLosses,
} from "../../../model/index.ts";
import { describeIncompleteCopy, findMissingObjects, subtract } from "./comparison.ts";
import { findStrayWrites, listDirectWrites } from "./direct-writes.ts";
import {
  CONFIRMATION_POLL_MS,
  HOLD_GRACE_MS,
  QUIET_PERIOD_MS,
  RECORD_LEASE_MS,
  RECORD_RETRY_MS,
} from "./limits.ts";
import type { Participant } from "./participant.ts";
import {
  describeNames,
  findBlockers,
  findDeparted,
  findStrandedServices,
  getRegisteredAgent,
  getSessionPauseLimitMs,
  listAgentNames,
  type SiteMember,
} from "./preflight.ts";
import {
  buildOutcome,
  COPIER_SUFFIX,
  type CutoverStore,
  getOtherStore,
  type MigrationRecord,
  STORE_TITLES,
  type StoreName,
} from "./store.ts";

/** How long agents have to finish their writes and confirm a hold. */
const CONFIRMATION_TIMEOUT_MS = 3_000;
/** The longest lock delay that either store applies. */
const MAX_LOCK_DELAY_MS = 60_000;
/** The interval between trial copies while a lock delay is running. */
const LOCK_DELAY_POLL_MS = 5_000;

/** What a copy lacks. */
export interface Omissions {
  readonly losses: readonly MigrationLoss[];
  readonly delayedKeys: readonly string[];
}

/** Both stores and their agents, as one agent sees them with the operator's token. */
export interface Site {
  readonly stores: Readonly<Record<StoreName, CutoverStore>>;
  readonly participant: Participant;
  readonly clock: Clock;
  listMembers(): readonly SiteMember[];
  /** Replaces the content of `to` with that of the other store. */
  copy(to: StoreName): Promise<Omissions>;
  /** Lists what a copy of `from` would lack, without making one. */
  findLosses(from: StoreName): Promise<readonly MigrationLoss[]>;
}

export interface CutoverRequest {
  readonly to: StoreName;
  readonly maxPauseMs: number;
  /** Stops after the checks, and writes to neither store. */
  readonly isDryRun: boolean;
  readonly acceptedLosses: readonly LossKind[];
  /** Aborts when the command exits. */
  readonly signal: AbortSignal;
  readonly report: (line: string) => void;
}

/** Runs one cutover. The record alone decides the outcome, so it may die at any point. */
export class Coordinator {
  readonly #site: Site;
  readonly #request: CutoverRequest;
  readonly #from: StoreName;
  readonly #source: CutoverStore;
  readonly #target: CutoverStore;
  /** Set if waiting did not end the lock delays, and the operator has accepted their loss. */
  #dropsLockDelays = false;

  constructor(site: Site, request: CutoverRequest) {
    this.#site = site;
    this.#request = request;
    this.#from = getOtherStore(request.to);
    this.#source = site.stores[this.#from];
    this.#target = site.stores[request.to];
  }

  /** Rejects with a message for the operator if the cutover is refused or aborted. */
  async run(): Promise<void> {
    const { to, isDryRun, signal, report } = this.#request;
    const { stores, participant, clock } = this.#site;
    const active = participant.record.store;
    const { record, index } = await stores[active].readRecord();
    if (record?.store !== active || record.holdMs > 0) throw createBusyError();
    if (active === to) return report(`${STORE_TITLES[to]} is already the active store.`);
    const departed = await this.#checkSite();
    if (isDryRun) return report(`Dry run: ${STORE_TITLES[active]} is still the active store.`);
    await this.#unregister(departed);
    // A restore is unconditional, so every later hold must wait for this agent, even if it freezes.
    await this.#source.writeConfirmation(participant.name + COPIER_SUFFIX, 0);
    if ((await this.#source.readRecord()).index !== index) throw createBusyError();
    const holdMs = await this.#rehearse(record, clock.now() + MAX_LOCK_DELAY_MS);
    if (signal.aborted) throw new CancelledError();

    const heldAt = clock.now();
    const hold = { version: record.version + 1, store: active, holdMs };
    const keyIndex = await this.#switch(hold, index);
    await this.#publishCommit(hold);
    const pause = formatSeconds(clock.now() - heldAt);
    report(`${STORE_TITLES[to]} is now the active store. Requests were held for ${pause}.`);
    // A direct write can arrive between the last check and the commit.
    const late = `The cutover is complete, but these writes reached only ${STORE_TITLES[active]}`;
    refuseIfAny(describeNames(late, await listDirectWrites(stores, active, keyIndex)));
  }

  /** Refuses a cutover that is blocked or would lose data. Returns the removed agents. */
  async #checkSite(): Promise<readonly string[]> {
    const { to, isDryRun } = this.#request;
    const confirmations = await this.#source.readConfirmations();
    const usage = await this.#source.readUsage();
    const members = this.#site.listMembers();
    refuseIfAny(findBlockers(members, confirmations, usage));
    this.#acceptLosses([
      ...toLosses("server-services", to === "kvorum" ? findStrandedServices(members, usage) : []),
      ...toLosses("direct-writes", await findStrayWrites(this.#site.stores, to)),
      ...(await this.#findOverwrittenRecords()),
      // A real cutover learns these from its trial copy.
      ...(isDryRun ? await this.#site.findLosses(this.#from) : []),
    ]);
    return findDeparted(members, confirmations);
  }

  /** Lists the records that the last cutover left behind in the target, which a copy deletes. */
  async #findOverwrittenRecords(): Promise<readonly MigrationLoss[]> {
    const { to } = this.#request;
    if ((await this.#target.readRecord()).record?.isCommit !== true) return [];
    const intro = `The copy deletes what ${STORE_TITLES[to]} kept at the last cutover`;
    const losses = await this.#site.findLosses(to);
    return losses.map(({ kind, message }) => ({ kind, message: `${intro}: ${message}` }));
  }

  async #unregister(departed: readonly string[]): Promise<void> {
    if (departed.length === 0) return;
    const { report } = this.#request;
    // An agent that an operator has removed may only be cut off.
    report(`Waiting ${formatSeconds(RECORD_LEASE_MS)} for removed agents to stop serving...`);
    await sleepUnlessAborted(this.#site.clock, RECORD_LEASE_MS);
    for (const agent of departed) await this.#source.deleteConfirmation(agent);
  }

  #acceptLosses(losses: readonly MigrationLoss[]): void {
    const { acceptedLosses, report } = this.#request;
    const refused = losses.filter(({ kind }) => !acceptedLosses.includes(kind));
    if (refused.length > 0)
      refuseIfAny([
        ...refused.map(({ message }) => message),
        `Use -force to accept this. To accept no other loss, add ${formatAcceptLossFlag(refused)} instead.`,
      ]);
    for (const { message } of losses) report(`Warning: ${message}`);
  }

  /**
   * Measures a copy without holding requests, and returns the time limit for the real one. Lock
   * delays cannot move, so it repeats the copy until none is running, or until `waitUntil`.
   */
  async #rehearse(record: MigrationRecord, waitUntil: number): Promise<number> {
    const { to, maxPauseMs, signal, report } = this.#request;
    if (signal.aborted) throw new CancelledError();
    const { clock } = this.#site;
    report(`Making a trial copy from ${STORE_TITLES[this.#from]} to ${STORE_TITLES[to]}...`);
    const startedAt = clock.now();
    const before = await this.#source.listObjects();
    const { losses, delayedKeys, copied } = await this.#copy(record.version);
    if (delayedKeys.length > 0 && startedAt < waitUntil) {
      describeNames("Waiting for lock delays to end", delayedKeys).forEach(report);
      await sleepUnlessAborted(clock, LOCK_DELAY_POLL_MS, signal);
      return this.#rehearse(record, waitUntil);
    }
    const missing = findMissingObjects(before, await this.#source.listObjects(), copied.objects);
    refuseIfAny(describeIncompleteCopy(missing));
    const expectedMs = Math.max(QUIET_PERIOD_MS, clock.now() - startedAt);
    const delays = describeNames("Lock delays would end early", delayedKeys);
    this.#acceptLosses([...losses, ...toLosses("lock-delays", delays)]);
    this.#dropsLockDelays = delayedKeys.length > 0;
    const sessionLimitMs = getSessionPauseLimitMs(await this.#source.readUsage());
    const limitMs = Math.min(maxPauseMs, sessionLimitMs);
    const cause = sessionLimitMs < maxPauseMs ? "half of the shortest session TTL" : "-max-pause";
    const limit = `${formatSeconds(limitMs)} (${cause})`;
    report(`Expected pause: ${formatSeconds(expectedMs)}. Limit: ${limit}.`);
    if (expectedMs >= limitMs) refuseIfAny([`The pause would exceed its limit of ${limit}`]);
    return limitMs;
  }

  /** Holds requests, copies the store and commits. Returns the key index of the copy. */
  async #switch(hold: MigrationRecord, index: number): Promise<number> {
    const { to, signal } = this.#request;
    using deadline = new Deadline(this.#site.clock, hold.holdMs, signal);
    let failure = `The pause reached its limit of ${formatSeconds(hold.holdMs)}`;
    let keyIndex: number | undefined;
    // If the outcome of this write is unknown, the agents end the hold at its deadline.
    if (!(await this.#source.writeRecord(hold, index))) throw createBusyError();
    try {
      keyIndex = await raceWithAbortSignal(this.#prepare(hold, deadline.signal), deadline.signal);
    } catch (error) {
      crashOnBug(error);
      if (!deadline.hasExpired) failure = getErrorMessage(error);
    }
    const active = await this.#decide(hold, keyIndex === undefined ? hold.store : to);
    if (keyIndex !== undefined && active === to) return keyIndex;
    const result = `The cutover was aborted, and ${STORE_TITLES[active]} is the active store.`;
    throw new KvorumError("conflict", `${failure}\n${result}`);
  }

  /** Stores the outcome in the target, after which the operator may stop the source. */
  async #publishCommit(hold: MigrationRecord): Promise<void> {
    const outcome = { ...buildOutcome(hold, this.#request.to), isCommit: false };
    try {
      const { record, index } = await this.#target.readRecord();
      if (record?.version === hold.version) await this.#target.writeRecord(outcome, index);
    } catch (error) {
      crashOnBug(error);
      const advice = "The cutover is committed. Keep both stores running and repeat the command.";
      refuseIfAny([getErrorMessage(error), advice]);
    }
  }

  /** Makes the target a verified copy of the source, and returns its key index. */
  async #prepare(hold: MigrationRecord, signal: AbortSignal): Promise<number> {
    const { report } = this.#request;
    report(`${await this.#awaitConfirmations(hold, signal)} agents are holding requests.`);
    const keyIndex = await this.#source.readKeyIndex();
    const quietPeriod = sleepUnlessAborted(this.#site.clock, QUIET_PERIOD_MS, signal);
    const { losses, delayedKeys, original, copied } = await this.#copy(hold.version);
    if (!this.#dropsLockDelays)
      refuseIfAny(describeNames("Repeat the command. A lock delay has begun on", delayedKeys));
    this.#acceptLosses(losses);
    await quietPeriod;

    const objects = await this.#source.listObjects();
    const changes = [
      ...subtract(objects, original.objects),
      ...subtract(original.objects, objects),
    ];
    if ((await this.#source.readKeyIndex()) !== keyIndex) {
      const written = await listDirectWrites(this.#site.stores, this.#from, keyIndex);
      changes.push(...(written.length > 0 ? written : ["a key or lock"]));
    }
    const changed =
      `${STORE_TITLES[this.#from]} changed while all agents held requests. ` +
      "A program writes to its servers directly, or a session has ended. Changed";
    refuseIfAny(describeNames(changed, changes));

    const missing = subtract(original.objects, copied.objects);
    const isCurrent = (await this.#target.readRecord()).record?.version === hold.version;
    if (!isCurrent || copied.hash !== original.hash) missing.push("keys");
    refuseIfAny(describeIncompleteCopy(missing));
    report(`Copied and verified ${original.count} keys and ${objects.size} other objects.`);
    return keyIndex;
  }

  /** Waits until every member and every registered agent holds requests. Returns their number. */
  async #awaitConfirmations(hold: MigrationRecord, signal: AbortSignal): Promise<number> {
    const { clock } = this.#site;
    const endsAt = clock.now() + CONFIRMATION_TIMEOUT_MS;
    while (!signal.aborted) {
      const confirmations = await this.#source.readConfirmations();
      const registered = [...confirmations.keys()].map(getRegisteredAgent);
      const agents = new Set([...registered, ...listAgentNames(this.#site.listMembers())]);
      const silent = [...agents].filter((name) => confirmations.get(name) !== hold.version);
      if (silent.length === 0) return agents.size;
      if (clock.now() >= endsAt) refuseIfAny(describeNames("These agents did not confirm", silent));
      await sleepUnlessAborted(clock, CONFIRMATION_POLL_MS, signal);
    }
    throw new CancelledError();
  }

  async #copy(version: number): Promise<CopyResult> {
    const [omissions, original] = await Promise.all([
      this.#site.participant.guardCopy(version, () => this.#site.copy(this.#request.to)),
      summarize(this.#source),
    ]);
    return { ...omissions, original, copied: await summarize(this.#target) };
  }

  /** Ends the hold in favor of `store`, unless an agent has ended it. Returns the active store. */
  async #decide(hold: MigrationRecord, store: StoreName): Promise<StoreName> {
    const { clock } = this.#site;
    const endsAt = clock.now() + HOLD_GRACE_MS;
    let wanted = store;
    do {
      try {
        const { record, index } = await this.#source.readRecord();
        if (record !== undefined && record.version > hold.version) return record.store;
        // If a client has deleted the record, an agent may already have aborted this cutover.
        if (record?.version !== hold.version) wanted = hold.store;
        if (await this.#source.writeRecord(buildOutcome(hold, wanted), index)) return wanted;
      } catch (error) {
        crashOnBug(error);
        await sleepUnlessAborted(clock, RECORD_RETRY_MS);
      }
      // The verification is no longer recent enough for a second attempt to commit.
      wanted = hold.store;
    } while (clock.now() < endsAt);
    throw new KvorumError(
      "timeout",
      `${STORE_TITLES[hold.store]} stopped responding, so the outcome is unknown. ` +
        'The agents settle it when that store is back. See "kvorum migrate status".',
    );
  }
}

interface Summary {
  readonly count: number;
  readonly hash: string;
  readonly objects: ReadonlySet<string>;
}

interface CopyResult extends Omissions {
  readonly original: Summary;
  readonly copied: Summary;
}

async function summarize(store: CutoverStore): Promise<Summary> {
  const [keys, objects] = await Promise.all([store.hashKeys(), store.listObjects()]);
  return { ...keys, objects };
}

function refuseIfAny(reasons: readonly string[]): void {
  if (reasons.length > 0) throw new KvorumError("conflict", reasons.join("\n"));
}

function createBusyError(): KvorumError {
  return new KvorumError("conflict", "Another cutover is in progress");
}

function formatSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
