import type { Clock } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { runInBackground } from "../../../lib/util/async/background.ts";
import { asPromise } from "../../../lib/util/async/maybe-async.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { type Answers, DEFAULT_READ_OPTIONS, type RpcBackend } from "../../../model/index.ts";
import type { AgentTokenStore } from "./tokens.ts";

/** The pause until the first permissions of a token are known, and the shortest one after that. */
const MIN_PAUSE_MS = 2_000;

interface DnsPermissionsOptions {
  readonly backend: Pick<RpcBackend, "call">;
  readonly answers: Pick<Answers, "discardUntracked">;
  readonly tokens: Pick<AgentTokenStore, "forDns" | "onChange">;
  readonly clock: Clock;
  readonly datacenter: string;
  readonly intervalMs: number;
}

/**
 * Discards the last answers of DNS when the permissions of its token change. No server reports that
 * for an answer that it does not track, and an outage could otherwise bring a forbidden one back.
 */
export function watchDnsPermissions(options: DnsPermissionsOptions): Disposable {
  const { answers, tokens, clock, intervalMs } = options;
  let known: { readonly token: string; readonly permissions: unknown } | undefined;
  let isStopped = false;
  let timer = clock.after(0, startCheck);

  function schedule(ms: number): void {
    timer[Symbol.dispose]();
    if (!isStopped) timer = clock.after(ms, startCheck);
  }

  function startCheck(): void {
    runInBackground(check(), crashOnBug);
  }

  async function check(): Promise<void> {
    const token = tokens.forDns;
    const permissions = await readPermissions(token, options);
    if (permissions !== undefined) {
      if (known?.token === token && !deepEqual(known.permissions, permissions))
        answers.discardUntracked(token);
      known = { token, permissions };
    }
    schedule(Math.max(MIN_PAUSE_MS, known?.token === tokens.forDns ? intervalMs : 0));
  }

  const subscription = tokens.onChange(() => schedule(0));
  return {
    [Symbol.dispose]() {
      isStopped = true;
      timer[Symbol.dispose]();
      subscription[Symbol.dispose]();
    },
  };
}

/** Returns `undefined` if no server can tell. */
function readPermissions(
  token: string,
  { backend, datacenter }: DnsPermissionsOptions,
): Promise<unknown> {
  const options = { ...DEFAULT_READ_OPTIONS, token, consistency: "stale" } as const;
  return asPromise(() => backend.call("Acl.Resolve", { datacenter, options })).then(
    ({ value: { isManagement, rules, services, nodes } }) => [isManagement, rules, services, nodes],
    (error: unknown) => {
      crashOnBug(error);
      const isDenied = error instanceof KvorumError && error.code === "permission-denied";
      return isDenied ? "denied" : undefined;
    },
  );
}
