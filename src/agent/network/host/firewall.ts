import type { Processes } from "../../../lib/platform/index.ts";
import { parseTables, planRules, type RuleSet, type Tables } from "./rule-set.ts";
import { runTool } from "./run-tool.ts";

export interface FirewallOptions {
  readonly processes: Processes;
  readonly program: "iptables" | "ip6tables";
  /** Name of a network namespace. Defaults to the agent's own namespace. */
  readonly namespace?: string;
  /** Selects the chains that this instance may rewrite and delete. */
  owns(chain: string): boolean;
}

/** One owner's chains for one IP version. Methods reject with `unavailable` if a tool fails. */
export class Firewall {
  readonly #options: FirewallOptions;

  constructor(options: FirewallOptions) {
    this.#options = options;
  }

  /** Returns the rules of all owners. */
  async read(): Promise<Tables> {
    return parseTables(await this.#run([`${this.#options.program}-save`]));
  }

  /**
   * Makes the owner's rules equal to `desired`, atomically for each table. `actual` avoids a second
   * read if the caller has just made one. Resolves with whether anything changed.
   */
  async apply(desired: RuleSet, actual?: Tables): Promise<boolean> {
    const { program, owns } = this.#options;
    const lines = planRules(actual ?? (await this.read()), desired, owns);
    if (lines.length === 0) return false;
    await this.#run([`${program}-restore`, "-w", "--noflush"], lines);
    return true;
  }

  #run(command: readonly string[], lines?: readonly string[]): Promise<string> {
    const { processes, namespace } = this.#options;
    const prefix = namespace === undefined ? [] : ["ip", "netns", "exec", namespace];
    return runTool(processes, [...prefix, ...command], lines);
  }
}
