import type { Session, SessionCall } from "../history.ts";
import { EXTERNAL_NODE } from "./data-client.ts";
import { parseBody, type Recorder } from "./recorder.ts";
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
  const lock = random.pick(SESSION_LOCKS);
  const body = {
    Node: EXTERNAL_NODE.Node,
    Checks: [],
    TTL: `${SESSION_TTL_MS}ms`,
    LockDelay: `${lock.lockDelayMs}ms`,
  };
  const created = await recorder.send({ client }, "PUT", "/v1/session/create", { body });
  const id = parseBody<{ ID: string }>(created.response)?.ID;
  if (id === undefined) return;
  const calls: SessionCall[] = [{ ...created.call, verb: "create" }];
  const session: Session = { ...lock, id, ttlMs: SESSION_TTL_MS, calls };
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
