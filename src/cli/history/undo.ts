import {
  type Client,
  type HistoryClient,
  KvClient,
  type RestorePlan,
  StatusError,
  type UndoPlan,
} from "../../api/client/index.ts";
import { ignoreOperationalError } from "../../lib/util/errors.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command, Terminal } from "../command.ts";
import { type CommandContext, failCommand } from "../command-helpers.ts";
import { escapeToSingleLine } from "../escape.ts";
import { PLAN_FLAGS, runPlan } from "../keys/run-plan.ts";
import { toFolderPrefix } from "../keys/tree.ts";
import { formatChangeList } from "./change-list.ts";
import { withHistory } from "./common.ts";
import { SavedPlan } from "./saved-plan.ts";

interface UndoTarget {
  /** A folder with its final slash, or one key. */
  readonly name: string;
  readonly recurse: boolean;
  /** For one key, the ID of its latest change. */
  readonly latestChange?: string;
}

export const kvUndoCommand: Command = {
  usage: "kv undo [options] KEY_OR_PREFIX",
  help: "Reverts one change of a folder or a key. Shows the difference and asks first. Without -change, reverts the latest change. If the latest change of a folder is a put or a transaction, lists the recent changes instead, and exits with 1. If a key is locked or has another value by now, writes nothing, and exits with 2. With -atomic=false, or if the undo needs several transactions, reverts the other keys. If it is interrupted, run it again. A finished undo is a change too, so a second undo reverts the first:\n\n    $ kvorum kv undo config/\n    $ kvorum kv undo -list config/\n    $ kvorum kv undo -change=14 config/",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    ...PLAN_FLAGS,
    {
      name: "change",
      kind: "string",
      help: "The change to revert: an ID that -list or kv apply printed, or an index from kv history.",
    },
    { name: "list", kind: "bool", help: "Lists the recent changes, and reverts nothing." },
    { name: "yes", kind: "bool", help: "Reverts without asking." },
  ],
  run: (flags, terminal) =>
    withHistory(flags, terminal, async (history, name, client) => {
      const context = { flags, terminal };
      const target = await resolveTarget(client, history, name);
      const listChanges = () => history.listChanges(target.name, { recurse: target.recurse });
      if (flags.bool("list")) {
        terminal.print(formatChangeList(await listChanges()));
        return 0;
      }
      const saved = new SavedPlan("undo", client, context);
      try {
        const plan = (await saved.load()) ?? (await planUndo(history, target, context));
        return await runPlan(plan, { ...context, command: "undo", history, saved });
      } catch (error) {
        if (!(error instanceof StatusError && error.status === 409)) throw error;
        const changes = await listChanges().catch(ignoreOperationalError);
        if (changes?.length) terminal.error(formatChangeList(changes));
        return failCommand(terminal, `Error: ${error.body}`);
      }
    }),
};

/** Takes a name for a folder, unless only a key of that name is known. */
async function resolveTarget(
  client: Client,
  history: HistoryClient,
  name: string,
): Promise<UndoTarget> {
  const folder = { name: toFolderPrefix(name), recurse: true };
  if (folder.name === name) return folder;
  // A token for the folder may not cover the key, and an older agent cannot list changes.
  const query = { recurse: false, limit: 1 };
  const [latest] = (await history.listChanges(name, query).catch(ignoreOperationalError)) ?? [];
  if (latest === undefined) return folder;
  const changes = await history.listChanges(folder.name, { limit: 1 });
  const { value: keys } = await new KvClient(client).keys(folder.name, "/");
  const isFolder = changes.length > 0 || keys.length > 0;
  return isFolder ? folder : { name, recurse: false, latestChange: latest.id };
}

/** Plans an undo, and prints which change it reverts. */
async function planUndo(
  history: HistoryClient,
  { name: prefix, recurse, latestChange }: UndoTarget,
  { flags, terminal }: CommandContext,
): Promise<RestorePlan> {
  const change = flags.has("change") ? flags.string("change") : latestChange;
  const plan = await history.planUndo(prefix, { change });
  const { index, time, writer } = plan.reverts;
  const details = [`index ${index}`, time, writer && `token ${writer}`].filter(Boolean);
  terminal.print(`Change to undo: ${details.join(", ")}`);
  if (!recurse) {
    const changes = plan.changes.filter(({ key }) => key === prefix);
    const purged = plan.purged.filter(({ keyBytes }) => keyBytes.toString() === prefix);
    return { ...plan, changes, purged };
  }
  // Only a change that is not a bulk write can be a recursive delete. Its ID is its index.
  const isBulkWrite = plan.reverts.id !== String(index);
  if (isBulkWrite) await warnOfUnfinishedChange(history, plan, terminal);
  const versions = isBulkWrite ? [] : await history.versions(prefix, { recurse: true });
  const deletion = versions.find((row) => row.index === index && row.action === "delete-tree");
  if (deletion !== undefined && !deletion.key.startsWith(prefix)) {
    const parent = deletion.key.replace(/[^/]*$/, "") || "/";
    terminal.error(
      escapeToSingleLine(
        `Warning: the change deleted all keys that begin with "${deletion.key}". To also restore any outside ${prefix}, undo -change=${index} in the folder ${parent}`,
      ),
    );
  }
  return plan;
}

/** Warns if an undo returns to the state that an interrupted bulk write left. */
async function warnOfUnfinishedChange(
  history: HistoryClient,
  { prefix, reverts }: UndoPlan,
  terminal: Terminal,
): Promise<void> {
  const changes = await history.listChanges(prefix).catch(ignoreOperationalError);
  const previous = changes?.find(({ kind, index }) => kind === "bulk" && index < reverts.index);
  if (previous?.isUnfinished)
    terminal.error(
      `Warning: the previous bulk write is unfinished. To revert it too, undo -change=${previous.id} next`,
    );
}
