import { KvorumError } from "../base/errors.ts";
import { KernelPath, type KernelPathOptions } from "./kernel-path.ts";
import type { KernelRoute } from "./kernel-rules.ts";

/** The setting `publish_path`: who forwards connections from published ports to tasks. */
export type TrafficPath = "auto" | "agent" | "kernel";

export interface PathChoiceOptions extends KernelPathOptions {
  readonly path: TrafficPath;
  /** Resolves with whether an earlier agent may have left rules. */
  readonly hadRules: Promise<boolean>;
  /** Called when `hasRules` has changed. */
  readonly onChange: () => void;
}

/**
 * Decides which published ports the kernel forwards; the agent relays the others. `auto` gives the kernel the ports that lead only to tasks of this node, since that keeps
 * the client's address. Other ports stay with the agent, which retries at once and counts connections.
 */
export class PathChoice implements AsyncDisposable {
  readonly #with: PathChoiceOptions;
  #opening: Promise<void> | undefined;
  #kernel: KernelPath | undefined;
  #hasRules = false;
  #closed = false;

  constructor(options: PathChoiceOptions) {
    this.#with = options;
  }

  /** Whether the kernel may have rules of ours. */
  get hasRules(): boolean {
    return this.#hasRules;
  }

  /** Tasks that the kernel sends no new connections, and that may still be answering. */
  get busy(): readonly string[] {
    return this.#kernel?.busy ?? [];
  }

  /** Takes over the rules of an agent that was killed, or removes them. */
  async takeOver(): Promise<void> {
    if (await this.#with.hadRules) await this.#open();
  }

  /** Who forwards the ports of a service without labels. */
  async usual(): Promise<"agent" | "kernel"> {
    if (this.#with.path !== "kernel") return "agent";
    await this.#open();
    return this.#kernel === undefined ? "agent" : "kernel";
  }

  /** Resolves when the kernel has its share of the routes. It is first tried out when a port needs it. */
  async update(routes: (only: "all" | "local") => readonly KernelRoute[]): Promise<void> {
    const { path, hadRules } = this.#with;
    if (path === "agent") return;
    const only = path === "kernel" ? "all" : "local";
    if (this.#opening === undefined && routes(only).length === 0 && !(await hadRules)) return;
    await this.#open();
    await this.#kernel?.update(routes(only));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    await this.#opening;
    if (this.#kernel === undefined) return;
    await this.#kernel[Symbol.asyncDispose]();
    this.#note(false);
  }

  async #open(): Promise<void> {
    if (!this.#closed) this.#opening ??= this.#choose();
    await this.#opening;
  }

  async #choose(): Promise<void> {
    this.#hasRules = await this.#with.hadRules;
    this.#kernel = this.#with.path === "agent" ? undefined : await this.#tryKernel();
    if (this.#kernel === undefined && this.#hasRules) await KernelPath.clear(this.#with);
    this.#note(this.#kernel !== undefined);
  }

  async #tryKernel(): Promise<KernelPath | undefined> {
    const { path, logger } = this.#with;
    const ports = path === "kernel" ? "all" : "local";
    try {
      const kernel = await KernelPath.open({ ...this.#with, needsConntrack: path === "auto" });
      logger.info("The kernel brings connections from published ports to tasks", { ports, ip_versions: kernel.versions.join() });
      return kernel;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      logger.warn("The agent brings connections from published ports to tasks: the kernel cannot", { ports, reason: error.message });
      return undefined;
    }
  }

  #note(hasRules: boolean): void {
    if (hasRules === this.#hasRules) return;
    this.#hasRules = hasRules;
    this.#with.onChange();
  }
}
