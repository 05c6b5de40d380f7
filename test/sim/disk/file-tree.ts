import { basename, dirname } from "node:path";
import type { SimRandom } from "../engine/random.ts";
import { createSystemError } from "../sandbox/socket.ts";
import { SimFile } from "./file.ts";

export type Inode = SimFile | SimDirectory;

export class SimDirectory {
  entries = new Map<string, Inode>();
  readonly syncedEntries = new Map<string, Inode>();
  /** How often a program has renamed or removed this directory. A power loss does not count. */
  unlinks = 0;
}

/** Sets or deletes one directory entry. */
interface Link {
  readonly parent: SimDirectory;
  readonly name: string;
  readonly inode: Inode | undefined;
}

/** A creation, removal or rename, which survives a power loss entirely or not at all. */
type Change = readonly Link[];

export function isDirectory(inode: Inode | undefined): inode is SimDirectory {
  return inode !== undefined && "entries" in inode;
}

/**
 * A file system that promises little more than POSIX: a change to a directory is durable once that
 * directory is synced. As on ext4, XFS and Btrfs, syncing a new file also persists its name. Paths
 * are absolute and normalized, and errors have the codes of system calls.
 */
export class FileTree {
  readonly #mountPoint: string;
  readonly #root = new SimDirectory();
  #unsynced: Change[] = [];
  readonly #creations = new WeakMap<Inode, Change>();

  constructor(mountPoint: string) {
    this.#mountPoint = mountPoint;
  }

  find(path: string): Inode | undefined {
    let inode: Inode | undefined = this.#root;
    // The first name is a mount point, of which a shared disk has several.
    for (const name of path.split("/").slice(2))
      if (name !== "") inode = isDirectory(inode) ? inode.entries.get(name) : undefined;
    return inode;
  }

  get(path: string): Inode {
    const inode = this.find(path);
    if (inode === undefined) throw createSystemError(path, "ENOENT");
    return inode;
  }

  getFile(path: string): SimFile {
    const inode = this.get(path);
    if (isDirectory(inode)) throw createSystemError(path, "EISDIR");
    return inode;
  }

  getDirectory(path: string): SimDirectory {
    const inode = this.get(path);
    if (!isDirectory(inode)) throw createSystemError(path, "ENOTDIR");
    return inode;
  }

  /** Yields everything below a directory, with parents before their children. */
  *walk(path = this.#mountPoint): Generator<readonly [path: string, inode: Inode]> {
    const directory = this.find(path);
    if (!isDirectory(directory)) return;
    for (const [name, inode] of directory.entries) {
      yield [`${path}/${name}`, inode];
      yield* this.walk(`${path}/${name}`);
    }
  }

  /** Creates an empty file, or truncates the existing one. */
  createFile(path: string): SimFile {
    if (this.find(path) === undefined) this.#create(path, new SimFile());
    const file = this.getFile(path);
    file.resize(0);
    return file;
  }

  /** Creates a directory and its parents. Returns the first one that was missing. */
  makeDirectory(path: string): string | undefined {
    const existing = this.find(path);
    if (isDirectory(existing)) return undefined;
    if (existing !== undefined) throw createSystemError(path, "EEXIST");
    const first = this.makeDirectory(dirname(path));
    this.#create(path, new SimDirectory());
    return first ?? path;
  }

  rename(from: string, to: string): void {
    const inode = this.get(from);
    const replaced = this.find(to);
    if (isDirectory(replaced) && replaced.entries.size > 0)
      throw createSystemError(to, "ENOTEMPTY");
    this.#change([this.#link(from, undefined), this.#link(to, inode)]);
    if (isDirectory(inode)) inode.unlinks++;
  }

  /** Removes a file or a tree, if it exists. A power loss may bring back any part of the tree. */
  remove(path: string): void {
    const inode = this.find(path);
    if (inode === undefined) return;
    if (isDirectory(inode)) {
      inode.unlinks++;
      for (const name of [...inode.entries.keys()]) this.remove(`${path}/${name}`);
    }
    if (inode !== this.#root) this.#change([this.#link(path, undefined)]);
  }

  sync(inode: Inode): void {
    if (isDirectory(inode)) {
      this.#persist((change) => change.some(({ parent }) => parent === inode));
      return;
    }
    inode.sync();
    const creation = this.#creations.get(inode);
    if (this.#creations.delete(inode)) this.#persist((change) => change === creation);
  }

  /** Syncs everything, as the kernel does in the course of time. */
  syncAll(): void {
    this.#persist(() => true);
    for (const [, inode] of this.walk()) this.sync(inode);
  }

  /** Loses a random selection of the unsynced changes and data. */
  losePower(random: SimRandom): void {
    const keptShare = random.pick([0, 0, 0.5, 1]);
    this.#persist(() => random.chance(keptShare));
    this.#unsynced = [];
    this.#root.entries = new Map(this.#root.syncedEntries);
    for (const [, inode] of this.walk()) {
      if (isDirectory(inode)) inode.entries = new Map(inode.syncedEntries);
      else inode.losePower(random);
    }
  }

  #link(path: string, inode: Inode | undefined): Link {
    return { parent: this.getDirectory(dirname(path)), name: basename(path), inode };
  }

  #create(path: string, inode: Inode): void {
    const change = [this.#link(path, inode)];
    this.#creations.set(inode, change);
    this.#change(change);
  }

  #change(change: Change): void {
    for (const link of change) applyLink(link.parent.entries, link);
    this.#unsynced.push(change);
  }

  /** Makes the selected changes durable, with all earlier changes to the same names. */
  #persist(isSelected: (change: Change) => boolean): void {
    const links: Link[] = [];
    const remaining: Change[] = [];
    const isNeeded = ({ parent, name }: Link): boolean =>
      links.some((later) => later.parent === parent && later.name === name);
    for (const change of this.#unsynced.toReversed()) {
      if (isSelected(change) || change.some(isNeeded)) links.unshift(...change);
      else remaining.push(change);
    }
    for (const link of links) applyLink(link.parent.syncedEntries, link);
    this.#unsynced = remaining.reverse();
  }
}

function applyLink(entries: Map<string, Inode>, { name, inode }: Link): void {
  if (inode === undefined) entries.delete(name);
  else entries.set(name, inode);
}
