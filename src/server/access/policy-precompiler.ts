import type { Clock } from "../../lib/platform/index.ts";
import { markActivity } from "../../lib/util/activity.ts";
import type { AclPolicyRow } from "../../model/index.ts";
import { type StateStore, WatchSet } from "../state/index.ts";
import type { TokenResolver } from "./tokens.ts";

/** Shorter policies compile quickly enough on first use. */
const MIN_POLICY_CHARS = 2048;
/** Half of the cache of compiled policies, so that unused policies cannot fill it. */
const MAX_TOTAL_CHARS = 8 * 1024 * 1024;

/**
 * Compiles large policies in the background, one per event-loop tick, so that a token's first
 * request rarely waits for them.
 */
export function startPolicyPrecompiler(
  state: Pick<StateStore, "acl">,
  tokens: TokenResolver,
  clock: Clock,
): Disposable {
  const compiled = new WeakSet<AclPolicyRow>();
  let pending: Disposable | undefined;

  function scanPolicies(): void {
    const watch = new WatchSet();
    const queue: AclPolicyRow[] = [];
    let totalChars = 0;
    for (const policy of state.acl.list("aclPolicies", watch).value) {
      if (policy.rules.length < MIN_POLICY_CHARS) continue;
      totalChars += policy.rules.length;
      if (totalChars > MAX_TOTAL_CHARS) break;
      if (!compiled.has(policy)) queue.push(policy);
    }
    pending =
      queue.length === 0 ? watch.wait(scanPolicies) : clock.after(0, () => compileNext(queue));
  }

  function compileNext(queue: AclPolicyRow[]): void {
    const policy = queue.pop();
    if (policy === undefined) {
      scanPolicies();
      return;
    }
    markActivity("job", "compile ACL policy");
    const startedAt = clock.now();
    Array.from(tokens.precompile([policy.rules]));
    compiled.add(policy);
    // Leave at least half of the time to Raft and requests.
    pending = clock.after(clock.now() - startedAt, () => compileNext(queue));
  }

  scanPolicies();
  return { [Symbol.dispose]: () => pending?.[Symbol.dispose]() };
}
