import { readMasterKeys } from "../../cluster/storage/index.ts";
import { openDestination } from "../../daemon/backup/index.ts";
import { type BackupPoint, buildFromBackups, saveStateFile } from "../../daemon/recovery/index.ts";
import { formatGoJsonTime, parseRfc3339Time } from "../../lib/platform/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import type { Command } from "../command.ts";
import { escapeControlCharacters } from "../escape.ts";
import { runOffline } from "./offline.ts";
import { chooseFileKey, KEY_FILE_FLAG, PLAIN_FLAG } from "./snapshot-file.ts";

export const snapshotBuildCommand: Command = {
  usage: "snapshot build -out=FILE [options] BACKUP_DIR...",
  writes: true,
  help: "Builds a snapshot from a continuous backup, encrypted with the first key of -key-file if there is one.\nIf each server has its own backup directory, name them all.\nFails if writes before the requested point are missing.",
  flags: [
    {
      name: "at",
      kind: "string",
      help: "The last index or time to include, such as 2026-11-20T10:48:30Z. Defaults to the end.",
    },
    {
      name: "epoch",
      kind: "string",
      help: "The epoch to use. Defaults to the one that has succeeded all others.",
    },
    KEY_FILE_FLAG,
    { name: "out", kind: "string", help: "The snapshot file to create." },
    PLAIN_FLAG,
  ],
  run: runOffline("Error building snapshot", async (platform, flags, terminal) => {
    const { files } = platform;
    const [path, keyFile] = [flags.string("out"), flags.string("key-file")];
    if (path === "")
      throw new BadRequestError("specify -out=FILE, followed by at least one backup directory");
    const masters = keyFile === "" ? [] : await readMasterKeys(files, keyFile);
    const built = await buildFromBackups({
      destinations: await Promise.all(
        flags.rest.map((location) => openDestination(location, { platform, env: terminal.env })),
      ),
      masters,
      epoch: flags.string("epoch").toLowerCase(),
      at: parsePoint(flags.string("at")),
    });
    await saveStateFile(platform, path, built, chooseFileKey(flags, masters, terminal));
    const { state, warnings, basePath, timeMs, hasPassedPoint } = built;
    const lines = [
      ...warnings,
      `Started from ${basePath}`,
      `${hasPassedPoint ? "Stopped" : "The backup ends"} at ${formatGoJsonTime(timeMs)}`,
      `Saved ${state.tables.kv.rows.size} keys at index ${state.lastIndex} to ${path}`,
    ];
    for (const line of lines) terminal.print(escapeControlCharacters(line));
    return 0;
  }),
};

function parsePoint(text: string): BackupPoint {
  if (text === "") return {};
  if (/^\d{1,15}$/.test(text)) return { index: Number(text) };
  const timeMs = parseRfc3339Time(text.toUpperCase().replace(" ", "T"));
  if (timeMs !== undefined) return { timeMs };
  throw new BadRequestError(
    "-at must be an index, or a time with its zone such as 2026-11-20T10:48:30Z",
  );
}
