import { join } from "node:path";
import { onClockJump, type Platform, RecurringTask } from "../../../lib/platform/index.ts";
import { formatDurationMs } from "../../../lib/util/duration.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { isImplausiblyOld } from "../../../lib/util/wall-time.ts";
import type { RuntimeConfig } from "../../config/index.ts";

/**
 * Interval at which a server writes its last-seen timestamp to disk. The interval is much shorter
 * than `server_rejoin_age_max`.
 */
const LAST_SEEN_UPDATE_INTERVAL_MS = 10 * 60_000;

/**
 * Rejects with code `config` if this server has been stopped for longer than
 * `server_rejoin_age_max`. Otherwise, periodically writes the current time to the data directory
 * until the returned object is disposed.
 */
export async function enforceMaxRejoinAge(
  { dataDir, serverRejoinAgeMaxMs }: Pick<RuntimeConfig, "dataDir" | "serverRejoinAgeMaxMs">,
  { clock, files, jobs, log }: Pick<Platform, "clock" | "jobs" | "files" | "log">,
): Promise<Disposable> {
  const path = join(dataDir, "raft", "last-seen");
  const isEnabled = serverRejoinAgeMaxMs > 0;
  const stored = isEnabled ? await files.read(path) : undefined;
  const now = clock.wall();
  const lastSeen = stored === undefined ? now : Number(String(stored));
  if (now - lastSeen > serverRejoinAgeMaxMs && !isImplausiblyOld(lastSeen, now))
    throw new KvorumError(
      "config",
      `Refusing to rejoin the cluster: this server was stopped for longer than server_rejoin_age_max (${formatDurationMs(serverRejoinAgeMaxMs)}). Empty its data directory, or delete "${path}" to start it anyway. If the clock is wrong, correct it instead`,
    );
  const record = (): Promise<void> =>
    files.replace(path, Buffer.from(String(Math.floor(clock.wall()))));
  // If the setting is disabled, delete the recorded timestamp. It would become stale and prevent
  // the server from starting when the setting is enabled again.
  await (isEnabled ? record() : files.remove(path));
  if (!isEnabled) return { [Symbol.dispose]: () => undefined };
  const task = new RecurringTask({
    clock,
    job: jobs.add({ name: "last-seen record" }),
    run: record,
    pauseMs: () => LAST_SEEN_UPDATE_INTERVAL_MS,
    failed: (error) => log.logger.warn("Failed to record that the server is running", { error }),
  });
  task.next(LAST_SEEN_UPDATE_INTERVAL_MS);
  const jumps = onClockJump(clock, () => task.next(0));
  return {
    [Symbol.dispose]: () => {
      jumps[Symbol.dispose]();
      task[Symbol.dispose]();
    },
  };
}
