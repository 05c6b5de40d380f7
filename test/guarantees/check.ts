import type { Conditions, History } from "./history.ts";
import { checkFirstSessions, checkNewTokensWork, checkNonGrowingCalls } from "./rules/admission.ts";
import { checkKeyedWritesApplyOnce } from "./rules/keyed-writes.ts";
import { checkKeysAreLinearizable } from "./rules/linearizability.ts";
import {
  checkCommandsAreExclusive,
  checkHandovers,
  checkLocksAreKept,
  checkLocksAreLinearizable,
  checkSessionLifetimes,
} from "./rules/locks.ts";
import {
  checkAgentIndexes,
  checkAgentsMoveForward,
  checkIndexesCoverEntries,
  checkLeaderIndexes,
  checkListsAreSnapshots,
  checkValuesWereWritten,
} from "./rules/reads.ts";
import { Evidence, type Rule } from "./rules/rule.ts";
import { checkWatchersEndCurrent, checkWatchersSleep, checkWatchersWake } from "./rules/watches.ts";

/** The rules, each named after its section of docs/reference/guarantees.md. */
const RULES = {
  "writes/values": checkValuesWereWritten,
  "writes/linearizable": checkKeysAreLinearizable,
  "writes/atomic": checkListsAreSnapshots,
  "writes/once": checkKeyedWritesApplyOnce,
  "watches/entry-indexes": checkIndexesCoverEntries,
  "watches/indexes": checkLeaderIndexes,
  "watches/wake": checkWatchersWake,
  "watches/sleep": checkWatchersSleep,
  "watches/end": checkWatchersEndCurrent,
  "monotonic/http": (evidence) => checkAgentsMoveForward(evidence, false),
  "monotonic/dns": (evidence) => checkAgentsMoveForward(evidence, true),
  "monotonic/indexes": checkAgentIndexes,
  "locks/commands": checkCommandsAreExclusive,
  "locks/kept": checkLocksAreKept,
  "locks/linearizable": checkLocksAreLinearizable,
  "locks/handover": checkHandovers,
  "locks/sessions": checkSessionLifetimes,
  "new/tokens": checkNewTokensWork,
  "new/agents": checkFirstSessions,
  "quota/non-growing": checkNonGrowingCalls,
} satisfies Record<string, Rule>;

export type RuleName = keyof typeof RULES;

export const RULE_NAMES = Object.keys(RULES) as readonly RuleName[];

export interface RuleResult {
  readonly rule: string;
  /** How many cases the rule examined. With 0, the history says nothing about it. */
  readonly cases: number;
  readonly violations: readonly string[];
}

/** Checks a history against all guarantees, and returns one result for each rule. */
export function checkGuarantees(history: History, conditions: Conditions): readonly RuleResult[] {
  const evidence = new Evidence(history, conditions);
  return Object.entries(RULES).map(([rule, check]) => {
    const findings = [...check(evidence)];
    const violations = findings.filter((finding) => finding !== undefined);
    return { rule, cases: findings.length, violations };
  });
}

/** Formats the number of cases of each rule on one line. */
export function formatCaseCounts(results: readonly RuleResult[]): string {
  return results.map(({ rule, cases }) => `${rule} ${cases}`).join(", ");
}
