import { rename, rm, symlink, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { LAST_ADVERTISE_ADDRESS_FILE, type RuntimeConfig } from "../daemon/config/index.ts";
import type { Logger } from "../lib/platform/index.ts";
import { getErrorMessage } from "../lib/util/errors.ts";
import type { Terminal } from "./command.ts";

/** Writes the small state files that the agent's next run and its systemd units read. */
export class AgentStateFileWriter {
  /** Runtime directory, set by the packaged systemd unit. */
  readonly #runtimeDir: string | undefined;
  readonly #logger: Logger;

  constructor(env: Terminal["env"], logger: Logger) {
    this.#runtimeDir = env["KVORUM_RUNTIME_DIR"] || undefined;
    this.#logger = logger;
  }

  /**
   * Saves an auto-detected advertise address, and creates a symlink to the data directory for the
   * systemd unit that manages tasks.
   */
  async recordStart({ dataDir, bindAddr, advertiseAddr }: RuntimeConfig): Promise<void> {
    if (dataDir === "") return;
    if (bindAddr === "0.0.0.0") {
      await this.#replace(join(dataDir, LAST_ADVERTISE_ADDRESS_FILE), (path) =>
        writeFile(path, `${advertiseAddr}\n`, { mode: 0o600, flush: true }),
      );
    }
    if (this.#runtimeDir !== undefined)
      await this.#replace(join(this.#runtimeDir, "data"), (path) =>
        symlink(resolve(dataDir), path),
      );
  }

  /** Reports the result of a reload to `systemctl reload`. The file is empty on success. */
  async recordReload(error: unknown): Promise<void> {
    if (this.#runtimeDir === undefined) return;
    const text =
      error === undefined ? "" : `Cannot reload the configuration: ${getErrorMessage(error)}\n`;
    await this.#replace(join(this.#runtimeDir, "reload-result"), (path) =>
      writeFile(path, text, { mode: 0o600 }),
    );
  }

  /**
   * Replaces a file atomically. Errors are logged rather than thrown, because the agent can run
   * without these files.
   */
  async #replace(path: string, create: (temporary: string) => Promise<void>): Promise<void> {
    const temporary = `${path}.new`;
    try {
      await rm(temporary, { force: true });
      await create(temporary);
      await rename(temporary, path);
    } catch (error) {
      this.#logger.warn("Cannot write a file", { path, error });
    }
  }
}
