import { DurationError, formatDurationMs, parseDuration } from "../../lib/util/duration.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { MethodRequest, Session, SessionBehavior } from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import type { SessionTimers } from "../leader/session-ttl.ts";
import { MAX_SESSION_TTL_MS } from "../limits.ts";
import { generateUuid } from "../uuid.ts";

/**
 * Creates a session and returns its generated ID. Validation errors for the TTL and behavior match
 * Consul's.
 */
export async function createSession(
  context: ServerContext,
  { session, options }: MethodRequest<"Session.Create">,
): Promise<string> {
  if (session.node === "") throw new KvorumError("internal", "Must provide Node");
  const behavior = parseBehavior(session.behavior);
  checkTtl(session.ttl, context.settings.sessionTtlMinMs);
  const created = { ...session, id: generateSessionId(context), behavior };
  const { clock } = context.platform;
  const startedAt = clock.now();
  const id = unwrapWriteOutcome(
    await propose(context, "session.create", { session: created }, "client", options.token),
  );
  context.metrics.sessionApply.observe(clock.now() - startedAt);
  return id;
}

function parseBehavior(text: string): SessionBehavior {
  if (text === "" || text === "release") return "release";
  if (text === "delete") return "delete";
  throw new KvorumError("internal", `Invalid Behavior setting '${text}'`);
}

export async function destroySession(
  context: ServerContext,
  { id }: MethodRequest<"Session.Destroy">,
): Promise<void> {
  if (id === "") throw new KvorumError("internal", "Must provide ID");
  // A malformed id is an error; an unknown one is not.
  context.state.sessions.get(id);
  const { clock } = context.platform;
  const startedAt = clock.now();
  unwrapWriteOutcome(await propose(context, "session.destroy", { id }));
  context.metrics.sessionApply.observe(clock.now() - startedAt);
}

/**
 * Resets a session's TTL. Does not write to the log, because only the leader tracks TTLs. A session
 * that is already being destroyed cannot be renewed.
 */
export async function renewSession(
  context: ServerContext,
  timers: SessionTimers,
  { id }: MethodRequest<"Session.Renew">,
): Promise<Session | undefined> {
  const startedAt = context.platform.clock.now();
  do {
    await timers.waitForPendingDestroy(id);
    // Confirm leadership last. Otherwise a deposed leader could acknowledge the renewal while the
    // new leader is destroying the session.
    if (!context.raft.holdsLease()) await context.raft.readBarrier();
  } while (timers.isEnding(id));
  const session = context.state.sessions.get(id).value;
  if (session !== undefined) timers.reset(session);
  context.metrics.sessionRenew.observe(context.platform.clock.now() - startedAt);
  return session;
}

function checkTtl(ttl: string, minMs: number): void {
  if (ttl === "") return;
  let ns: bigint;
  try {
    ns = parseDuration(ttl);
  } catch (error) {
    if (!(error instanceof DurationError)) throw error;
    throw new KvorumError("internal", `Session TTL '${ttl}' invalid: ${error.message}`, {
      cause: error,
    });
  }
  const minNs = BigInt(minMs) * 1_000_000n;
  if (ns === 0n || (ns >= minNs && ns <= BigInt(MAX_SESSION_TTL_MS) * 1_000_000n)) return;
  throw new KvorumError(
    "internal",
    `Invalid Session TTL '${ns}', must be between [${formatDurationMs(minMs)}=${formatDurationMs(MAX_SESSION_TTL_MS)}]`,
  );
}

function generateSessionId(context: ServerContext): string {
  for (;;) {
    const id = generateUuid(context.platform.random);
    if (context.state.sessions.get(id).value === undefined) return id;
  }
}
