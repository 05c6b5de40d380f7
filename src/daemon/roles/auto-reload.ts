import { createHash } from "node:crypto";
import { type Platform, sleepUnlessAborted } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import type { RuntimeConfig } from "../config/index.ts";
import { loadCaCertificates, loadKeyPair } from "./https.ts";

/** How often `auto_reload_config` reads the configuration and its TLS files. */
const AUTO_RELOAD_INTERVAL_MS = 1_000;

export interface AutoReloadOptions {
  readonly platform: Pick<Platform, "clock" | "files" | "jobs" | "log">;
  readonly readConfig: () => Promise<RuntimeConfig>;
  readonly reload: () => Promise<unknown>;
}

/**
 * Reloads the configuration whenever the configuration files or TLS files change
 * (`auto_reload_config`). Changes are detected by comparing file contents, which also works if a
 * file is replaced by a rename or is the target of a symbolic link.
 */
export async function runAutoReload(
  options: AutoReloadOptions,
  signal: AbortSignal,
): Promise<void> {
  const { clock, log } = options.platform;
  const job = options.platform.jobs.add({ name: "configuration watch", signal });
  let applied = await readFingerprint(options);
  let previous = applied;
  for (;;) {
    await sleepUnlessAborted(clock, AUTO_RELOAD_INTERVAL_MS, signal);
    if (signal.aborted) return;
    const current = await job.run(() => readFingerprint(options));
    // Wait until the files are stable, since a certificate and its key are written separately.
    const isDue = current === previous && current !== applied;
    previous = current;
    if (!isDue) continue;
    applied = current;
    try {
      await options.reload();
    } catch (error) {
      crashOnBug(error);
      log.logger.error("Failed to reload the changed configuration", { error });
    }
  }
}

/**
 * Returns a hash of the configuration and its TLS files, or the error message if they cannot be
 * read.
 */
async function readFingerprint({ readConfig, platform }: AutoReloadOptions): Promise<string> {
  try {
    const { merged, tls } = await readConfig();
    const hash = createHash("sha256").update(JSON.stringify(merged));
    for (const files of [tls, tls.https]) {
      const pair = await loadKeyPair(files, platform.files);
      const authorities = await loadCaCertificates(files, platform.files);
      for (const pem of [pair?.cert ?? "", pair?.key ?? "", ...authorities]) hash.update(pem);
    }
    return hash.digest("hex");
  } catch (error) {
    crashOnBug(error);
    return getErrorMessage(error);
  }
}
