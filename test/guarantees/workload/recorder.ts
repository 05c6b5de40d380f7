import { type Call, History } from "../history.ts";
import type { AgentRequest, AgentResponse, Target, TargetAgent } from "./target.ts";

/** Longer than an agent holds a request while there is no leader. */
const REQUEST_TIMEOUT_MS = 10_000;
const RETRY_FOR_MS = 60_000;
const RETRY_DELAY_MS = 200;
const MAX_TRACED_CHARS = 160;

export interface Token {
  readonly secret: string;
  readonly creation: Call;
}

/** The sender of a request. By default, it uses a random agent and the management token. */
export interface Caller {
  readonly client: string;
  readonly agent?: TargetAgent | undefined;
  readonly token?: Token | undefined;
}

interface SendOptions {
  readonly body?: unknown;
  readonly headers?: AgentRequest["headers"];
  readonly waitMs?: number | undefined;
}

export interface Exchange {
  readonly call: Call;
  /** Set only if the outcome is `ok`. */
  readonly response: AgentResponse | undefined;
}

/** Sends the clients' requests, and records their times and outcomes. */
export class Recorder {
  readonly history = new History();
  readonly target: Target;

  constructor(target: Target) {
    this.target = target;
  }

  pickAgent(): TargetAgent {
    return this.target.random.pick(this.target.agents);
  }

  /** Sends a request. A body that is not a string is sent as JSON. */
  async send(
    { client, agent = this.pickAgent(), token }: Caller,
    method: AgentRequest["method"],
    path: string,
    { body, headers = {}, waitMs = 0 }: SendOptions = {},
  ): Promise<Exchange> {
    const { target } = this;
    const start = { client, agent: agent.name, fromMs: target.now() };
    const run = agent.getRun();
    const text = body === undefined || typeof body === "string" ? body : JSON.stringify(body);
    const result = await agent.send({
      method,
      path,
      body: text,
      headers,
      token: token?.secret ?? target.getManagementToken(),
      timeoutMs: REQUEST_TIMEOUT_MS + waitMs,
    });
    const outcome = typeof result === "string" ? result : classify(method, result);
    const response = typeof result === "string" ? undefined : result;
    const call = { ...start, run, toMs: target.now(), outcome, tokenCreation: token?.creation };
    this.history.calls.push(call);
    target.trace?.(
      `${client} on ${agent.name} since ${start.fromMs.toFixed(0)}: ${method} ${path} ${shorten(text)} -> ${outcome} ${response?.headers["x-consul-index"] ?? ""} ${shorten(response?.text)}`,
    );
    return { call, response: outcome === "ok" ? response : undefined };
  }

  /** Sends a PUT request until it succeeds, and returns the last call. */
  prepare(path: string, body: unknown): Promise<Call> {
    const caller = { client: "set-up" };
    return this.retry(path, async () => (await this.send(caller, "PUT", path, { body })).call);
  }

  /** Repeats a call until it succeeds. Throws if a healthy cluster would have served it by now. */
  async retry<T extends Call>(description: string, attempt: () => Promise<T>): Promise<T> {
    const deadlineMs = this.target.now() + RETRY_FOR_MS;
    for (;;) {
      const call = await attempt();
      if (call.outcome === "ok") return call;
      if (call.toMs > deadlineMs)
        throw new Error(`The request for ${description} keeps failing: ${call.outcome}`);
      await this.target.sleep(RETRY_DELAY_MS);
    }
  }

  /** Waits for a random time, whose mean is `paces` times the target's pace. */
  pause(paces: number): Promise<void> {
    const { random, paceMs } = this.target;
    return this.target.sleep(random.between(0, 2 * paces * paceMs));
  }

  /**
   * Starts an action after each pause, until `signal` aborts. The actions can overlap, so that an
   * unresponsive agent does not stop the requests to the others. Their timeouts limit their number.
   */
  async repeat(signal: AbortSignal, paces: number, act: () => Promise<unknown>): Promise<void> {
    const actions: Promise<unknown>[] = [];
    while (!signal.aborted) {
      actions.push(act());
      await this.pause(paces);
    }
    await Promise.all(actions);
  }

  /** Like `repeat`, with one action at a time on each agent, which keeps the search small. */
  async repeatOnEach(
    signal: AbortSignal,
    paces: number,
    act: (agent: TargetAgent) => Promise<unknown>,
  ): Promise<void> {
    const busy = new Set<TargetAgent>();
    await this.repeat(signal, paces, async () => {
      const agent = this.pickAgent();
      if (busy.has(agent)) return;
      busy.add(agent);
      await act(agent);
      busy.delete(agent);
    });
  }
}

/** Parses the body of a response with status 200, without validating it. */
export function parseBody<T>(response: AgentResponse | undefined): T | undefined {
  return response?.status === 200 ? (JSON.parse(response.text) as T) : undefined;
}

function classify(method: string, { status, text }: AgentResponse): Call["outcome"] {
  if (status === 200) return text.trim() === "false" ? "false" : "ok";
  if (status === 404) return method === "GET" ? "ok" : "false";
  if (status === 403 || text.includes("Permission denied")) return "denied";
  // The API has no codes for these errors, and a full disk has the same status as a full quota.
  if (text.includes("Store quota exceeded")) return "quota";
  if (/Missing (check|node)/.test(text)) return "unregistered";
  if (status === 409 || text.includes("invalid session")) return "false";
  if (status === 400 || status === 413) throw new Error(`A client's request is invalid: ${text}`);
  return "unknown";
}

function shorten(text = ""): string {
  return text.slice(0, MAX_TRACED_CHARS).replaceAll("\n", " ");
}
