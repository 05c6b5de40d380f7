import { createReadStream, createWriteStream } from "node:fs";
import { rename, rm, stat } from "node:fs/promises";
import { dirname, extname } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { type Client, createStatusError, TransportError } from "../../api/client/index.ts";
import { decryptWithFileKey, encryptWithFileKey } from "../../cluster/storage/index.ts";
import { DiskSpaceGuard, getDiskReserveBytes, measureDiskSpace } from "../../lib/platform/index.ts";
import { parseJson } from "../../lib/util/encoding/json-parse.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import { toFileError } from "../../lib/util/file-error.ts";
import { isJsonArray, isJsonObject } from "../../lib/util/json.ts";
import {
  OPEN_RESTORE_ADVICE,
  RESTORE_NOTES_HEADER,
  SNAPSHOT_KEY_HEADER,
} from "../../model/index.ts";
import { exportConsulSnapshot } from "../../server/consul-snapshot/index.ts";
import { type ArchiveHeader, inspectArchive } from "../../server/snapshot-archive/index.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import { describeRestoredTokens, listAclTokens } from "../backups/restored-tokens.ts";
import type { Command, Terminal } from "../command.ts";
import { failCommand, withApiClient } from "../command-helpers.ts";
import { escapeControlCharacters } from "../escape.ts";
import {
  ENCRYPTED_FILE_NOTE,
  KEY_FILE_FLAG,
  PLAIN_FLAG,
  RESTORE_ACLS_FLAG,
  withSnapshotFile,
} from "./snapshot-file.ts";

const FILE_NAME_PARTS = ["version", "dc", "node", "status"];

export const snapshotSaveCommand: Command = {
  usage: "snapshot save [options] FILE",
  writes: false,
  help: "Saves a point-in-time snapshot of the store. The snapshot is verified before it is moved to FILE.\nThe snapshot of an encrypted store is encrypted with the same key.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    {
      name: "append-filename",
      kind: "string",
      help: "Comma-separated details to add to the file name: version, dc, node and status.",
    },
    { name: "format", kind: "string", help: "File format: kvorum (the default) or consul." },
    PLAIN_FLAG,
  ],
  async run(flags, terminal) {
    const [path = ""] = flags.rest;
    const format = flags.string("format", "kvorum");
    if (format !== "kvorum" && format !== "consul")
      return failCommand(terminal, `-format: "${format}" is not one of kvorum, consul`);
    const parts = flags.string("append-filename").match(/[^,\s]+/g) ?? [];
    const unknown = parts.find((part) => !FILE_NAME_PARTS.includes(part));
    if (unknown !== undefined)
      return failCommand(
        terminal,
        `-append-filename: "${unknown}" is not one of ${FILE_NAME_PARTS.join(", ")}`,
      );
    return withApiClient(
      { flags, terminal, errorPrefix: "Error saving snapshot" },
      async (client) => {
        const target = await appendToFileName(client, path, parts);
        return save(client, target, { format, isPlain: flags.bool("plain") }, terminal);
      },
    );
  },
};

async function save(
  client: Client,
  path: string,
  { format, isPlain }: { readonly format: "kvorum" | "consul"; readonly isPlain: boolean },
  terminal: Terminal,
): Promise<number> {
  const existing = await stat(path).catch(() => undefined);
  // The rename below would replace the device or the pipe itself.
  if (
    existing !== undefined &&
    !existing.isDirectory() &&
    (!existing.isFile() || dirname(path) === "/dev")
  )
    return failCommand(
      terminal,
      `Error saving snapshot: ${path} is not a regular file; to stream a snapshot, use GET /v1/snapshot`,
    );
  const headers = isPlain ? {} : { [SNAPSHOT_KEY_HEADER]: "wanted" };
  const message = await client.open("GET", "/v1/snapshot", { query: client.readQuery, headers });
  if (message.statusCode !== 200)
    throw createStatusError({
      status: message.statusCode ?? 0,
      body: Buffer.concat(await message.toArray()),
    });
  const keyHeader = message.headers[SNAPSHOT_KEY_HEADER.toLowerCase()];
  const fileKey = typeof keyHeader === "string" ? Buffer.from(keyHeader, "base64") : undefined;
  if (fileKey !== undefined && format === "consul") {
    message.destroy();
    return failCommand(
      terminal,
      "Error saving snapshot: the store is encrypted, but Consul reads only plain text. Add -plain to save its secrets that way",
    );
  }
  const exported = format === "consul" ? await exportConsulSnapshot(message) : undefined;
  const unverified = `${path}.unverified.tmp${process.pid}`;
  try {
    const chunks = exported?.chunks ?? message;
    await writeSynced(fileKey ? encryptWithFileKey(chunks, fileKey) : chunks, unverified);
  } catch (error) {
    await rm(unverified, { force: true });
    return failCommand(
      terminal,
      `Error writing unverified snapshot file: ${toFileError(error, "open", unverified).message}`,
    );
  }
  let header: ArchiveHeader;
  try {
    const written = createReadStream(unverified);
    header = await inspectArchive(fileKey ? decryptWithFileKey(written, fileKey) : written);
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
  for (const loss of exported?.losses ?? []) terminal.print(escapeControlCharacters(loss.message));
  terminal.print(`Saved and verified snapshot to index ${header.index}`);
  if (fileKey !== undefined) terminal.error(ENCRYPTED_FILE_NOTE);
  return 0;
}

export const snapshotRestoreCommand: Command = {
  usage: "snapshot restore [options] FILE",
  writes: true,
  help: "Replaces the store with a snapshot of Kvorum or Consul. All writes made after the snapshot are lost. The cluster keeps its nodes, CA, join tokens and unlock key,\nand its ACLs if they descend from the snapshot's. The leader first saves the replaced state in its data directory.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [KEY_FILE_FLAG, RESTORE_ACLS_FLAG],
  run: (flags, terminal) =>
    withSnapshotFile(flags, terminal, async (openArchive, isRereadable, openStored) => {
      // Without a key file, the leader decrypts the snapshot with its own key.
      const open = flags.string("key-file") === "" ? openStored : openArchive;
      // A wrong key or a damaged encrypted file is reported before the upload starts.
      if (isRereadable) for await (const _ of open());
      return withApiClient({ flags, terminal, errorPrefix: "Error restoring snapshot" }, (client) =>
        restore(client, open(), flags.bool("restore-acls"), terminal),
      );
    }),
};

async function restore(
  client: Client,
  archive: AsyncIterable<Uint8Array>,
  restoresAcls: boolean,
  terminal: Terminal,
): Promise<number> {
  const tokens = await listAclTokens(client);
  const upload = Readable.from(archive);
  const { body, headers } = await client
    .ask("PUT", "/v1/snapshot", {
      body: upload,
      query: restoresAcls ? { "restore-acls": "true" } : {},
    })
    .catch((error: unknown) => {
      if (error instanceof TransportError && upload.readableEnded)
        terminal.error(OPEN_RESTORE_ADVICE);
      throw error;
    });
  const report = body.length === 0 ? null : parseJson(body.toString("utf8"));
  const warnings = isJsonObject(report) ? report["Warnings"] : undefined;
  for (const warning of isJsonArray(warnings) ? warnings : [])
    terminal.print(escapeControlCharacters(String(warning)));
  terminal.print("Restored snapshot");
  const notes = decodeURIComponent(String(headers[RESTORE_NOTES_HEADER.toLowerCase()] ?? ""));
  for (const line of [
    ...(notes.match(/.+/g) ?? []),
    ...(await describeRestoredTokens(client, tokens)),
  ])
    terminal.error(escapeControlCharacters(line));
  return 0;
}

/**
 * Inserts the agent details that `-append-filename` specifies into `path`, before the file
 * extension.
 */
async function appendToFileName(
  client: Client,
  path: string,
  parts: readonly string[],
): Promise<string> {
  if (parts.length === 0) return path;
  const self = await client.json("GET", "/v1/agent/self");
  const read = (...names: readonly string[]): string =>
    String(names.reduce((at, name) => (isJsonObject(at) ? (at[name] ?? "") : ""), self));
  const details: Readonly<Record<string, string>> = {
    version: read("Config", "Version"),
    dc: read("Config", "Datacenter"),
    node: read("Config", "NodeName"),
    status: read("Stats", "consul", "leader") === "true" ? "leader" : "follower",
  };
  const suffix = FILE_NAME_PARTS.filter((part) => parts.includes(part))
    .map((part) => `-${details[part]?.replaceAll("/", "_")}`)
    .join("");
  const extension = extname(path);
  return path.slice(0, path.length - extension.length) + suffix + extension;
}

/**
 * Writes a stream to a new file and syncs it. Fails rather than fill the file system, which may
 * also hold a server's data.
 */
async function writeSynced(from: AsyncIterable<Uint8Array>, path: string): Promise<void> {
  const file = createWriteStream(path, { mode: 0o600, flush: true });
  const guard = new DiskSpaceGuard({
    files: { space: measureDiskSpace },
    directory: dirname(path),
    getKeptBytes: (space) => Math.min(getDiskReserveBytes(space), space.freeBytes / 2),
  });
  async function* claimSpace(): AsyncGenerator<Uint8Array> {
    for await (const chunk of from) {
      await guard.claim(chunk.length);
      yield chunk;
    }
  }
  await pipeline(claimSpace(), file);
}
