import { join } from "node:path";
import type { FileSystem } from "../../lib/platform/index.ts";
import { NODE_ID_PATTERN } from "./data-directory.ts";
import { readWrappedDataKeys } from "./encryption/stored-keys.ts";
import { readEpochFile } from "./epoch-file.ts";
import { CorruptError } from "./errors.ts";
import { FormatVersionFile } from "./format.ts";
import { readAroundBadBlocks } from "./read-errors.ts";

export interface SmallFileRepair {
  readonly path: string;
  run(): Promise<void>;
}

/** What the log itself says about the directory. */
interface LogFacts {
  readonly logVersion: number;
  /** The ID of the only server, in a cluster of one. */
  readonly soleServerId: string | undefined;
}

/** Returns a stopped server's ID, and the repairs that its `format.json` and `node-id` need. */
export async function checkSmallFiles(
  files: FileSystem,
  directory: string,
  { logVersion, soleServerId }: LogFacts,
): Promise<{ readonly nodeId: string | undefined; readonly repairs: SmallFileRepair[] }> {
  const repairs: SmallFileRepair[] = [];
  const format = new FormatVersionFile(files, directory);
  const stored = await format.read().catch((error: unknown) => {
    if (!(error instanceof CorruptError)) throw error;
  });
  if (stored === undefined) {
    const encrypted = (await readWrappedDataKeys(files, directory)) !== undefined;
    const run = async (): Promise<void> => {
      await files.remove(format.path);
      await format.update({ logVersion, encrypted });
    };
    repairs.push({ path: format.path, run });
  }
  const path = join(directory, "node-id");
  const found = (await readAroundBadBlocks(files, path))?.toString("utf8").trim().toLowerCase();
  if (found !== undefined && NODE_ID_PATTERN.test(found)) return { nodeId: found, repairs };
  const nodeId = (await readEpochFile(files, directory))?.nodeId ?? soleServerId;
  if (nodeId !== undefined)
    repairs.push({ path, run: () => files.replace(path, Buffer.from(nodeId)) });
  return { nodeId, repairs };
}
