import { checkLinearizable, type Interval } from "../checkers/linearizable.ts";
import { LOCK, type LockCall } from "../checkers/lock.ts";
import { isDone, type StoreHistory, type StoreOperation } from "./calls.ts";

interface SessionHistory {
  readonly id: string;
  readonly ttlMs: number;
  readonly delayMs: number;
  /**
   * The calls that created or successfully renewed the session. The session cannot expire until one
   * TTL after the latest of these calls was invoked.
   */
  readonly renewals: readonly StoreOperation[];
  readonly destroys: readonly StoreOperation[];
}

/**
 * Checks mutual exclusion, lock-delay and session expiry, and returns the first violation. The
 * `disturbed` callback reports whether any server lost its in-memory state between two times.
 */
export function findSessionViolation(
  history: StoreHistory,
  lockKeys: readonly string[],
  disturbed: (fromMs: number, toMs: number) => boolean,
): string | undefined {
  const sessions = collectSessions(history);
  for (const key of lockKeys) {
    if (checkLinearizable(LOCK, lockIntervals(history, key, sessions)) === "not linearizable")
      return `lock "${key}" had two holders at once`;
    const early = findLockDelayViolation({ history, key, lives: sessions, disturbed });
    if (early !== undefined) return early;
  }
  return findEarlyExpiry(history, sessions) ?? findAcquireAfterDestroy(history, sessions);
}

function collectSessions(history: StoreHistory): ReadonlyMap<string, SessionHistory> {
  const sessions = new Map<string, SessionHistory>();
  for (const create of history.operations) {
    if (
      create.input.kind !== "session-create" ||
      create.output?.kind !== "session" ||
      create.output.id === undefined
    )
      continue;
    const { id } = create.output;
    const renewals = history.operations.filter(
      ({ input, output }) =>
        input.kind === "session-renew" &&
        input.session === id &&
        output?.kind === "session" &&
        output.id !== undefined,
    );
    const destroys = history.operations.filter(
      ({ input, outcome }) =>
        input.kind === "session-destroy" && input.session === id && outcome !== "failed",
    );
    sessions.set(id, {
      id,
      ttlMs: create.input.ttlMs,
      delayMs: create.input.delayMs,
      renewals: [create, ...renewals],
      destroys,
    });
  }
  return sessions;
}

/** Returns the earliest time at which the session can expire, in milliseconds. */
function mayExpireAt(session: SessionHistory): number {
  return Math.max(...session.renewals.map((renewal) => renewal.invokedMs + session.ttlMs));
}

function lockIntervals(
  history: StoreHistory,
  key: string,
  sessions: ReadonlyMap<string, SessionHistory>,
): readonly Interval<LockCall>[] {
  const intervals: Interval<LockCall>[] = [];
  for (const { input, output, outcome, invoked, returned } of history.operations) {
    if (outcome === "failed") continue;
    const end = outcome === "ok" ? returned : undefined;
    const result = output?.kind === "done" ? output.done : undefined;
    if (input.kind === "acquire" && input.key === key)
      intervals.push({
        call: { kind: "acquire", session: input.session, result },
        invoked,
        returned: end,
      });
    if (input.kind === "release" && input.key === key)
      intervals.push({
        call: { kind: "release", session: input.session, result },
        invoked,
        returned: end,
      });
    if (input.kind === "session-destroy")
      intervals.push({ call: { kind: "end", session: input.session }, invoked, returned: end });
    if (
      input.kind === "get" &&
      input.key === key &&
      input.mode !== "stale" &&
      output?.kind === "entry"
    ) {
      intervals.push({
        call: { kind: "get", holder: output.entry?.session ?? "" },
        invoked,
        returned: end,
      });
    }
  }
  for (const session of sessions.values()) {
    const from = mayExpireAt(session);
    const first = history.operations.find(({ invokedMs }) => invokedMs >= from);
    const stamp =
      first?.invoked ??
      history.operations.reduce(
        (latest, { invoked, returned }) => Math.max(latest, invoked, returned ?? 0),
        0,
      ) + 1;
    intervals.push({
      call: { kind: "end", session: session.id },
      invoked: stampBefore(history, from, stamp),
      returned: undefined,
    });
  }
  return intervals;
}

/**
 * Converts a time to a position in the history. Returns a sequence number just after the last event
 * before `timeMs`, or `otherwise` if there is no such event.
 */
function stampBefore(history: StoreHistory, timeMs: number, otherwise: number): number {
  let latest = 0;
  for (const { invoked, invokedMs, returned, returnedMs } of history.operations) {
    if (invokedMs < timeMs) latest = Math.max(latest, invoked);
    if (returned !== undefined && returnedMs !== undefined && returnedMs < timeMs)
      latest = Math.max(latest, returned);
  }
  return latest === 0 ? otherwise : latest + 0.5;
}

function findLockDelayViolation(parts: {
  history: StoreHistory;
  key: string;
  lives: ReadonlyMap<string, SessionHistory>;
  disturbed: (fromMs: number, toMs: number) => boolean;
}): string | undefined {
  const { history, key, lives: sessions, disturbed } = parts;
  const granted = history.operations.filter(
    (operation) =>
      operation.input.kind === "acquire" && operation.input.key === key && isDone(operation),
  );
  for (const session of sessions.values()) {
    const destroy = session.destroys.find(({ outcome }) => outcome === "ok");
    if (destroy?.returned === undefined || !heldUntil({ history, key, life: session, destroy }))
      continue;
    const until = destroy.invokedMs + session.delayMs;
    for (const grant of granted) {
      const { returnedMs, invoked } = grant;
      if (
        invoked < destroy.returned ||
        returnedMs === undefined ||
        returnedMs >= until ||
        disturbed(destroy.invokedMs, returnedMs)
      )
        continue;
      return `lock "${key}" was given at ${returnedMs.toFixed(0)} ms, in the lock-delay of session ${session.id} that lasts until ${until.toFixed(0)} ms`;
    }
  }
  return undefined;
}

/** Returns true if the session definitely held the lock at the time the session was destroyed. */
function heldUntil(parts: {
  history: StoreHistory;
  key: string;
  life: SessionHistory;
  destroy: StoreOperation;
}): boolean {
  const { history, key, life: session, destroy } = parts;
  const mine = history.operations.filter(
    ({ input, invoked }) =>
      "session" in input &&
      input.session === session.id &&
      "key" in input &&
      input.key === key &&
      invoked < destroy.invoked,
  );
  const acquired = mine.find(
    (operation) =>
      operation.input.kind === "acquire" &&
      isDone(operation) &&
      (operation.returned ?? Number.POSITIVE_INFINITY) < destroy.invoked,
  );
  const released = mine.some(
    ({ input, outcome }) => input.kind === "release" && outcome !== "failed",
  );
  const first = session.destroys.every(
    (other) => other === destroy || other.invoked > destroy.invoked,
  );
  return (
    acquired !== undefined && !released && first && (destroy.returnedMs ?? 0) < mayExpireAt(session)
  );
}

/** Finds a session that disappeared before its TTL without being destroyed. */
function findEarlyExpiry(
  history: StoreHistory,
  sessions: ReadonlyMap<string, SessionHistory>,
): string | undefined {
  for (const { input, output, returned, returnedMs } of history.operations) {
    if (
      input.kind !== "session-renew" ||
      output?.kind !== "session" ||
      output.id !== undefined ||
      returned === undefined ||
      returnedMs === undefined
    )
      continue;
    const session = sessions.get(input.session);
    if (session === undefined || session.destroys.some(({ invoked }) => invoked < returned))
      continue;
    const before = session.renewals.filter((renewal) => renewal.invoked < returned);
    const until = Math.max(...before.map((renewal) => renewal.invokedMs + session.ttlMs));
    if (returnedMs < until)
      return `session ${session.id} was gone at ${returnedMs.toFixed(0)} ms and could not end before ${until.toFixed(0)} ms`;
  }
  return undefined;
}

/** Finds a lock acquired by a session that was already destroyed. */
function findAcquireAfterDestroy(
  history: StoreHistory,
  sessions: ReadonlyMap<string, SessionHistory>,
): string | undefined {
  for (const operation of history.operations) {
    if (operation.input.kind !== "acquire" || !isDone(operation)) continue;
    const ended = sessions
      .get(operation.input.session)
      ?.destroys.some(
        ({ outcome, returned }) =>
          outcome === "ok" && returned !== undefined && returned < operation.invoked,
      );
    if (ended === true)
      return `session ${operation.input.session} got lock "${operation.input.key}" after its end`;
  }
  return undefined;
}
