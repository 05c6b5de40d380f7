import {
  type HistoryClient,
  isAtomicPlan,
  type RestoreEntry,
  type RestorePlan,
} from "../../api/client/index.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { type CommandContext, failCommand } from "../command-helpers.ts";
import { confirm } from "../confirm.ts";
import { KEY_FILE_FLAG, withSnapshotFile } from "../consul/snapshot-file.ts";
import { readSnapshotEntries } from "../consul/snapshot-records.ts";
import { escapeToSingleLine } from "../escape.ts";
import { EXIT_DIFFERENT, printDifference, runPlan } from "../keys/run-plan.ts";
import { isPrefix, withHistory } from "./common.ts";
import { SavedPlan } from "./saved-plan.ts";

export const kvRestoreCommand: Command = {
  usage: "kv restore [options] KEY_OR_PREFIX",
  help: "Returns a key, or a prefix that ends in /, to an earlier state. Shows the difference and asks first. If it is interrupted, run it again. Keys that belong to sessions or semaphores, whose history was purged, or that change after the difference was shown, stay as they are, and the exit code is then 2:\n\n    $ kvorum kv restore -at=10m config/\n    $ kvorum kv restore -snapshot=backup.snap config/",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    { name: "at", kind: "string", help: "An index, an RFC 3339 time, or an age such as 10m." },
    { name: "dry-run", kind: "bool", help: "Prints the whole difference and changes nothing." },
    KEY_FILE_FLAG,
    { name: "recurse", kind: "bool", help: "Restores all keys with this prefix." },
    { name: "snapshot", kind: "string", help: "A snapshot file of Kvorum or Consul." },
    { name: "yes", kind: "bool", help: "Restores without asking." },
  ],
  run: (flags, terminal) =>
    withHistory(flags, terminal, async (history, prefix, client) => {
      if (flags.has("at") === flags.has("snapshot"))
        return failCommand(terminal, "Error! Specify either -at or -snapshot");
      let target: string | readonly RestoreEntry[] = flags.string("at");
      if (flags.has("snapshot")) {
        const read = async (openArchive: () => AsyncIterable<Uint8Array>): Promise<number> => {
          target = await readSnapshotEntries(openArchive(), prefix);
          return 0;
        };
        if ((await withSnapshotFile(flags, terminal, read, flags.string("snapshot"))) !== 0)
          return 1;
      }
      const context = { flags, terminal };
      const saved = flags.has("at") ? new SavedPlan(client, context) : undefined;
      const interrupted = await saved?.load();
      const plan = interrupted ?? (await planRestore(history, prefix, target, context));
      printDifference(plan, flags.bool("dry-run"), terminal);
      for (const { keyBytes, recurse } of plan.purged) {
        const name = escapeToSingleLine(`${recurse ? "keys under " : ""}${keyBytes}`);
        terminal.error(`Skipped, because the history was purged: ${name}`);
      }
      if (flags.bool("dry-run") || plan.changes.length === 0)
        return plan.purged.length === 0 ? 0 : EXIT_DIFFERENT;
      if (!flags.bool("yes") && !(await confirm("Restore these keys?")))
        return failCommand(terminal, "Nothing was restored. To restore without asking, add -yes");
      if (interrupted === undefined && !isAtomicPlan(plan)) await saved?.save(plan);
      const exitCode = await runPlan(history, plan, "restore", terminal);
      if (exitCode === 0 || exitCode === EXIT_DIFFERENT) await saved?.remove();
      return exitCode;
    }),
};

/** Plans for a key or a prefix. A name that is no key, either now or in the target, is a prefix. */
async function planRestore(
  history: HistoryClient,
  name: string,
  target: string | readonly RestoreEntry[],
  { flags, terminal }: CommandContext,
): Promise<RestorePlan> {
  const recurse = isPrefix(name, flags);
  const plan = await history.planRestore(name, target, { recurse });
  if (recurse || flags.has("recurse") || plan.changes.length > 0) return plan;
  if ((await history.get(name, "now")) !== undefined) return plan;
  // A key that was created and deleted since the target is a key too.
  const [latest] = await history.versions(name, { limit: 1 });
  if (latest?.action !== "start" && latest?.action !== "purge-tree") return plan;
  terminal.error(`No key is named ${escapeToSingleLine(name)}, so it is taken as a prefix`);
  return history.planRestore(name, target);
}
