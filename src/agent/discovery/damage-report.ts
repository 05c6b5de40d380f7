import { RecurringTask } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { LocalAgentOptions } from "./options.ts";
import type { RegistrationFileStore } from "./registration-files.ts";

const RECHECK_INTERVAL_MS = 10_000;

/**
 * Starts a job that fails while the file of a service or check is damaged. Nothing else would show
 * that its registration has left the catalog.
 */
export function reportDamagedFiles(
  store: RegistrationFileStore,
  { platform, logger }: Pick<LocalAgentOptions, "platform" | "logger">,
): Disposable {
  const task = new RecurringTask({
    clock: platform.clock,
    job: platform.jobs.add({ name: "saved registrations", graceMs: 0 }),
    async run() {
      const [path] = await store.listDamaged();
      if (path === undefined) return;
      throw new KvorumError(
        "corrupt",
        `${path} is damaged, so a service or check is missing. Register it again, or delete the file`,
      );
    },
    pauseMs: () => RECHECK_INTERVAL_MS,
    failed: (error) => logger.debug("A registration is missing", { error }),
  });
  task.next(0);
  return task;
}
