import type { HistoryClient, RestoreEntry, RestorePlan } from "../../api/client/index.ts";
import { ignoreOperationalError } from "../../lib/util/errors.ts";
import { CLIENT_FLAGS, MESSAGE_FLAG, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { type CommandContext, failCommand } from "../command-helpers.ts";
import { KEY_FILE_FLAG, withSnapshotFile } from "../consul/snapshot-file.ts";
import { readSnapshotEntries } from "../consul/snapshot-records.ts";
import { escapeToSingleLine } from "../escape.ts";
import { PLAN_FLAGS, runPlan } from "../keys/run-plan.ts";
import { ALL_KEYS_FLAG } from "../keys/whole-store.ts";
import { formatKeyCount, isPrefix, withHistory } from "./common.ts";
import { SavedPlan } from "./saved-plan.ts";

export const kvRestoreCommand: Command = {
  usage: "kv restore [options] KEY_OR_PREFIX",
  writes: true,
  help: "Returns a key, or a prefix that ends in /, to an earlier state. Shows the difference and asks first. If it is interrupted, run it again. Keys that belong to sessions or semaphores, whose history was purged, or that change after the difference was shown, stay as they are, and the exit code is then 2:\n\n    $ kvorum kv restore -at=10m config/\n    $ kvorum kv restore -snapshot=backup.snap config/",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    {
      name: "add-only",
      kind: "bool",
      help: "Only creates missing keys. Lists the existing keys that differ, and then exits with 2.",
    },
    { name: "at", kind: "string", help: "An index, an RFC 3339 time, or an age such as 10m." },
    ...PLAN_FLAGS,
    MESSAGE_FLAG,
    ALL_KEYS_FLAG,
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
      const saved = flags.has("at") ? new SavedPlan("restore", client, context) : undefined;
      const interrupted = await saved?.load();
      const plan = interrupted ?? (await planRestore(history, prefix, target, context));
      const selected = flags.bool("add-only") ? keepExistingKeys(plan) : plan;
      return runPlan(selected, { ...context, command: "restore", history, saved });
    }),
};

/** Drops the deletions of a plan, and turns its updates into conflicts. */
function keepExistingKeys(plan: RestorePlan): RestorePlan {
  const changes = plan.changes
    .filter(({ action }) => action !== "delete")
    .map((change) => (change.action === "update" ? { ...change, isSuperseded: true } : change));
  return { ...plan, changes };
}

/** Plans for a key or a prefix. A name that is no key, either now or in the target, is a folder. */
async function planRestore(
  history: HistoryClient,
  name: string,
  target: string | readonly RestoreEntry[],
  { flags, terminal }: CommandContext,
): Promise<RestorePlan> {
  const recurse = isPrefix(name, flags);
  const plan = await history.planRestore(name || "/", target, { recurse });
  if (recurse || flags.has("recurse")) return plan;
  const folder = `${name}/`;
  const folderTarget =
    typeof target === "string" ? target : target.filter(({ key }) => key.startsWith(folder));
  const shownName = escapeToSingleLine(name);
  if (plan.changes.length === 0 && !(await isKnownKey(history, name))) {
    terminal.error(`No key is named ${shownName}, so it is taken as the folder ${shownName}/`);
    return history.planRestore(folder, folderTarget);
  }
  const others = await history.planRestore(folder, folderTarget).catch(ignoreOperationalError);
  if (others?.changes.length)
    terminal.error(
      `Warning: this restores only the key ${shownName}. To restore ${formatKeyCount(others.changes.length)} in its folder, name ${shownName}/`,
    );
  return plan;
}

/** Reports whether a key exists now or appears in the retained history. */
async function isKnownKey(history: HistoryClient, key: string): Promise<boolean> {
  if ((await history.get(key, "now")) !== undefined) return true;
  const [latest] = await history.versions(key, { limit: 1 });
  return latest?.action !== "start" && latest?.action !== "purge-tree";
}
