import type { SimDisk } from "./disk.ts";

/** Returns a machine's `data_key_file`, or an empty string if it has none. */
export function findKeyFile(disk: SimDisk): string {
  return disk.tree.find(getPath(disk)) === undefined ? "" : getPath(disk);
}

/** Puts a new master key first in a machine's key file, which enables encryption or rotates it. */
export function addMasterKey(disk: SimDisk): void {
  const { tree, random } = disk;
  const previous = findKeyFile(disk) && tree.getFile(getPath(disk)).content.toString();
  const key = Buffer.from(random.bytes(32)).toString("base64");
  const file = tree.createFile(getPath(disk));
  file.write(Buffer.from(`${key}\n${previous}`), 0);
  tree.sync(file);
}

function getPath({ mountPoint }: SimDisk): string {
  return `${mountPoint}/data.key`;
}
