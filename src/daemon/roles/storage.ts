import {
  DataEncryption,
  FormatVersionFile,
  openDataDirectory,
  openInMemoryStorage,
  openRefillableStorage,
  readPeersFile,
  writePeersInfo,
} from "../../cluster/storage/index.ts";
import { ignoreOperationalError } from "../../lib/util/errors.ts";
import { asNodeId } from "../../lib/util/ids.ts";
import { generateUuid } from "../../server/index.ts";
import { getEntryLogVersion, getSnapshotClusterVersion } from "../../server/state/index.ts";
import type { OpenedStorage, OpenStorageOptions } from "./options.ts";

const LOG_VERSION_READER = {
  entryVersion: getEntryLogVersion,
  snapshotVersion: getSnapshotClusterVersion,
};

/**
 * Opens on-disk storage, or in-memory storage if there is no data directory. Rejects with code
 * `disk`, `corrupt` or `config`.
 */
export async function openNodeStorage({
  directory,
  wantedId,
  platform,
  encryption,
  expectsPeers = async () => false,
}: OpenStorageOptions): Promise<OpenedStorage> {
  if (directory === "") {
    const memory = openInMemoryStorage();
    return {
      id: asNodeId(wantedId === "" ? generateUuid(platform.random) : wantedId.toLowerCase()),
      raft: memory,
      [Symbol.asyncDispose]: () => memory[Symbol.asyncDispose](),
    };
  }
  if ((await readPeersFile(platform.files, directory)) !== undefined) {
    const { recoverFromPeersFile } = await import("../recovery/index.ts");
    const keys = encryption ?? (await DataEncryption.open({ platform, directory, keyFile: "" }));
    await recoverFromPeersFile({ platform, directory, encryption: keys });
  }
  const data = await openDataDirectory({ platform, directory, encryption });
  try {
    const id = await data.nodeId(wantedId === "" ? undefined : wantedId);
    const options = { platform, directory, encryption, nodeId: id, versions: LOG_VERSION_READER };
    const raft = await openRefillableStorage(options, expectsPeers);
    await writePeersInfo(platform.files, directory);
    const close = async (): Promise<void> => {
      await raft[Symbol.asyncDispose]();
      await data[Symbol.asyncDispose]();
    };
    // The storage itself reports a damaged file.
    const format = await new FormatVersionFile(platform.files, directory)
      .read()
      .catch(ignoreOperationalError);
    return {
      id,
      raft,
      unused: raft.unused,
      logVersion: format?.logVersion,
      [Symbol.asyncDispose]: close,
    };
  } catch (error) {
    await data[Symbol.asyncDispose]();
    throw error;
  }
}
