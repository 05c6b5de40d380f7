// Shows a plan and carries it out, for `kv apply` and `kv restore`.
import type { HistoryClient, RestoreChange, RestorePlan } from "../../api/client/index.ts";
import type { Terminal } from "../command.ts";
import { reportCommandError } from "../command-helpers.ts";
import { confirm } from "../confirm.ts";
import { escapeToSingleLine } from "../escape.ts";
import { formatKeyCount, previewValue } from "../history/common.ts";

/** The exit code if keys still differ from their source. */
export const EXIT_DIFFERENT = 2;
const MAX_SHOWN_CHANGES = 100;
/** Characters of two values that are shown before their first difference. */
const CONTEXT_LENGTH = 20;
const PAST_TENSES = { apply: "Applied", restore: "Restored" } as const;

/** Applies a plan, reports the result, and returns the exit code. */
export async function runPlan(
  history: HistoryClient,
  plan: RestorePlan,
  command: keyof typeof PAST_TENSES,
  terminal: Terminal,
): Promise<number> {
  try {
    const { restored, conflicts } = await history.restore(plan);
    for (const key of conflicts) reportSkippedKey(key, terminal);
    const summary = `${PAST_TENSES[command]} ${formatKeyCount(restored)} under: ${plan.prefix || "/"}`;
    const isComplete = conflicts.length === 0 && plan.purged.length === 0;
    terminal.print(isComplete ? `Success! ${summary}` : summary);
    return isComplete ? 0 : EXIT_DIFFERENT;
  } catch (error) {
    const exitCode = reportCommandError(error, `Error! The ${command} is incomplete`, terminal);
    // If a restore's plan could not be saved, it may by now be the only copy of the keys.
    const triesAgain =
      command === "restore" && process.stdin.isTTY && (await confirm("Try again?"));
    return triesAgain ? runPlan(history, plan, command, terminal) : exitCode;
  }
}

export function reportSkippedKey(key: string, terminal: Terminal): void {
  terminal.error(`Skipped, because it is locked or has changed: ${escapeToSingleLine(key)}`);
}

export function printDifference(
  { changes }: RestorePlan,
  showsAll: boolean,
  terminal: Terminal,
): void {
  const shown = showsAll ? changes : changes.slice(0, MAX_SHOWN_CHANGES);
  for (const change of shown) {
    const reason = change.current === undefined ? "belonged to a session" : "locked";
    terminal.print(formatChange(change) + (change.isLocked ? ` (${reason}, will be skipped)` : ""));
  }
  if (shown.length < changes.length)
    terminal.print(`... and ${changes.length - shown.length} more, which -dry-run lists`);
  const totals = ["create", "update", "delete"].map(
    (name) => `${changes.filter(({ action }) => action === name).length} to ${name}`,
  );
  terminal.print(totals.join(", "));
}

function formatChange({ action, key, entry, current }: RestoreChange): string {
  const name = escapeToSingleLine(key);
  if (current === undefined) return `+ ${name} ${previewValue(entry.value)}`;
  if (action === "delete") return `- ${name} ${previewValue(current.value)}`;
  if (current.value.equals(entry.value)) return `~ ${name} (flags or lifetime)`;
  const [from, to] = [current.value.toString(), entry.value.toString()];
  let common = 0;
  while (common < from.length && from[common] === to[common]) common++;
  const start = Math.max(0, common - CONTEXT_LENGTH);
  return `~ ${name} ${previewValue(current.value, start)} -> ${previewValue(entry.value, start)}`;
}
