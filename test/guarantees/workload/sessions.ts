import type { Session, SessionCall } from "../history.ts";
import { EXTERNAL_NODE } from "./data-client.ts";
import { type Caller, parseBody, type Recorder } from "./recorder.ts";
import type { TargetAgent } from "./target.ts";

/** The servers' `session_ttl_min` must allow it. */
export const SESSION_TTL_MS = 2_000;
export const SESSION_LOCKS = [
  { key: "sessions/plain", lockDelayMs: 0 },
  { key: "sessions/delayed", lockDelayMs: 3_000 },
] as const;

const STEPS = ["acquire", "acquire", "acquire", "renew", "renew", "release"] as const;
/** Without a destroy, the session expires. */
const ENDINGS = [[], ["destroy"], ["destroy", "acquire"], ["release", "destroy"]] as const;
/** Keeps a session for longer than it could last without renewals, which is twice its TTL. */
const KEEPALIVE: readonly "renew"[] = Array(6).fill("renew");
const LONG_TTL_MS = 10_000;
const LONG_DELAYS_MS = [15_000, 60_000] as const;
const CONTESTED_LOCKS = 2;
const JOIN_POLL_MS = 50;
const JOIN_TIMEOUT_MS = 30_000;
const MEMBER_ALIVE = 1;

interface Member {
  readonly Status: number;
  readonly Tags: { readonly role?: string };
}

/** Creates a session, and uses it for random calls on one lock. */
export async function contendWithSession(recorder: Recorder, client: string): Promise<void> {
  const { random } = recorder.target;
  const lock = { ...random.pick(SESSION_LOCKS), ttlMs: SESSION_TTL_MS };
  const { id, call: created } = await createSession(recorder, { client }, lock);
  if (id === undefined) return;
  const calls = [created];
  const session: Session = { ...lock, id, calls };
  recorder.history.sessions.push(session);
  const steps = Array.from({ length: 1 + random.int(6) }, () => random.pick(STEPS));
  const isLongLived = random.chance(0.1);
  for (const verb of [...(isLongLived ? KEEPALIVE : steps), ...random.pick(ENDINGS)]) {
    const isOnKey = verb === "acquire" || verb === "release";
    const path = isOnKey ? `/v1/kv/${lock.key}?${verb}=${id}` : `/v1/session/${verb}/${id}`;
    const { call } = await recorder.send({ client }, "PUT", path);
    calls.push({ ...call, verb });
    if (call.outcome === "unknown") break;
    await (isLongLived ? recorder.target.sleep(SESSION_TTL_MS / 2) : recorder.pause(2));
  }
  await readHolder(recorder, client, lock.key);
}

/**
 * Takes a new lock with a long delay in each round, and tries those of the previous rounds. A
 * restore or a recovery therefore always meets locks and delays that have just begun.
 */
export async function contendForLongLocks(recorder: Recorder, signal: AbortSignal): Promise<void> {
  const { random } = recorder.target;
  const heldKeys: string[] = [];
  let rounds = 0;
  await recorder.repeat(signal, 3, async () => {
    const caller = { client: `long-session-${++rounds}`, agent: recorder.pickAgent() };
    const newKey = `sessions/long-${rounds}`;
    const timing = { ttlMs: LONG_TTL_MS, lockDelayMs: random.pick(LONG_DELAYS_MS) };
    const { id, call: created } = await createSession(recorder, caller, timing);
    if (id === undefined) return;
    const callLists: SessionCall[][] = [];
    for (const key of [...heldKeys.slice(-CONTESTED_LOCKS), newKey]) {
      const { call } = await recorder.send(caller, "PUT", `/v1/kv/${key}?acquire=${id}`);
      const calls: SessionCall[] = [created, { ...call, verb: "acquire" }];
      callLists.push(calls);
      recorder.history.sessions.push({ id, key, ...timing, calls });
      if (call.outcome === "unknown") return;
      if (call.outcome === "ok" && key === newKey) heldKeys.push(key);
    }
    if (random.chance(0.5)) return;
    const { call } = await recorder.send(caller, "PUT", `/v1/session/destroy/${id}`);
    for (const calls of callLists) calls.push({ ...call, verb: "destroy" });
  });
}

async function createSession(
  recorder: Recorder,
  caller: Caller,
  { ttlMs, lockDelayMs }: Pick<Session, "ttlMs" | "lockDelayMs">,
): Promise<{ readonly id: string | undefined; readonly call: SessionCall }> {
  const body = {
    Node: EXTERNAL_NODE.Node,
    Checks: [],
    TTL: `${ttlMs}ms`,
    LockDelay: `${lockDelayMs}ms`,
  };
  const { call, response } = await recorder.send(caller, "PUT", "/v1/session/create", { body });
  return { id: parseBody<{ ID: string }>(response)?.ID, call: { ...call, verb: "create" } };
}

async function readHolder(recorder: Recorder, client: string, key: string): Promise<void> {
  const { call, response } = await recorder.send({ client }, "GET", `/v1/kv/${key}`);
  const holder = parseBody<{ Session?: string }[]>(response)?.[0]?.Session ?? "";
  recorder.history.holderReads.push({ ...call, key, holder });
}

/** Creates a session with the default checks as soon as a starting agent lists a live server. */
export async function createFirstSession(recorder: Recorder, agent: TargetAgent): Promise<void> {
  const { target, history } = recorder;
  const caller = { client: "joiner", agent };
  const deadlineMs = target.now() + JOIN_TIMEOUT_MS;
  for (let delayMs = JOIN_POLL_MS; target.now() < deadlineMs; delayMs *= 1.1) {
    await target.sleep(delayMs);
    const { response } = await recorder.send(caller, "GET", "/v1/agent/members");
    const members = parseBody<Member[]>(response) ?? [];
    if (!members.some(({ Status, Tags }) => Status === MEMBER_ALIVE && Tags.role === "consul"))
      continue;
    const body = { TTL: `${SESSION_TTL_MS}ms` };
    const { call } = await recorder.send(caller, "PUT", "/v1/session/create", { body });
    history.firstSessions.push(call);
    if (call.outcome === "ok" || call.outcome === "unregistered") return;
  }
}
