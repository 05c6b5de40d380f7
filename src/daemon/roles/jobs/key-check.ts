import { DataEncryption } from "../../../cluster/storage/index.ts";
import {
  getDelayUntilNextPeriodMs,
  type Platform,
  RecurringTask,
} from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { RuntimeConfig } from "../../config/index.ts";

const KEY_CHECK_INTERVAL_MS = 10_000;

const KEY_CHECK_JOB = { name: "data key check", problem: "encryption-failing" } as const;

/** Starts a job that fails after a failed key rotation, or while the key file is unusable. */
export function startKeyCheck(
  encryption: Pick<DataEncryption, "rotationError">,
  platform: Pick<Platform, "clock" | "files" | "jobs" | "log">,
  getConfig: () => Pick<RuntimeConfig, "dataDir" | "dataKeyFile">,
): Disposable {
  const { clock, jobs, log } = platform;
  const pauseMs = (): number => getDelayUntilNextPeriodMs(clock.now(), KEY_CHECK_INTERVAL_MS);
  const task = new RecurringTask({
    clock,
    job: jobs.add({ ...KEY_CHECK_JOB, graceMs: 0 }),
    async run() {
      const { dataDir: directory, dataKeyFile: keyFile } = getConfig();
      if (keyFile !== "" && directory !== "")
        await DataEncryption.open({ platform, directory, keyFile });
      if (encryption.rotationError !== undefined)
        throw new KvorumError("disk", encryption.rotationError);
    },
    pauseMs,
    failed: (error) => log.logger.debug("The data key is unusable", { error }),
  });
  task.next(pauseMs());
  return task;
}
