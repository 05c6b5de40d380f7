import { readMasterKeys } from "../../cluster/storage/index.ts";
import {
  formatFindings,
  formatTime,
  type SalvageReport,
  salvage,
  saveStateFile,
} from "../../daemon/recovery/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import type { Command } from "../command.ts";
import { escapeControlCharacters } from "../escape.ts";
import { runOffline } from "./offline.ts";
import { chooseFileKey, PLAIN_FLAG } from "./snapshot-file.ts";

export const raftSalvageCommand: Command = {
  usage: "operator raft salvage -out=FILE [options] DATA_DIR...",
  writes: true,
  help: "Combines what is intact in the data directories of stopped servers into a snapshot, and changes none of them.\nThe snapshot is encrypted with the first key of -data-key-file, if there is one.\nExits with 0 if it has every acknowledged write, and with 2 if something is missing or uncertain.",
  flags: [
    {
      name: "data-key-file",
      kind: "string",
      help: "File with the directories' encryption keys or the swarm's unlock key, one on each line.",
    },
    { name: "out", kind: "string", help: "The snapshot file to create." },
    PLAIN_FLAG,
    {
      name: "skip-gaps",
      kind: "bool",
      help: "Also applies the log entries that follow a missing one.",
    },
  ],
  run: runOffline("Error salvaging", async (platform, flags, terminal) => {
    const path = flags.string("out");
    if (path === "")
      throw new BadRequestError("specify -out=FILE, followed by at least one data directory");
    const keyFile = flags.string("data-key-file");
    const report = await salvage({
      platform,
      directories: flags.rest,
      keyFile,
      skipsGaps: flags.bool("skip-gaps"),
    });
    const masters = keyFile === "" ? [] : await readMasterKeys(platform.files, keyFile);
    await saveStateFile(platform, path, report, chooseFileKey(flags, masters, terminal));
    for (const line of formatReport(report, path)) terminal.print(escapeControlCharacters(line));
    return isComplete(report) ? 0 : 2;
  }),
};

function isComplete({ missing, uncertain }: SalvageReport): boolean {
  return missing.length + uncertain.length === 0;
}

function formatReport(report: SalvageReport, path: string): string[] {
  const { state, timeMs } = report;
  return [
    ...formatFindings(report),
    `The last write is from ${formatTime(timeMs)}`,
    `Saved ${state.tables.kv.rows.size} keys at index ${state.lastIndex} to ${path}`,
    isComplete(report)
      ? "No acknowledged write is missing."
      : "A backup may be more complete. `kvorum recover` also examines that.",
    "To continue from it, pass it to `kvorum operator raft recover -snapshot` on one server.",
  ];
}
