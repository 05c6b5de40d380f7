import { join } from "node:path";
import type { Files } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { containsEncryptedRecord, FILE_HEADER_BYTES, readKeyNumber } from "./data-keys.ts";
import { isAgentFile, isQuarantinedFile, listEncryptableFiles } from "./layout.ts";

/**
 * Throws `corrupt` if a data directory has no `encryption.json` but holds encrypted data. The flag
 * in `format.json` is not sufficient evidence, because a crash can occur between the updates of the
 * two files.
 */
export async function checkNothingEncrypted(files: Files, dataDir: string): Promise<void> {
  const encrypted = await findEncryptedFile(files, dataDir);
  if (encrypted === undefined) return;
  throw new KvorumError(
    "corrupt",
    `Cannot open data directory "${dataDir}": "encryption.json" is missing, and "${encrypted}" cannot be decrypted without it. ` +
      "Put that file back from a copy of this directory. Nothing was changed",
  );
}

async function findEncryptedFile(files: Files, dataDir: string): Promise<string | undefined> {
  for (const name of await listEncryptableFiles(dataDir)) {
    if (
      isAgentFile(name) &&
      !isQuarantinedFile(name) &&
      readKeyNumber(await files.readAt(join(dataDir, name), 0, FILE_HEADER_BYTES)) !== 0
    )
      return name;
  }
  // Opening LevelDB would rewrite its files. They are not compressed, so records appear verbatim.
  for (const name of await files.list(join(dataDir, "raft", "log"))) {
    const content = /\.(?:log|ldb|sst)$/.test(name)
      ? await files.read(join(dataDir, "raft", "log", name))
      : undefined;
    if (content !== undefined && containsEncryptedRecord(content)) return `raft/log/${name}`;
  }
  return undefined;
}
