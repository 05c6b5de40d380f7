import { type Clock, getSharedBudget } from "../../lib/platform/index.ts";
import { markActivity } from "../../lib/util/activity.ts";
import type { AclPolicyRow } from "../../model/index.ts";
import { type StateStore, WatchSet } from "../state/index.ts";
import type { TokenResolver } from "./tokens.ts";

/** Shorter policies compile quickly enough on first use. */
const MIN_POLICY_CHARS = 2048;
/** Half of the cache of compiled policies, so that unused policies cannot fill it. */
const MAX_TOTAL_CHARS = 8 * 1024 * 1024;

/**
 * Compiles large policies in the background, in time slices, so that a token's first
 * request rarely waits for them. Also frees the compiled form of deleted and edited policies.
 */
export function startPolicyPrecompiler(
  state: Pick<StateStore, "acl">,
  tokens: TokenResolver,
  clock: Clock,
): Disposable {
  const compiled = new WeakSet<AclPolicyRow>();
  let knownRules: ReadonlySet<string> = new Set();
  let pending: Disposable | undefined;

  function scanPolicies(): void {
    const watch = new WatchSet();
    const queue: AclPolicyRow[] = [];
    let totalChars = 0;
    const policies = state.acl.list("aclPolicies", watch).value;
    const currentRules = new Set(policies.map(({ rules }) => rules));
    for (const rules of knownRules) if (!currentRules.has(rules)) tokens.forget(rules);
    knownRules = currentRules;
    for (const policy of policies) {
      if (policy.rules.length < MIN_POLICY_CHARS) continue;
      totalChars += policy.rules.length;
      if (totalChars > MAX_TOTAL_CHARS) break;
      if (!compiled.has(policy)) queue.push(policy);
    }
    pending =
      queue.length === 0
        ? watch.wait(scanPolicies)
        : clock.after(0, () => runSlice(compileAll(queue)));
  }

  function* compileAll(policies: readonly AclPolicyRow[]): Generator<void, void> {
    for (const policy of policies) {
      yield* tokens.precompile([policy.rules]);
      compiled.add(policy);
    }
  }

  function runSlice(steps: Generator<void, void>): void {
    markActivity("job", "compile ACL policy");
    const startedAt = clock.now();
    let isDone = steps.next().done;
    while (!isDone && getSharedBudget(clock).hasTime()) isDone = steps.next().done;
    // Leave at least half of the time to Raft and requests.
    pending = clock.after(clock.now() - startedAt, isDone ? scanPolicies : () => runSlice(steps));
  }

  scanPolicies();
  return { [Symbol.dispose]: () => pending?.[Symbol.dispose]() };
}
