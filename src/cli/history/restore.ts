import type { HistoryClient, RestoreChange, RestorePlan } from "../../api/client/index.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command, Terminal } from "../command.ts";
import { failCommand, reportCommandError } from "../command-helpers.ts";
import { confirm } from "../confirm.ts";
import { KEY_FILE_FLAG, withSnapshotFile } from "../consul/snapshot-file.ts";
import { readSnapshotEntries } from "../consul/snapshot-records.ts";
import { escapeToSingleLine } from "../escape.ts";
import type { FlagSet } from "../flags.ts";
import { formatKeyCount, previewValue, withHistory } from "./common.ts";

const MAX_SHOWN_CHANGES = 100;
/** Characters of two values that are shown before their first difference. */
const CONTEXT_LENGTH = 20;

export const kvRestoreCommand: Command = {
  usage: "kv restore [options] PREFIX",
  help: "Returns the keys with the prefix to an earlier state. Shows the difference and asks first. Locks are not restored. Keys that are locked now, whose history was purged, or that change after the difference was shown, stay as they are, and the exit code is then 2:\n\n    $ kvorum kv restore -at=10m config/\n    $ kvorum kv restore -snapshot=backup.snap config/",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    { name: "at", kind: "string", help: "An index, an RFC 3339 time, or an age such as 10m." },
    { name: "dry-run", kind: "bool", help: "Prints the whole difference and changes nothing." },
    KEY_FILE_FLAG,
    { name: "snapshot", kind: "string", help: "A snapshot file of Kvorum or Consul." },
    { name: "yes", kind: "bool", help: "Restores without asking." },
  ],
  run: (flags, terminal) =>
    withHistory(flags, terminal, async (history, prefix) => {
      if (flags.has("at") === flags.has("snapshot"))
        return failCommand(terminal, "Error! Specify either -at or -snapshot");
      let target: Parameters<HistoryClient["planRestore"]>[1] = flags.string("at");
      if (flags.has("snapshot")) {
        const read = async (openArchive: () => AsyncIterable<Uint8Array>): Promise<number> => {
          target = await readSnapshotEntries(openArchive(), prefix);
          return 0;
        };
        if ((await withSnapshotFile(flags, terminal, read, flags.string("snapshot"))) !== 0)
          return 1;
      }
      const plan = await history.planRestore(prefix, target);
      printDifference(plan, flags, terminal);
      for (const { keyBytes, recurse } of plan.purged) {
        const name = escapeToSingleLine(`${recurse ? "keys under " : ""}${keyBytes}`);
        terminal.error(`Skipped, because the history was purged: ${name}`);
      }
      if (flags.bool("dry-run") || plan.changes.length === 0)
        return plan.purged.length === 0 ? 0 : 2;
      if (!flags.bool("yes") && !(await confirm("Restore these keys?")))
        return failCommand(terminal, "Nothing was restored. To restore without asking, add -yes");
      return applyPlan(history, plan, terminal);
    }),
};

async function applyPlan(
  history: HistoryClient,
  plan: RestorePlan,
  terminal: Terminal,
): Promise<number> {
  try {
    const { restored, conflicts } = await history.restore(plan);
    for (const key of conflicts)
      terminal.error(`Skipped, because it is locked or has changed: ${escapeToSingleLine(key)}`);
    const summary = `Restored ${formatKeyCount(restored)} under: ${plan.prefix || "/"}`;
    const isComplete = conflicts.length === 0 && plan.purged.length === 0;
    terminal.print(isComplete ? `Success! ${summary}` : summary);
    return isComplete ? 0 : 2;
  } catch (error) {
    const exitCode = reportCommandError(error, "Error! The restore is incomplete", terminal);
    // The plan may by now be the only copy of the remaining keys.
    const triesAgain = process.stdin.isTTY && (await confirm("Try again?"));
    return triesAgain ? applyPlan(history, plan, terminal) : exitCode;
  }
}

function printDifference({ changes }: RestorePlan, flags: FlagSet, terminal: Terminal): void {
  const shown = flags.bool("dry-run") ? changes : changes.slice(0, MAX_SHOWN_CHANGES);
  for (const change of shown)
    terminal.print(formatChange(change) + (change.isLocked ? " (locked, will be skipped)" : ""));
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
