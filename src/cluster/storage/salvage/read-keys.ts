import type { FileSystem } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { checkNothingEncrypted } from "../encryption/data-encryption.ts";
import { DataKeyring } from "../encryption/data-keys.ts";
import type { MasterKey } from "../encryption/master-key.ts";
import { readWrappedDataKeys, unwrapKeys } from "../encryption/stored-keys.ts";
import { CorruptError } from "../errors.ts";
import { FormatVersionFile } from "../format.ts";

/**
 * Returns a directory's data keys, even if `format.json` is damaged. Rejects if the format is too
 * new, if the keys are lost, or with code `config` if none of `masters` decrypts them.
 */
export async function readDataKeys(
  files: FileSystem,
  directory: string,
  masters: readonly MasterKey[],
): Promise<DataKeyring> {
  const format = await new FormatVersionFile(files, directory).read().catch((error: unknown) => {
    if (!(error instanceof CorruptError)) throw error;
  });
  const stored = await readWrappedDataKeys(files, directory);
  const keyring = new DataKeyring();
  if (stored === undefined) {
    if (format?.encrypted === true) await checkNothingEncrypted(files, directory);
    return keyring;
  }
  const plain = [...masters, undefined].map((master) => unwrapKeys(stored, master)).find(Boolean);
  if (plain === undefined) {
    const key = stored.holder === "unlock-key" ? "the swarm's unlock key" : "its key";
    const problem = masters.length === 0 ? "it is encrypted" : "no key in the file can decrypt it";
    throw new KvorumError(
      "config",
      `Cannot read "${directory}": ${problem}. Pass ${key} in -data-key-file`,
    );
  }
  keyring.replace(plain, stored.current);
  return keyring;
}
