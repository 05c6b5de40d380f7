import { type DiskSpace, getDiskReserveBytes } from "../../lib/platform/index.ts";
import { onAbort } from "../../lib/util/async/abort.ts";
import type { BackupSettings } from "../config/index.ts";
import { ChainChecker, type ChainCheckerOptions } from "./chain-checker.ts";
import type { DestinationOptions } from "./destination/interfaces.ts";
import { openDestination } from "./destination/open.ts";
import { DestinationGuard } from "./destination-guard.ts";
import { STOP_GRACE_MS } from "./limits.ts";
import { LogArchiver } from "./log-archiver.ts";
import { BackupScheduler } from "./scheduler.ts";

interface BackupRunOptions
  extends Omit<ChainCheckerOptions, "destination">,
    Pick<DestinationOptions, "env"> {
  readonly settings: Pick<BackupSettings, "directory" | "intervalMs" | "retain" | "isContinuous">;
  /** Returns the disk space that Raft needs for its next snapshot. */
  readonly getSnapshotBytes: () => number;
}

/** Backs the store up until `signal` aborts. The last upload then has `STOP_GRACE_MS` to finish. */
export async function runBackups(source: BackupRunOptions, signal: AbortSignal): Promise<void> {
  const { platform, settings, dataDir, getSnapshotBytes } = source;
  const dataDisk = dataDir === "" ? undefined : await platform.files.space(dataDir);
  // A backup fails rather than take the disk space that Raft needs.
  const getKeptBytes = (space: DiskSpace): number =>
    space.device === dataDisk?.device ? getSnapshotBytes() + 2 * getDiskReserveBytes(space) : 0;
  const cancellation = new AbortController();
  const destination = await openDestination(settings.directory, {
    ...source,
    getKeptBytes,
    signal: cancellation.signal,
  });
  const options = { ...source, destination };
  const guard = new DestinationGuard(options);
  const chain = settings.isContinuous ? new ChainChecker(options) : undefined;
  const scheduler = new BackupScheduler(options, guard, chain);
  const archiver = chain && new LogArchiver({ ...options, guard, scheduler, chain });
  let graceTimer: Disposable | undefined;
  onAbort(signal, () => {
    graceTimer = platform.clock.after(STOP_GRACE_MS, () => cancellation.abort());
  });
  await Promise.all([scheduler.run(signal), archiver?.run(signal)]);
  graceTimer?.[Symbol.dispose]();
}
