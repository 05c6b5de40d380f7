import { checkLinearizable, type Interval } from "../../sim/checkers/linearizable.ts";
import { LOCK, type LockCall } from "../../sim/checkers/lock.ts";
import type { History, Period, Session, SessionCall } from "../history.ts";
import { toInterval } from "./linearizability.ts";
import {
  describeCall,
  type Evidence,
  type Findings,
  formatPeriod,
  getSettledMs,
  groupBy,
  isOk,
  mayHaveApplied,
  overlaps,
} from "./rule.ts";

const NEVER = Number.POSITIVE_INFINITY;

/** Checks that the commands of one lock never overlap. */
export function* checkCommandsAreExclusive(evidence: Evidence): Findings {
  for (const commands of groupBy(evidence.history.commands, ({ lock }) => lock))
    for (const [at, command] of commands.entries()) {
      if (at === 0) continue;
      const other = commands.slice(0, at).find((each) => overlaps(each, command));
      yield other &&
        `${other.client} (${formatPeriod(other)}) and ${command.client} (${formatPeriod(command)}) both ran under ${command.lock}`;
    }
}

/** Checks that no command loses its lock in a calm cluster. Only interruptions count as cases. */
export function* checkLocksAreKept(evidence: Evidence): Findings {
  const { commands, interruptions } = evidence.history;
  for (const command of commands) {
    const { client, lock, lostMs } = command;
    if (lostMs !== undefined && !command.isCutOff && evidence.isCalm(command.fromMs, lostMs))
      yield `${client} lost ${lock} at ${lostMs.toFixed(0)} ms`;
    for (const interruption of interruptions) {
      const isOwn = interruption.client === client && overlaps(interruption, command);
      if (isOwn && evidence.isCalm(command.fromMs, interruption.toMs)) yield undefined;
    }
  }
}

/** Checks that the calls on each lock have a sequential order, before and after each rewind. */
export function* checkLocksAreLinearizable({ history, rewinds }: Evidence): Findings {
  for (const fromMs of new Set([0, ...rewinds.map(({ toMs }) => toMs)])) {
    const later = rewinds.filter(({ toMs }) => toMs > fromMs);
    yield* checkLocksBetween(history, fromMs, Math.min(...later.map((rewind) => rewind.fromMs)));
  }
}

/** Checks the sessions that began in a period. `checkHandovers` relates them to earlier ones. */
function* checkLocksBetween(history: History, fromMs: number, untilMs: number): Findings {
  const earlier = history.sessions.filter((session) => getCreatedMs(session) < fromMs);
  const earlierIds = new Set(earlier.map(({ id }) => id));
  const current = history.sessions.filter(
    (session) => !earlierIds.has(session.id) && getCreatedMs(session) < untilMs,
  );
  for (const sessions of groupBy(current, ({ key }) => key)) {
    const key = sessions[0]?.key;
    const reads = history.holderReads
      .filter((read) => read.key === key && isOk(read))
      .filter((read) => read.fromMs >= fromMs && read.toMs < untilMs)
      .map((read) => {
        const holder = earlierIds.has(read.holder) ? "" : read.holder;
        return toInterval<LockCall>({ kind: "get", holder }, read);
      });
    const calls = sessions.flatMap((session) => [...listLockCalls(session, untilMs)]);
    const verdict = checkLinearizable(LOCK, [...reads, ...calls]);
    // Many unknown calls can exhaust the search. `checkHandovers` does not depend on it.
    if (verdict === "undecided") continue;
    yield verdict === "linearizable" ? undefined : `the history of the lock ${key} is ${verdict}`;
  }
}

function* listLockCalls(session: Session, untilMs: number): Iterable<Interval<LockCall>> {
  const end: LockCall = { kind: "end", session: session.id };
  for (const call of session.calls) {
    if (call.fromMs >= untilMs || !(mayHaveApplied(call) || call.outcome === "false")) continue;
    const isSettled = getSettledMs(call) < untilMs;
    const period = { fromMs: call.fromMs, toMs: isSettled ? call.toMs : NEVER };
    const result = isSettled ? isOk(call) : undefined;
    if (call.verb === "destroy") yield toInterval(end, period);
    if (call.verb === "acquire" || call.verb === "release")
      yield toInterval({ kind: call.verb, session: session.id, result }, period);
  }
  if (listCalls(session, "acquire").length > 0)
    yield toInterval(end, { fromMs: getExpiryMs(session, untilMs), toMs: NEVER });
}

/**
 * Checks that a lock that was not released passes on only after its session has ended, or a restore
 * has taken it, and the lock delay has passed.
 */
export function* checkHandovers(evidence: Evidence): Findings {
  for (const sessions of groupBy(evidence.history.sessions, ({ key }) => key))
    for (const session of sessions) {
      const rivals = sessions.filter((each) => each !== session);
      const rivalGrants = rivals.flatMap((rival) => listCalls(rival, "acquire").filter(isOk));
      for (const grant of listCalls(session, "acquire").filter(isOk)) {
        const reserved = getReservation(evidence, session, grant, rivals);
        const early = rivalGrants.find(
          ({ fromMs, toMs }) => fromMs >= reserved.fromMs && toMs < reserved.toMs,
        );
        yield early &&
          `${session.key} was acquired (${describeCall(early)}) while the session or lock delay of ${grant.client} reserved it (${formatPeriod(reserved)})`;
      }
    }
}

/** Returns the period after a successful acquire in which no rival can get the lock. */
function getReservation(
  { rewinds }: Evidence,
  session: Session,
  grant: SessionCall,
  rivals: readonly Session[],
): Period {
  const getFirstMs = (verb: SessionCall["verb"]): number => {
    const later = listCalls(session, verb).filter((call) => getSettledMs(call) > grant.fromMs);
    return Math.min(...later.map(({ fromMs }) => fromMs));
  };
  const restores = rewinds.filter(({ toMs }) => toMs > grant.fromMs);
  const restoredMs = Math.min(...restores.map(({ fromMs }) => fromMs));
  const endedMs = Math.min(getFirstMs("destroy"), getExpiryMs(session, restoredMs), restoredMs);
  // A restore can return the lock to an earlier holder, which may then use or release it.
  const returning = restores.filter(({ savedMs, fromMs }) =>
    rivals.some((rival) => mayResumeLock(rival, savedMs, fromMs)),
  );
  const toMs = Math.min(
    getFirstMs("release"),
    endedMs + session.lockDelayMs,
    ...returning.map(({ fromMs }) => fromMs),
  );
  return { fromMs: grant.toMs, toMs };
}

function mayResumeLock(session: Session, savedMs: number, restoredMs: number): boolean {
  const mayHaveHeld = listCalls(session, "acquire").some(({ fromMs }) => fromMs < savedMs);
  return mayHaveHeld && session.calls.some((call) => getSettledMs(call) > restoredMs);
}

/** Checks that a session lasts for its TTL, and gets no lock after it was destroyed. */
export function* checkSessionLifetimes(evidence: Evidence): Findings {
  for (const session of evidence.history.sessions) {
    const createdMs = getCreatedMs(session);
    for (const call of session.calls) {
      if (evidence.mayHaveRestored(createdMs, call.toMs)) break;
      const destroys = listCalls(session, "destroy").filter(({ toMs }) => toMs <= call.fromMs);
      if (call.verb === "acquire" && isOk(call) && destroys.some(isOk))
        yield `a destroyed session acquired ${session.key} (${describeCall(call)})`;
      if (call.verb !== "renew" || destroys.length > 0) continue;
      const isEarly = call.outcome === "false" && call.toMs < getExpiryMs(session, call.toMs);
      yield isEarly ? `a session ended before its TTL (${describeCall(call)})` : undefined;
    }
  }
}

function getCreatedMs({ calls }: Session): number {
  return calls[0]?.fromMs ?? 0;
}

/** Returns the session's calls with a verb that may have taken effect. */
function listCalls({ calls }: Session, verb: SessionCall["verb"]): readonly SessionCall[] {
  return calls.filter((call) => call.verb === verb && mayHaveApplied(call));
}

/** Returns the earliest time at which a session can expire, given its renewals up to `untilMs`. */
function getExpiryMs(session: Session, untilMs: number): number {
  const renewals = listCalls(session, "renew").filter((call) => isOk(call) && call.toMs <= untilMs);
  const last = renewals.at(-1) ?? session.calls[0];
  return (last?.fromMs ?? 0) + session.ttlMs;
}
