// Detects unclean stops with a file that exists while a server runs, and that a clean stop deletes.

import { join } from "node:path";
import type { Platform } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";

const MAX_RECORDED_RESTARTS = 100;

interface RunMarker extends AsyncDisposable {
  /** The times of the starts after an unclean stop, since the last clean one, oldest first. */
  readonly uncleanRestarts: readonly number[];
  /** Writes the file in the background. A start that fails before this changes nothing. */
  markStarted(): void;
}

/** Reads the last run's file. Errors are only logged, because they must not stop the server. */
export async function createRunMarker(
  dataDir: string,
  { clock, files, log }: Pick<Platform, "clock" | "files" | "log">,
  isCleanStop: () => boolean,
): Promise<RunMarker> {
  const path = join(dataDir, "raft", "running");
  const warn = (error: unknown): undefined => {
    crashOnBug(error);
    log.logger.warn("Failed to access the record of unclean stops", { error });
  };
  const stored = await files.read(path).catch(warn);
  const earlier = String(stored ?? "").match(/\d+/g) ?? [];
  const times = stored === undefined ? [] : [...earlier.map(Number), Math.floor(clock.wall())];
  const uncleanRestarts = times.slice(-MAX_RECORDED_RESTARTS);
  let written: Promise<void> | undefined;
  return {
    uncleanRestarts,
    markStarted() {
      written = files.replace(path, Buffer.from(`${uncleanRestarts.join(" ")}\n`)).catch(warn);
    },
    async [Symbol.asyncDispose]() {
      if (written === undefined) return;
      await written;
      if (isCleanStop()) await files.remove(path).catch(warn);
    },
  };
}
