import type { JobSupervisor } from "../../../../lib/platform/index.ts";
import { KvorumError } from "../../../../lib/util/errors.ts";
import { type ReconcilePassOptions, Reconciler } from "../host/index.ts";
import { KernelForwarder, type KernelForwarderOptions } from "./kernel-forwarder.ts";
import type { KernelRoute } from "./kernel-rules.ts";

/**
 * The `publish_path` setting, which selects whether the agent or the kernel forwards published
 * ports.
 */
export type PortForwardingMode = "auto" | "agent" | "kernel";

export interface ForwardingPathSelectorOptions extends KernelForwarderOptions {
  readonly jobs: JobSupervisor;
  /** See `ReconcilerOptions.isBestEffort`. */
  readonly isBestEffort?: boolean;
  readonly path: PortForwardingMode;
  /** Leaves the rules in place when the agent stops, so that connections survive a restart. */
  readonly keepRules: boolean;
}

/**
 * Decides which published ports the kernel forwards and which the agent proxies. In `auto` mode,
 * the kernel forwards ports whose tasks are all local, which preserves the client's address. The
 * agent proxies the rest, because it can retry failed connections immediately and record metrics.
 */
export class ForwardingPathSelector implements AsyncDisposable {
  readonly #options: ForwardingPathSelectorOptions;
  readonly #reconciler: Reconciler;
  #kernel: KernelForwarder | undefined;
  /**
   * The routes that the kernel should forward. Until they are known, the rules from a previous run
   * are left unchanged.
   */
  #routes: readonly KernelRoute[] | undefined;
  /** The error message from the last failed attempt to set up iptables forwarding. */
  #unavailable: string | undefined;
  #obstacle: string | undefined;
  #leftoversRemoved = false;

  constructor(options: ForwardingPathSelectorOptions) {
    this.#options = options;
    this.#reconciler = new Reconciler({
      ...options,
      subject: "the rules for published ports",
      reconcile: (pass) => this.#reconcile(pass),
    });
  }

  /** IDs of tasks that the kernel path is still draining. */
  get busy(): readonly string[] {
    return this.#kernel?.busy ?? [];
  }

  /**
   * Returns whether the agent or the kernel forwards a service's published ports, unless the
   * service's labels override the choice.
   */
  async getDefaultPath(): Promise<"agent" | "kernel"> {
    if (this.#options.path !== "kernel" || this.#obstacle !== undefined) return "agent";
    if (this.#kernel === undefined) await this.#reconciler.request();
    return this.#kernel === undefined ? "agent" : "kernel";
  }

  /**
   * Sets the routes that the kernel forwards, and resolves once the iptables rules are written.
   * Kernel support is tested when a port first needs it.
   */
  update(routes: (only: "all" | "local") => readonly KernelRoute[]): Promise<void> {
    const { path } = this.#options;
    this.#routes = path === "agent" ? [] : routes(path === "kernel" ? "all" : "local");
    return this.#reconciler.request();
  }

  /** Makes the agent proxy all ports for the given reason, until it is cleared. */
  setObstacle(reason: string | undefined): void {
    if (reason === this.#obstacle) return;
    this.#obstacle = reason;
    void this.#reconciler.request();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#reconciler[Symbol.asyncDispose]();
    if (this.#kernel === undefined) return;
    this.#kernel[Symbol.dispose]();
    if (!this.#options.keepRules || this.#routes?.length === 0)
      await KernelForwarder.clear(this.#options);
  }

  async #reconcile(pass: ReconcilePassOptions): Promise<boolean> {
    if (this.#obstacle !== undefined && this.#kernel !== undefined) {
      this.#kernel[Symbol.dispose]();
      this.#kernel = undefined;
      this.#leftoversRemoved = false;
    }
    const isNeeded = this.#options.path === "kernel" || (this.#routes?.length ?? 0) > 0;
    // Retry on periodic passes, because IP forwarding may be enabled later, for example when Docker
    // starts.
    if (isNeeded && (this.#unavailable === undefined || pass.verify))
      this.#kernel ??= await this.#openKernel();
    const routes = this.#routes;
    if (routes === undefined) return false;
    if (this.#kernel !== undefined) return this.#kernel.update(routes, pass);
    // Do not clear leftover rules if routes arrived during this pass: the next pass may reuse them.
    if (this.#leftoversRemoved || (routes.length > 0 && this.#unavailable === undefined))
      return false;
    await KernelForwarder.clear(this.#options);
    this.#leftoversRemoved = true;
    return false;
  }

  async #openKernel(): Promise<KernelForwarder | undefined> {
    const { path, logger } = this.#options;
    const ports = path === "kernel" ? "all" : "local";
    try {
      if (this.#obstacle !== undefined) throw new KvorumError("unavailable", this.#obstacle);
      const kernel = await KernelForwarder.open({
        ...this.#options,
        needsConntrack: path === "auto",
      });
      logger.info("Using kernel forwarding for published ports", {
        ports,
        ip_versions: kernel.versions.join(),
      });
      return kernel;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      if (this.#unavailable !== error.message)
        logger.warn("Kernel forwarding is unavailable; the agent will proxy published ports", {
          ports,
          reason: error.message,
        });
      this.#unavailable = error.message;
      return undefined;
    }
  }
}
