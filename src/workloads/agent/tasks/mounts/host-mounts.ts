// Reads the host's mounts, with only the access that any user has.
import { join, relative } from "node:path";
import type { DirectoryState, Platform } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { raceWithAbortSignal } from "../../../../lib/util/async/abort.ts";
import { SerialQueue } from "../../../../lib/util/async/serial-queue.ts";

/** After this long, or with a full queue, the result of an inspection counts as unknown. */
const INSPECTION_TIMEOUT_MS = 5_000;
const MAX_QUEUED_INSPECTIONS = 1_000;
/** File systems whose statfs(2) ID comes from their UUID, and so survives a reboot. */
const TYPE_WITH_STABLE_ID = /^(ext[234]|btrfs)$/;

interface MountEntry {
  readonly id: string;
  readonly parentId: string;
  readonly point: string;
  /** The device number, which can change in a reboot. */
  readonly device: string;
  /** The directory of the file system that is mounted. */
  readonly root: string;
  readonly type: string;
  readonly source: string;
}

export interface HostPath {
  readonly realPath: string;
  /** The mount that holds the path. */
  readonly mount: MountEntry;
  readonly mounts: readonly MountEntry[];
  /** Absent if the inspection timed out, or if the path differs in the agent's mount namespace. */
  readonly directory: DirectoryState | undefined;
}

/** The facts about a mounted file system that survive a reboot. */
export interface FileSystemIdentity {
  /** The type, any source other than a device, and any mounted subdirectory. */
  readonly origin: string;
  readonly uuid?: string | undefined;
  readonly fsid?: string | undefined;
}

type HostPlatform = Pick<Platform, "clock" | "disks" | "files">;

export class HostMountReader {
  readonly #platform: HostPlatform;
  /** Keeps hung file systems from occupying more than one thread of the pool that storage uses. */
  readonly #queue = new SerialQueue(MAX_QUEUED_INSPECTIONS);
  #seesEngine = false;

  constructor(platform: HostPlatform) {
    this.#platform = platform;
  }

  /** Reports whether the engine is among the agent's processes, which it is not in a container. */
  async seesEngine(): Promise<boolean> {
    const { disks, files } = this.#platform;
    if (this.#seesEngine || disks === undefined) return this.#seesEngine;
    const names = (await files.list("/proc").catch(crashOnBug)) ?? [];
    for (const pid of names.filter(Number))
      this.#seesEngine ||= /^(dockerd|podman)/.test(await this.#read(`/proc/${pid}/comm`));
    return this.#seesEngine;
  }

  /** Returns `undefined` if the agent cannot read the host's mounts. */
  async locate(path: string): Promise<HostPath | undefined> {
    const { disks } = this.#platform;
    // Read the directory before the mount table, because that triggers an automount.
    const seen = await this.#withTimeout(
      this.#queue.run(async () => disks?.inspectDirectory(path)),
    );
    const realPath = seen?.realPath ?? path;
    const mounts = parseMounts(await this.#read("/proc/1/mountinfo"));
    const mount = findMount(mounts, realPath);
    // A systemd unit can have a mount namespace of its own.
    const own = findMount(parseMounts(await this.#read("/proc/self/mountinfo")), realPath);
    if (mount === undefined || own === undefined) return undefined;
    const resolve = ({ device, root, point }: MountEntry): string =>
      join(device, root, relative(point, realPath), ".");
    const directory = resolve(own) === resolve(mount) ? seen : undefined;
    return { realPath, mount, mounts, directory };
  }

  /** Identifies the file system that is mounted at a path, or returns `undefined` if none is. */
  async identify({
    realPath,
    mount,
    directory,
  }: HostPath): Promise<FileSystemIdentity | undefined> {
    const { disks } = this.#platform;
    const { point, type, source, root } = mount;
    // An automount point remains in the table while its file system is absent.
    if (point !== realPath || type === "autofs") return undefined;
    const isDevice = source.startsWith("/dev/");
    const origin = [type, ...(isDevice ? [] : [source]), ...(root === "/" ? [] : [root])].join(" ");
    if (!isDevice || disks === undefined) return { origin };
    const hasId = directory !== undefined && TYPE_WITH_STABLE_ID.test(type);
    return {
      origin,
      uuid: await this.#withTimeout(disks.findUuid(source)),
      fsid: hasId ? await this.#withTimeout(disks.readFileSystemId(realPath)) : undefined,
    };
  }

  async #withTimeout<T>(inspection: Promise<T>): Promise<T | undefined> {
    const timeout = new AbortController();
    using _timer = this.#platform.clock.after(INSPECTION_TIMEOUT_MS, () => timeout.abort());
    return (await raceWithAbortSignal(inspection, timeout.signal).catch(crashOnBug)) ?? undefined;
  }

  async #read(path: string): Promise<string> {
    return String((await this.#platform.files.read(path).catch(crashOnBug)) ?? "");
  }
}

export function isWithinDirectory(path: string, directory: string): boolean {
  return directory === "/" || `${path}/`.startsWith(`${directory}/`);
}

/** Follows a path through the tree of mounts, so that a mount below a later one stays hidden. */
function findMount(mounts: readonly MountEntry[], path: string): MountEntry | undefined {
  const holders = mounts
    .filter(({ point }) => isWithinDirectory(path, point))
    .sort((a, b) => a.point.length - b.point.length);
  const descend = (parent: MountEntry): MountEntry => {
    const child = holders.find((one) => one !== parent && one.parentId === parent.id);
    return child === undefined ? parent : descend(child);
  };
  return holders[0] && descend(holders[0]);
}

function parseMounts(table: string): readonly MountEntry[] {
  const decode = (text = ""): string =>
    text.replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 8)));
  const lines = table.matchAll(/^(\d+) (\d+) (\S+) ([^ ]+) ([^ ]+) .*? - (\S+) ([^ ]*)/gm);
  return Array.from(
    lines,
    ([, id = "", parentId = "", device = "", root, point, type, source]) => ({
      id,
      parentId,
      device,
      root: decode(root),
      point: decode(point),
      type: decode(type),
      source: decode(source),
    }),
  );
}
