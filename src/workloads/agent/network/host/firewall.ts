import type { ProcessRunner } from "../../../../lib/platform/index.ts";
import {
  type IptablesRuleSet,
  type IptablesTables,
  parseIptablesSave,
  planIptablesChanges,
} from "./rule-set.ts";
import { runNetworkCommand } from "./run-command.ts";

export interface FirewallOptions {
  readonly processes: ProcessRunner;
  readonly program: "iptables" | "ip6tables";
  /** Name of a network namespace. Defaults to the agent's own namespace. */
  readonly namespace?: string;
  /** Selects the chains that this instance may rewrite and delete. */
  owns(chain: string): boolean;
}

/**
 * Manages one component's iptables chains for one IP version. Methods reject with code
 * `unavailable` if an iptables command fails.
 */
export class Firewall {
  readonly #options: FirewallOptions;

  constructor(options: FirewallOptions) {
    this.#options = options;
  }

  /** Returns all iptables rules, including those of other programs. */
  async read(): Promise<IptablesTables> {
    return parseIptablesSave(await this.#run([`${this.#options.program}-save`]));
  }

  /**
   * Updates the managed rules to match `desired`, atomically for each table. Pass `actual` to skip
   * reading the current rules. Resolves with whether anything changed.
   */
  async apply(desired: IptablesRuleSet, actual?: IptablesTables): Promise<boolean> {
    const { program, owns } = this.#options;
    const lines = planIptablesChanges(actual ?? (await this.read()), desired, owns);
    if (lines.length === 0) return false;
    await this.#run([`${program}-restore`, "-w", "--noflush"], lines);
    return true;
  }

  #run(command: readonly string[], lines?: readonly string[]): Promise<string> {
    const { processes, namespace } = this.#options;
    const prefix = namespace === undefined ? [] : ["ip", "netns", "exec", namespace];
    return runNetworkCommand(processes, [...prefix, ...command], lines);
  }
}
