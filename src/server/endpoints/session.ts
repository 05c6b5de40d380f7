import { sleepUnlessAborted } from "../../lib/platform/index.ts";
import { formatDurationMs, requireDuration } from "../../lib/util/duration.ts";
import { KvorumError, wrapError } from "../../lib/util/errors.ts";
import type { MethodRequest, Session, SessionBehavior, WriteOrigin } from "../../model/index.ts";
import { getTokenTaskId, isTaskToken } from "../../model/key-access/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import type { SessionTimers } from "../leader/session-ttl.ts";
import { SERF_CHECK_ID } from "../leader/unlisted-nodes.ts";
import { CATCH_UP_POLL_MS, MAX_SESSION_TTL_MS } from "../limits.ts";
import { findCheck, getSessionCheckIds, measureValue } from "../state/index.ts";
import { generateUuid } from "../uuid.ts";
import { waiveReceipt } from "../writes/claims.ts";
import { labelElection } from "./write-labels.ts";

/** How long gossip may take to tell the leader of a join through another member. */
const JOIN_GOSSIP_WAIT_MS = 2_000;
/** How long the leader may take to register a live member, including the wait for its sync. */
const REGISTRATION_WAIT_MS = 5_000;

/**
 * Creates a session and returns its generated ID. Validation errors for the TTL and behavior match
 * Consul's.
 */
export async function createSession(
  context: ServerContext,
  origin: WriteOrigin,
  { session, options }: MethodRequest<"Session.Create">,
): Promise<string> {
  if (session.node === "") throw new KvorumError("internal", "Must provide Node");
  const behavior = parseBehavior(session.behavior);
  checkTtl(session.ttl, context.settings.sessionTtlMinMs);
  if (!isNodeReady(context, session)) await waitForNode(context, session);
  const created = {
    ...session,
    id: generateSessionId(context, options.token),
    behavior,
    ...(isTaskToken(options.token) && { taskId: getTokenTaskId(options.token) }),
  };
  const label = labelElection(context, options.token, session.node, measureValue(created));
  const { clock } = context.platform;
  const startedAt = clock.now();
  const id = unwrapWriteOutcome(
    await propose(context, "session.create", { session: created }, origin, label),
  );
  context.metrics.sessionApply.observe(clock.now() - startedAt);
  return id;
}

type SessionInput = MethodRequest<"Session.Create">["session"];

/** Returns whether the catalog has the parts of a member's registration that the session needs. */
function isNodeReady({ state }: ServerContext, session: SessionInput): boolean {
  if (!getSessionCheckIds(session).includes(SERF_CHECK_ID))
    return state.catalog.node(session.node).value !== undefined;
  const check = findCheck(state.tables, session.node, SERF_CHECK_ID);
  return check !== undefined && check.status !== "critical";
}

/** Waits briefly for the leader to register the session's node, which may just have joined. */
async function waitForNode(context: ServerContext, session: SessionInput): Promise<void> {
  const { members, leadership } = context;
  const { clock } = context.platform;
  const startedAt = clock.now();
  const waitUpTo = async (limitMs: number): Promise<void> => {
    while (
      leadership.isLeader &&
      !isNodeReady(context, session) &&
      clock.now() - startedAt < limitMs
    )
      await sleepUnlessAborted(clock, CATCH_UP_POLL_MS);
  };
  if (members.pooled) await waitUpTo(JOIN_GOSSIP_WAIT_MS);
  const node = session.node.toLowerCase();
  const member = members.members().find(({ name }) => name.toLowerCase() === node);
  if (member?.status === "alive") await waitUpTo(REGISTRATION_WAIT_MS);
}

function parseBehavior(text: string): SessionBehavior {
  if (text === "" || text === "release") return "release";
  if (text === "delete") return "delete";
  throw new KvorumError("internal", `Invalid Behavior setting '${text}'`);
}

export async function destroySession(
  context: ServerContext,
  origin: WriteOrigin,
  { id }: MethodRequest<"Session.Destroy">,
): Promise<void> {
  if (id === "") throw new KvorumError("internal", "Must provide ID");
  // A malformed ID is an error. An unknown one needs no permission, so it must not reach the log.
  const isUnknown = (): boolean => context.state.sessions.get(id).value === undefined;
  if (isUnknown()) {
    await context.raft.readBarrier();
    if (isUnknown()) return waiveReceipt(origin);
  }
  const { clock } = context.platform;
  const startedAt = clock.now();
  unwrapWriteOutcome(await propose(context, "session.destroy", { id }, origin));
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
  const toError = (cause: Error): Error =>
    wrapError("internal", `Session TTL '${ttl}' invalid`, cause);
  const ns = requireDuration(ttl, toError);
  const minNs = BigInt(minMs) * 1_000_000n;
  if (ns === 0n || (ns >= minNs && ns <= BigInt(MAX_SESSION_TTL_MS) * 1_000_000n)) return;
  throw new KvorumError(
    "internal",
    `Invalid Session TTL '${ns}', must be between [${formatDurationMs(minMs)}=${formatDurationMs(MAX_SESSION_TTL_MS)}]`,
  );
}

function generateSessionId(context: ServerContext, token: string): string {
  const suffix = context.access.getSessionSuffix(token);
  for (;;) {
    const random = generateUuid(context.platform.random);
    const id = random.slice(0, random.length - suffix.length) + suffix;
    if (context.state.sessions.get(id).value === undefined) return id;
  }
}
