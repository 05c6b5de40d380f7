import { join } from "node:path";
import { crc32 } from "node:zlib";
import type { FileSystem } from "../../lib/platform/index.ts";
import { list, optional, record, SchemaError, stringSchema } from "../../lib/util/schema.ts";
import { readAroundBadBlocks } from "./read-errors.ts";

/** This file is outside `raft`, so that it outlasts the loss of the log. */
export const EPOCH_FILE = "epoch.json";

/** What an agent remembers of its cluster. */
export interface EpochRecord {
  /** The newest epoch of its cluster that the agent has seen. */
  readonly newest: string;
  /** The epoch of a server's own log. */
  readonly own?: string | undefined;
  /** A second copy of a server's `node-id`. */
  readonly nodeId?: string | undefined;
  /** The RPC addresses at which a client agent has used `newest`. */
  readonly addresses?: readonly string[] | undefined;
  /** The unrelated epochs that a server has last seen running beside its own. */
  readonly rivalEpochs?: readonly string[] | undefined;
  /** The names of the other voters. */
  readonly peers?: readonly string[] | undefined;
}

const recordSchema = record<EpochRecord>({
  newest: stringSchema,
  own: optional(stringSchema),
  nodeId: optional(stringSchema),
  addresses: optional(list(stringSchema)),
  rivalEpochs: optional(list(stringSchema)),
  peers: optional(list(stringSchema)),
});

/** Returns the record, or `undefined` if the file is missing or damaged. */
export async function readEpochFile(
  files: FileSystem,
  dataDir: string,
): Promise<EpochRecord | undefined> {
  if (dataDir === "") return undefined;
  const content = await readAroundBadBlocks(files, join(dataDir, EPOCH_FILE));
  if (content === undefined) return undefined;
  try {
    const { checksum, ...fields } = JSON.parse(content.toString("utf8")) ?? {};
    return checksum === crc32(JSON.stringify(fields)) ? recordSchema(fields, "epoch") : undefined;
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof SchemaError) return undefined;
    throw error;
  }
}

/** Stores the record. Does nothing for an agent without a data directory. */
export async function writeEpochFile(
  files: FileSystem,
  dataDir: string,
  fields: EpochRecord,
): Promise<void> {
  if (dataDir === "") return;
  const json = JSON.stringify({ ...fields, checksum: crc32(JSON.stringify(fields)) });
  await files.replace(join(dataDir, EPOCH_FILE), Buffer.from(`${json}\n`));
}
