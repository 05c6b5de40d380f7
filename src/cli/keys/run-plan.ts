// Shows a plan, asks, commits it and reports the result, for all commands that write keys in bulk.

import {
  blocksUndo,
  type HistoryClient,
  isAtomicByDefault,
  isAtomicPlan,
  isSkipped,
  type RestorePlan,
  type RestoreResult,
  validateAtomicPlan,
} from "../../api/client/index.ts";
import { quoteShellWord } from "../../lib/util/shell.ts";
import { getMessageOptions } from "../api-flags.ts";
import type { Command, Terminal } from "../command.ts";
import { type CommandContext, reportCommandError } from "../command-helpers.ts";
import { confirm } from "../confirm.ts";
import { escapeToSingleLine } from "../escape.ts";
import type { FlagSet } from "../flags.ts";
import { findLatestIndex, formatKeyCount } from "../history/common.ts";
import type { SavedPlan } from "../history/saved-plan.ts";
import { confirmPlan, EXIT_DIFFERENT, isReadOnlyRun } from "../plan.ts";
import { printDifference } from "./difference.ts";

const WORDING = {
  apply: { question: "Apply these changes?", done: "Applied" },
  import: { question: undefined, done: "Imported" },
  restore: { question: "Restore these keys?", done: "Restored" },
  undo: { question: "Undo this change?", done: "Reverted" },
} as const;

export const PLAN_FLAGS: NonNullable<Command["flags"]> = [
  { name: "atomic", kind: "bool", help: "Writes all changes in one transaction, or none of them." },
  { name: "dry-run", kind: "bool", help: "Prints the whole difference and changes nothing." },
  {
    name: "hide-values",
    kind: "bool",
    help: "Shows only the names of the keys that differ. This is the default unless the output is a terminal. Use -hide-values=false to show values anyway.",
  },
  { name: "oneline", kind: "bool", help: "Shows one line for each key, instead of a line diff." },
];

interface PlanContext extends CommandContext {
  readonly command: keyof typeof WORDING;
  readonly history: HistoryClient;
  /** Saves the plan to disk, because its writes may evict the history that it was made from. */
  readonly saved?: SavedPlan | undefined;
}

/** Reports whether to hide values. Output that is not a terminal often ends up in a log. */
export function shouldHideValues(flags: FlagSet, { isOutputTty }: Terminal): boolean {
  // The purpose of -print is to write the values to a pipe.
  const showsByDefault = flags.bool("print") || (isOutputTty === true && !flags.bool("check"));
  return flags.bool("hide-values", !showsByDefault);
}

/** Reports whether a plan is atomic by default, and already has a conflict. */
function isBlocked(plan: RestorePlan, flags: FlagSet): boolean {
  const blocks = plan.isApply ? isSkipped : blocksUndo;
  return !flags.has("atomic") && isAtomicByDefault(plan) && plan.changes.some(blocks);
}

function formatPartialHint(command: PlanContext["command"]): string {
  const verb = command === "undo" ? "revert" : "write";
  return `To ${verb} only the keys without a conflict, add -atomic=false`;
}

/** Shows a plan, commits it if the flags or the user say so, and returns the exit code. */
export async function runPlan(plan: RestorePlan, context: PlanContext): Promise<number> {
  const { flags, terminal, command, history, saved } = context;
  const { question, done } = WORDING[command];
  showPlan(plan, context);
  if (isReadOnlyRun(flags) || plan.changes.length === 0) {
    if (!isReadOnlyRun(flags)) await saved?.remove();
    const hasDrift = flags.bool("check") && plan.changes.length > 0;
    return hasDrift || plan.purged.length > 0 ? EXIT_DIFFERENT : 0;
  }
  const asks = question !== undefined && !isBlocked(plan, flags);
  if (asks && !(await confirmPlan({ command, question, done }, context))) return 1;
  const startIndex = await findLatestIndex(history, plan.prefix);
  if (!isAtomicPlan(plan)) await saved?.save(plan, startIndex);
  const result = await commitPlan(plan, context);
  if (result === undefined) return 1;
  await saved?.remove();
  const summary = `${done} ${formatKeyCount(result.restored)} under: ${plan.prefix || "/"}`;
  const exitCode =
    reportConflicts(result, terminal) || (plan.purged.length > 0 ? EXIT_DIFFERENT : 0);
  terminal.print(exitCode === 0 ? `Success! ${summary}` : summary);
  if (result.restored === 0 && flags.bool("atomic", isAtomicByDefault(plan))) {
    const reason = flags.has("atomic")
      ? "of -atomic"
      : `an ${command} is atomic. ${formatPartialHint(command)}`;
    terminal.error(`Nothing was written, because ${reason}`);
  }
  if (command === "apply" && result.restored > 0) printUndoCommand(plan, context);
  return exitCode;
}

/** Prints the command that reverts an apply. */
function printUndoCommand(
  { prefix, changeId }: RestorePlan,
  { flags, terminal }: PlanContext,
): void {
  const choice = flags.bool("hide-values") ? " -hide-values" : " -hide-values=false";
  const options = flags.has("hide-values") ? choice : "";
  terminal.error(`To undo: kvorum kv undo -change=${changeId}${options} ${quotePrefix(prefix)}`);
}

/** Prints the difference, and warns if the plan omits purged keys or needs several transactions. */
function showPlan(plan: RestorePlan, { flags, terminal, command }: PlanContext): void {
  // A reverted value may not be a document. Its member names then count as content.
  const isReversal = command === "undo" || command === "restore";
  const hidesValues = shouldHideValues(flags, terminal);
  const options = {
    showsAll: isReadOnlyRun(flags),
    hidesValues,
    showsPaths: flags.bool("document") || (isReversal && !hidesValues),
    isOneLine: flags.bool("oneline"),
    conflictReason: flags.bool("add-only") ? "already exists" : "written again since",
  };
  printDifference(plan.changes, options, terminal);
  for (const { keyBytes, recurse } of plan.purged) {
    const name = escapeToSingleLine(`${recurse ? "keys under " : ""}${keyBytes}`);
    terminal.error(`Skipped, because the history was purged: ${name}`);
  }
  if (isReadOnlyRun(flags) && isBlocked(plan, flags))
    terminal.error(`This ${command} would write nothing. ${formatPartialHint(command)}`);
  if (flags.bool("atomic")) validateAtomicPlan(plan);
  if (!isAtomicPlan(plan))
    terminal.error("This change needs several transactions, so readers will see it in parts");
}

/** Commits a plan. After a failure, reports it and returns `undefined`. */
async function commitPlan(
  plan: RestorePlan,
  context: PlanContext,
): Promise<RestoreResult | undefined> {
  const { flags, terminal, command, history, saved } = context;
  const atomic = flags.has("atomic") ? flags.bool("atomic") : undefined;
  try {
    return await history.restore(plan, { atomic, ...getMessageOptions(flags) });
  } catch (error) {
    reportCommandError(
      error,
      `Error! The ${command} ${(atomic ?? isAtomicByDefault(plan)) ? "failed" : "is incomplete"}`,
      terminal,
    );
    // If the plan could not be saved to disk, this process may hold the only copy of the old
    // values, so it offers a retry before it exits.
    const triesAgain = saved !== undefined && process.stdin.isTTY && (await confirm("Try again?"));
    return triesAgain ? commitPlan(plan, context) : undefined;
  }
}

/** Names the skipped keys, and returns the exit code. */
export function reportConflicts(
  { conflicts }: Pick<RestoreResult, "conflicts">,
  terminal: Terminal,
): number {
  for (const key of conflicts)
    terminal.error(`Skipped, because it is locked or has changed: ${escapeToSingleLine(key)}`);
  return conflicts.length === 0 ? 0 : EXIT_DIFFERENT;
}

/** Formats a prefix for a shell. A leading slash keeps it from being empty or an option. */
function quotePrefix(prefix: string): string {
  return quoteShellWord(prefix.replace(/^(?=-|$)/, "/"));
}
