import { createReadStream, createWriteStream } from "node:fs";
import { open, rename, rm } from "node:fs/promises";
import { pipeline } from "node:stream/promises";
import { type Client, createStatusError } from "../../api/client/index.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import { toFileError } from "../../lib/util/file-error.ts";
import { type ArchiveHeader, inspectArchive } from "../../server/snapshot-archive/index.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command, Terminal } from "../command.ts";
import { failCommand, formatTooManyArguments, withApiClient } from "../command-helpers.ts";
import type { Flags } from "../flags.ts";

export const snapshotSave: Command = {
  usage: "snapshot save [options] FILE",
  help: "Saves a point-in-time snapshot of the store. The snapshot is verified before it is moved to FILE.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  async run(flags, terminal) {
    const path = getFileArgument(flags);
    if (typeof path === "object") return failCommand(terminal, path.error);
    return withApiClient({ flags, terminal, errorPrefix: "Error saving snapshot" }, (client) =>
      save(client, path, terminal),
    );
  },
};

async function save(client: Client, path: string, terminal: Terminal): Promise<number> {
  const message = await client.open("GET", "/v1/snapshot", { query: client.readQuery });
  if (message.statusCode !== 200)
    throw createStatusError({
      status: message.statusCode ?? 0,
      body: Buffer.concat(await readChunks(message)),
    });
  const unverified = `${path}.unverified.tmp${process.pid}`;
  try {
    await writeSynced(message, unverified);
  } catch (error) {
    await rm(unverified, { force: true });
    return failCommand(
      terminal,
      `Error writing unverified snapshot file: ${toFileError(error, "open", unverified).message}`,
    );
  }
  let header: ArchiveHeader;
  try {
    header = await inspectArchive(createReadStream(unverified));
  } catch (error) {
    await rm(unverified, { force: true });
    return failCommand(terminal, `Error verifying snapshot file: ${getErrorMessage(error)}`);
  }
  try {
    await rename(unverified, path);
  } catch (error) {
    await rm(unverified, { force: true });
    return failCommand(
      terminal,
      `Error renaming ${JSON.stringify(unverified)} to ${JSON.stringify(path)}: ${getErrorMessage(error)}`,
    );
  }
  terminal.print(`Saved and verified snapshot to index ${header.index}`);
  return 0;
}

export const snapshotRestore: Command = {
  usage: "snapshot restore [options] FILE",
  help: "Replaces the store with a snapshot. All writes made after the snapshot are lost. The cluster keeps its nodes, CA, join tokens and unlock key.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  async run(flags, terminal) {
    const path = getFileArgument(flags);
    if (typeof path === "object") return failCommand(terminal, path.error);
    try {
      await (await open(path)).close();
    } catch (error) {
      return failCommand(
        terminal,
        `Error opening snapshot file: ${toFileError(error, "open", path).message}`,
      );
    }
    return withApiClient(
      { flags, terminal, errorPrefix: "Error restoring snapshot" },
      async (client) => {
        await client.ask("PUT", "/v1/snapshot", { body: createReadStream(path) });
        terminal.print("Restored snapshot");
        return 0;
      },
    );
  },
};

export const snapshotInspect: Command = {
  usage: "snapshot inspect [options] FILE",
  help: "Verifies a snapshot file and prints its metadata.",
  async run(flags, terminal) {
    const path = getFileArgument(flags);
    if (typeof path === "object") return failCommand(terminal, path.error);
    try {
      await (await open(path)).close();
      const header = await inspectArchive(createReadStream(path));
      const rows: readonly (readonly [string, string | number])[] = [
        ["ID", header.id],
        ["Size", header.sizeBytes],
        ["Index", header.index],
        ["Term", header.term],
        ["Version", header.version],
      ];
      for (const [name, value] of rows) terminal.print(`${name.padEnd(13)}${value}`);
      terminal.print("");
      return 0;
    } catch (error) {
      if (error instanceof KvorumError)
        return failCommand(terminal, `Error verifying snapshot: ${error.message}`);
      if (error instanceof Error && "code" in error)
        return failCommand(
          terminal,
          `Error opening snapshot file: ${toFileError(error, "open", path).message}`,
        );
      throw error;
    }
  },
};

/** Returns the single FILE argument, or a usage error. */
function getFileArgument(flags: Flags): string | { readonly error: string } {
  const [path] = flags.rest;
  if (path === undefined) return { error: "Missing FILE argument" };
  return flags.rest.length > 1 ? { error: formatTooManyArguments(flags, "1") } : path;
}

/** Writes a stream to a new file and syncs it. */
async function writeSynced(from: AsyncIterable<Buffer>, path: string): Promise<void> {
  const file = createWriteStream(path, { mode: 0o600, flush: true });
  await pipeline(from, file);
}

async function readChunks(message: AsyncIterable<Buffer>): Promise<readonly Buffer[]> {
  const chunks: Buffer[] = [];
  for await (const chunk of message) chunks.push(chunk);
  return chunks;
}
