// Docker does not restore its iptables rules after a firewall reload. Until it is restarted, these
// rules replace the ones that let containers reach other hosts.

import type { Logger, RealPlatform } from "../../../../lib/platform/index.ts";
import { ignoreOperationalError, KvorumError } from "../../../../lib/util/errors.ts";
import {
  EMPTY_IPTABLES_RULE_SET,
  Firewall,
  type IptablesRuleSet,
  type IptablesTables,
  Reconciler,
} from "../host/index.ts";

const CHAIN = "KVORUM-OUTBOUND";
const USER_JUMP = "-j DOCKER-USER";
const DOCKER_JUMP = /-j DOCKER(-FORWARD)?$/;
/** Docker has one such rule for each bridge that is not internal. */
const MASQUERADE_RULE = /^-s \S+ ! -o (docker0|docker_gwbridge|br-[0-9a-f]{12}) -j MASQUERADE$/;
const BRIDGE_PATTERNS = ["docker+", "br-+"];

interface OutboundRuleKeeperOptions extends Pick<RealPlatform, "clock" | "jobs" | "processes"> {
  readonly logger: Logger;
  readonly hasTasks: () => boolean;
}

/**
 * Remembers Docker's NAT rules, and replaces them while they are missing. It adds no rules on a host
 * where Docker has had none. The replacements stay when the agent stops.
 */
export class OutboundRuleKeeper implements AsyncDisposable {
  readonly #options: OutboundRuleKeeperOptions;
  readonly #firewall: Firewall;
  readonly #reconciler: Reconciler;
  /** Docker's rules as of the last pass that found them. */
  #natRules: readonly string[] = [];
  #state: "unknown" | "intact" | "replaced" = "unknown";

  constructor(options: OutboundRuleKeeperOptions) {
    const { processes } = options;
    this.#options = options;
    this.#firewall = new Firewall({
      processes,
      program: "iptables",
      owns: (chain) => chain === CHAIN,
    });
    this.#reconciler = new Reconciler({
      ...options,
      subject: "Docker's rules",
      reconcile: () => this.#reconcile(),
    });
    void this.#reconciler.request();
  }

  /** Stops, and removes the replacements. */
  async clear(): Promise<void> {
    await this[Symbol.asyncDispose]();
    await this.#firewall.apply(EMPTY_IPTABLES_RULE_SET).catch(ignoreOperationalError);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#reconciler[Symbol.asyncDispose]();
  }

  async #reconcile(): Promise<boolean> {
    if (this.#state === "intact" && !this.#options.hasTasks()) return false;
    const actual = await this.#firewall.read();
    const isIntact = hasDockerRules(actual);
    if (isIntact) this.#natRules = listNatRules(actual, "POSTROUTING");
    // After a restart of the agent, recover the rules from the replacements that it left behind.
    else if (this.#state === "unknown") this.#natRules = listNatRules(actual, CHAIN);
    if (isIntact || this.#natRules.length === 0) {
      await this.#firewall.apply(EMPTY_IPTABLES_RULE_SET, actual);
      this.#state = "intact";
      return false;
    }
    this.#state = "replaced";
    await this.#firewall.apply(buildReplacements(this.#natRules, actual), actual);
    // Docker also needs its rules to isolate bridges, and to publish the ports of new containers.
    throw new KvorumError(
      "unavailable",
      "They were deleted from the firewall, and only outbound traffic is restored. Restart Docker",
    );
  }
}

function hasDockerRules({ nat, filter }: IptablesTables): boolean {
  const chains = [nat?.get("PREROUTING"), filter?.get("FORWARD")];
  return chains.every((rules) => rules?.some((rule) => DOCKER_JUMP.test(rule)));
}

function listNatRules({ nat }: IptablesTables, chain: string): readonly string[] {
  return nat?.get(chain)?.filter((rule) => MASQUERADE_RULE.test(rule)) ?? [];
}

/**
 * Builds rules that accept the same traffic as Docker's: packets that `DOCKER-USER` allows, and
 * that are not addressed to another bridge.
 */
function buildReplacements(
  natRules: readonly string[],
  { filter }: IptablesTables,
): IptablesRuleSet {
  const bridges = natRules.flatMap((rule) => MASQUERADE_RULE.exec(rule)?.[1] ?? []);
  const lacksUserJump = filter?.has("DOCKER-USER") && !filter.get("FORWARD")?.includes(USER_JUMP);
  const forwarding = [
    ...(lacksUserJump ? [USER_JUMP] : []),
    ...bridges.map((bridge) => `-o ${bridge} -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT`),
    ...BRIDGE_PATTERNS.map((pattern) => `-o ${pattern} -j RETURN`),
    ...bridges.map((bridge) => `-i ${bridge} -j ACCEPT`),
  ];
  return {
    chains: { nat: new Map([[CHAIN, natRules]]), filter: new Map([[CHAIN, forwarding]]) },
    hooks: [
      { table: "nat", chain: "POSTROUTING", rule: `-j ${CHAIN}` },
      { table: "filter", chain: "FORWARD", rule: `-j ${CHAIN}`, after: USER_JUMP },
    ],
  };
}
