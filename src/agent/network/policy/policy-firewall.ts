import {
  type Firewall,
  type IptablesRuleSet,
  type IptablesTables,
  planIptablesChanges,
} from "../host/index.ts";
import { isPolicyChain } from "./chains.ts";

/** Writes rule sets to a firewall, and reads the kernel's rules only when asked to verify them. */
export class PolicyFirewall {
  readonly #firewall: Pick<Firewall, "apply">;
  /** The rules as last written; `undefined` before the first write and after a failed one. */
  #written: IptablesTables | undefined;
  /** Whether this run of the agent has written rules that it has not removed since. */
  #hasRules = false;

  constructor(firewall: Pick<Firewall, "apply">) {
    this.#firewall = firewall;
  }

  /**
   * Applies the rules. Returns true if it restored rules that another program had changed. Fails
   * with code `unavailable`.
   */
  async apply(desired: IptablesRuleSet, verify: boolean): Promise<boolean> {
    const isEmpty = desired.hooks.length === 0;
    const before = this.#written;
    const assumed = verify && !isEmpty ? undefined : before;
    this.#written = undefined;
    let changed = false;
    try {
      changed = await this.#firewall.apply(desired, assumed);
    } catch (error) {
      // An agent without access to the firewall cannot have left rules there.
      if (!isEmpty || this.#hasRules) throw error;
    }
    this.#hasRules = !isEmpty;
    const hooks = desired.hooks.map(({ chain, rule }) => [chain, [rule]] as const);
    this.#written = { mangle: new Map([...(desired.chains["mangle"] ?? []), ...hooks]) };
    // A container that stops changes the desired rules before its own pass is requested.
    return changed && planIptablesChanges(before ?? {}, desired, isPolicyChain).length === 0;
  }
}
