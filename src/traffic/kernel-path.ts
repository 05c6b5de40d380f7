import { inBackground } from "../base/background.ts";
import { KvorumError, messageOf } from "../base/errors.ts";
import type { Clock, Logger, Network, Processes } from "../platform/index.ts";
import { Conntrack } from "./conntrack.ts";
import { KernelDrain } from "./kernel-drain.ts";
import { FAMILIES, type Family, type KernelRoute } from "./kernel-rules.ts";
import { KernelTables } from "./kernel-tables.ts";
import { RETRY_MAX_MS } from "./limits.ts";
import { ignoreFailure } from "./run-tool.ts";

export interface KernelPathOptions {
  readonly clock: Clock;
  readonly network: Network;
  readonly processes: Processes;
  readonly logger: Logger;
  /** Refuse to work without the program `conntrack`, since requests can be lost then. */
  readonly needsConntrack?: boolean;
}

/**
 * Has the kernel bring connections of other machines to tasks, by iptables: faster than the agent, which sees nothing of them. So none is
 * counted. The agent's own ports stay open below: for clients on this node, and while there is no task.
 */
export class KernelPath implements AsyncDisposable {
  readonly #with: KernelPathOptions;
  readonly #families: readonly { readonly tables: KernelTables; readonly drain: KernelDrain }[];
  readonly #conntrack: Conntrack | undefined;
  #again: Disposable | undefined;
  #next: readonly KernelRoute[] | undefined;
  #writing: Promise<void> | undefined;
  #closed = false;

  private constructor(options: KernelPathOptions, all: readonly KernelTables[], conntrack: Conntrack | undefined) {
    this.#with = options;
    this.#families = all.map((tables) => ({ tables, drain: new KernelDrain(tables.family, { ...options, conntrack }) }));
    this.#conntrack = conntrack;
  }

  /**
   * For the versions of IP for which the kernel does it. Rejects with `unavailable` where there is none, or not for this process. What an agent left that was killed
   * holds until the first update.
   */
  static async open(options: KernelPathOptions): Promise<KernelPath> {
    const conntrack = await Conntrack.open(options.processes);
    if (conntrack === undefined && options.needsConntrack === true) throw new KvorumError("unavailable", "install conntrack and run the agent as root");
    const tables: KernelTables[] = [];
    let fault: KvorumError | undefined;
    for (const family of FAMILIES) {
      const table = new KernelTables(family, options);
      try {
        await table.probe();
        tables.push(table);
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        options.logger.debug("The kernel does not bring connections to tasks", { ip_version: family.version, reason: error.message });
        fault ??= error;
      }
    }
    if (tables.length === 0 && fault !== undefined) throw fault;
    if (conntrack === undefined) options.logger.warn("Requests to published ports may be lost when tasks stop: install conntrack");
    return new KernelPath(options, tables, conntrack);
  }

  /** Takes away what an agent left that was killed. */
  static async clear(options: KernelPathOptions): Promise<void> {
    const conntrack = await Conntrack.open(options.processes);
    for (const family of FAMILIES) {
      await new KernelTables(family, options).remove().catch(ignoreFailure); // the kernel may lack this version of IP
      await conntrack?.releaseUdp(family);
    }
  }

  /** Versions of IP whose connections go this way. */
  get versions(): readonly Family["version"][] {
    return this.#families.map(({ tables }) => tables.family.version);
  }

  /** Tasks that get no new connections and may still be answering. */
  get busy(): readonly string[] {
    return this.#families.flatMap(({ drain }) => drain.busy);
  }

  /** Resolves when these rules, or later ones, hold. */
  async update(routes: readonly KernelRoute[]): Promise<void> {
    // Without conntrack a UDP client would stay with a task that is gone.
    this.#next = this.#conntrack === undefined ? routes.filter(({ protocol }) => protocol === "tcp") : routes;
    this.#writing ??= this.#writeAll();
    await this.#writing;
  }

  /** Takes all rules away. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    await this.#writing;
    this.#again?.[Symbol.dispose]();
    for (const { tables, drain } of this.#families) {
      drain[Symbol.dispose]();
      await tables.remove();
      await this.#conntrack?.releaseUdp(tables.family);
    }
  }

  async #writeAll(): Promise<void> {
    const { clock, logger } = this.#with;
    while (this.#next !== undefined && !this.#closed) {
      const routes = this.#next;
      this.#next = undefined;
      this.#again?.[Symbol.dispose]();
      try {
        for (const { tables, drain } of this.#families) drain.update(await tables.write(routes));
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        logger.error("Cannot tell the kernel where tasks are; trying again", { error: error.message });
        this.#again = clock.after(RETRY_MAX_MS, () =>
          inBackground(this.update(routes), (fault) => logger.error("Cannot write rules", { error: messageOf(fault) })),
        );
      }
    }
    this.#writing = undefined;
  }
}
