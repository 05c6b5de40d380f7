import { KvorumError } from "../../../lib/util/errors.ts";
import { type Pass, Reconciler } from "../host/index.ts";
import { KernelPath, type KernelPathOptions } from "./kernel-path.ts";
import type { KernelRoute } from "./kernel-rules.ts";

/**
 * The `publish_path` setting, which selects whether the agent or the kernel forwards published
 * ports.
 */
export type TrafficPath = "auto" | "agent" | "kernel";

export interface ForwardingPathSelectorOptions extends KernelPathOptions {
  readonly path: TrafficPath;
  /** Leaves the rules in place when the agent stops, so that connections survive a restart. */
  readonly keepRules: boolean;
}

/**
 * Decides which published ports the kernel forwards; the agent relays the others. `auto` gives the
 * kernel the ports that lead only to tasks of this node, since that keeps the client's address.
 * Other ports stay with the agent, which retries at once and counts connections.
 */
export class ForwardingPathSelector implements AsyncDisposable {
  readonly #options: ForwardingPathSelectorOptions;
  readonly #reconciler: Reconciler;
  #kernel: KernelPath | undefined;
  /**
   * The routes that the kernel should forward. Until they are known, the rules of a previous run
   * stay.
   */
  #routes: readonly KernelRoute[] | undefined;
  /** Why the kernel path could not be opened at the last attempt. */
  #unavailable: string | undefined;
  #leftoversRemoved = false;

  constructor(options: ForwardingPathSelectorOptions) {
    this.#options = options;
    const { clock, logger } = options;
    this.#reconciler = new Reconciler({
      clock,
      logger,
      subject: "the rules for published ports",
      reconcile: (pass) => this.#reconcile(pass),
    });
  }

  /** IDs of tasks that the kernel path is still draining. */
  get busy(): readonly string[] {
    return this.#kernel?.busy ?? [];
  }

  /** Returns the forwarding path for a service without labels. */
  async getDefaultPath(): Promise<"agent" | "kernel"> {
    if (this.#options.path !== "kernel") return "agent";
    if (this.#kernel === undefined) await this.#reconciler.request();
    return this.#kernel === undefined ? "agent" : "kernel";
  }

  /**
   * Resolves once the kernel's routes are written. The kernel path is probed when a port first
   * needs it.
   */
  update(routes: (only: "all" | "local") => readonly KernelRoute[]): Promise<void> {
    const { path } = this.#options;
    this.#routes = path === "agent" ? [] : routes(path === "kernel" ? "all" : "local");
    return this.#reconciler.request();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#reconciler[Symbol.asyncDispose]();
    if (this.#kernel === undefined) return;
    this.#kernel[Symbol.dispose]();
    if (!this.#options.keepRules || this.#routes?.length === 0)
      await KernelPath.clear(this.#options);
  }

  async #reconcile(pass: Pass): Promise<boolean> {
    const isNeeded = this.#options.path === "kernel" || (this.#routes?.length ?? 0) > 0;
    // Periodic passes retry: the engine, for example, enables forwarding only when it starts.
    if (isNeeded && (this.#unavailable === undefined || pass.verify))
      this.#kernel ??= await this.#openKernel();
    const routes = this.#routes;
    if (routes === undefined) return false;
    if (this.#kernel !== undefined) return this.#kernel.update(routes, pass);
    // Routes that arrived during this pass get a pass of their own, which may adopt the rules.
    if (this.#leftoversRemoved || (routes.length > 0 && this.#unavailable === undefined))
      return false;
    await KernelPath.clear(this.#options);
    this.#leftoversRemoved = true;
    return false;
  }

  async #openKernel(): Promise<KernelPath | undefined> {
    const { path, logger } = this.#options;
    const ports = path === "kernel" ? "all" : "local";
    try {
      const kernel = await KernelPath.open({ ...this.#options, needsConntrack: path === "auto" });
      logger.info("The kernel brings connections from published ports to tasks", {
        ports,
        ip_versions: kernel.versions.join(),
      });
      return kernel;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      if (this.#unavailable !== error.message)
        logger.warn(
          "The agent brings connections from published ports to tasks: the kernel cannot",
          { ports, reason: error.message },
        );
      this.#unavailable = error.message;
      return undefined;
    }
  }
}
