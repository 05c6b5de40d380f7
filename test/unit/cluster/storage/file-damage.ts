import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

function listFiles(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .sort()
    .map((name) => join(directory, name))
    .filter((path) => statSync(path).isFile());
}

/** Returns the last file under a directory whose path matches, other than one that was set aside. */
export function findFile(directory: string, pattern: RegExp): string {
  const path = listFiles(directory).findLast((each) => pattern.test(each) && !/damaged/.test(each));
  assert.ok(path !== undefined, `no file matches ${pattern}`);
  return path;
}

/** Flips one bit at a fraction of a file's size, in place. */
export function flipBit(path: string, fraction = 0.5): void {
  const content = readFileSync(path);
  const at = Math.floor((content.length - 1) * fraction);
  content.writeUInt8(content.readUInt8(at) ^ 4, at);
  writeFileSync(path, content, { flag: "r+" });
}

/** Zeroes up to 4 KiB at a fraction of a file's size, in place. */
export function zeroBlock(path: string, fraction = 0.5): void {
  const content = readFileSync(path);
  const at = Math.floor(content.length * fraction);
  writeFileSync(path, content.fill(0, at, Math.min(content.length, at + 4096)), { flag: "r+" });
}

/** Returns a hash of the names and contents of all files under a directory. */
export function hashDirectory(directory: string): string {
  const hash = createHash("sha256");
  for (const path of listFiles(directory)) hash.update(path).update(readFileSync(path));
  return hash.digest("hex");
}
