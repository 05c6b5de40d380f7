import { parseJsonTime } from "../../lib/platform/index.ts";

/** Starts the name of a subdirectory with a backup that has writes which the store lacks. */
export const DIVERGED_PREFIX = "kvorum-diverged-";

const NAME_PATTERN =
  /^kvorum-(.+)-(\d{8}T\d{6}\.\d{3}Z)(?:-([0-9a-f]{12})-(\d+))?\.(snap|log)(\.enc)?$/;

export interface BackupName {
  readonly datacenter: string;
  /** Unix time in milliseconds. */
  readonly savedAt: number;
  /** Empty if the cluster had no epoch yet. The name then has no index either. */
  readonly epoch: string;
  /** The index of a snapshot, or the index before the first entry of a log. */
  readonly index: number;
  readonly kind: "snap" | "log";
  readonly isEncrypted: boolean;
}

export function formatBackupName({
  datacenter,
  savedAt,
  epoch,
  index,
  kind,
  isEncrypted,
}: BackupName): string {
  // biome-ignore lint/style/noRestrictedGlobals: converts a time without reading the clock
  const time = new Date(savedAt).toISOString().replace(/[-:]/g, "");
  const position = epoch === "" ? "" : `-${epoch}-${index}`;
  return `kvorum-${datacenter}-${time}${position}.${kind}${isEncrypted ? ".enc" : ""}`;
}

export function parseBackupName(name: string): BackupName | undefined {
  const [, datacenter, time = "", epoch = "", index = 0, kind, suffix] =
    NAME_PATTERN.exec(name) ?? [];
  const savedAt = parseJsonTime(time.replace(/^(....)(..)(.....)(..)/, "$1-$2-$3:$4:"));
  if (datacenter === undefined || Number.isNaN(savedAt)) return undefined;
  return {
    datacenter,
    savedAt,
    epoch,
    index: Number(index),
    kind: kind === "log" ? kind : "snap",
    isEncrypted: suffix !== undefined,
  };
}

/** Returns the files of one kind, in the order of their indexes. */
export function selectByIndex<T extends BackupName>(
  files: readonly T[],
  kind: BackupName["kind"],
): T[] {
  return files
    .filter((file) => file.kind === kind)
    .sort((a, b) => a.index - b.index || a.savedAt - b.savedAt);
}
