import type { SimDisk } from "./disk.ts";

/** Returns a machine's `data_key_file`, or an empty string if it has none. */
export function findKeyFile(disk: SimDisk): string {
  return disk.tree.find(getPath(disk)) === undefined ? "" : getPath(disk);
}

/** Puts a new master key first in a machine's key file, which enables encryption or rotates it. */
export function addMasterKey(
  disk: SimDisk,
  key = Buffer.from(disk.random.bytes(32)).toString("base64"),
): void {
  writeKeys(disk, `${key}\n${readMasterKeys(disk)}`);
}

export function dropOldMasterKeys(disk: SimDisk): void {
  writeKeys(disk, `${readMasterKeys(disk).split("\n", 1)}\n`);
}

/** Returns the text of a machine's key file, which is empty if it has none. */
export function readMasterKeys(disk: SimDisk): string {
  return findKeyFile(disk) && disk.tree.getFile(getPath(disk)).read().toString();
}

function writeKeys(disk: SimDisk, text: string): void {
  const file = disk.tree.createFile(getPath(disk));
  file.write(Buffer.from(text), 0);
  disk.tree.sync(file);
}

function getPath({ mountPoint }: SimDisk): string {
  return `${mountPoint}/data.key`;
}
