import { describeCall, type Evidence, type Findings, isOk } from "./rule.ts";

/** Checks that no agent denies a created token. Only uses on other agents count. */
export function* checkNewTokensWork(evidence: Evidence): Findings {
  for (const call of evidence.history.calls) {
    const creation = call.tokenCreation;
    if (creation === undefined || evidence.mayHaveRestored(creation.fromMs, call.toMs)) continue;
    if (call.outcome === "denied")
      yield `a token was created (${describeCall(creation)}) and then denied (${describeCall(call)})`;
    else if (isOk(call) && call.agent !== creation.agent) yield undefined;
  }
}

/** Checks that a calm cluster knows the node of an agent that has joined. */
export function* checkFirstSessions(evidence: Evidence): Findings {
  for (const call of evidence.history.firstSessions) {
    if (isOk(call)) yield undefined;
    else if (call.outcome === "unregistered" && evidence.isCalm(call.fromMs, call.toMs))
      yield `an agent that had joined could not create a session (${describeCall(call)})`;
  }
}

/** Checks the results of requests that do not grow the store. Only those at a full quota count. */
export function* checkNonGrowingCalls(evidence: Evidence): Findings {
  for (const call of evidence.history.nonGrowingCalls) {
    const { outcome, expected, description } = call;
    if (outcome === "unknown" || outcome === "unsent") continue;
    if (evidence.mayHaveRestored(call.sinceMs, call.toMs)) continue;
    if (outcome !== expected)
      yield `${description} had the outcome "${outcome}" instead of "${expected}" (${describeCall(call)})`;
    else if (call.wasFull) yield undefined;
  }
}
