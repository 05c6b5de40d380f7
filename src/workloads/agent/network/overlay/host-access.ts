import type { ProcessRunner } from "../../../../lib/platform/index.ts";
import {
  EMPTY_IPTABLES_RULE_SET,
  Firewall,
  type IptablesRuleSet,
  runNetworkCommand,
} from "../host/index.ts";
import { EXIT_ADDRESS, HOST_LINK_PREFIX } from "./names.ts";

/** The routing table with the routes through the node's links. The number spells `KV` in ASCII. */
export const HOST_LINK_TABLE = 0x4b56;
/** Priorities of the routing rules. Both precede the rule for the main table. */
const PRIORITIES = { hostRoutes: HOST_LINK_TABLE, links: HOST_LINK_TABLE + 1 };
const IN_CHAIN = "KVORUM-LINK-IN";
const OUT_CHAIN = "KVORUM-LINK-OUT";
const EXIT_CHAIN = "KVORUM-LINK-EXIT";
const ALLOW_ESTABLISHED = "-m conntrack --ctstate RELATED,ESTABLISHED -j RETURN";

/** The node's link to one overlay network. */
export interface HostLink {
  readonly device: string;
  /** The IPv4 subnets behind the link. */
  readonly subnets: readonly string[];
  /** Whether every local user may connect through the link. */
  readonly isOpenToUsers: boolean;
}

/**
 * Limits the node's links to connections that root or the agent's user opens on this node.
 *
 * Routing rules hide the links' routes from other users and from forwarded packets. They do not
 * depend on the firewall, so a flush opens nothing. The firewall also stops sockets that are bound
 * to a link's device, which need no route. Methods reject with code `unavailable`.
 */
export class HostLinkAccess {
  readonly #processes: ProcessRunner;
  readonly #firewall: Firewall;
  readonly #userIds: readonly number[];

  /** `userId` is the agent's user. */
  constructor(processes: ProcessRunner, userId: number) {
    this.#processes = processes;
    this.#userIds = [...new Set([0, userId])];
    const owns = (chain: string): boolean => [IN_CHAIN, OUT_CHAIN, EXIT_CHAIN].includes(chain);
    this.#firewall = new Firewall({ processes, program: "iptables", owns });
  }

  /** Updates the routing rules. Resolves with whether anything changed. */
  async applyRoutingRules(links: readonly HostLink[]): Promise<boolean> {
    const listed = await runNetworkCommand(this.#processes, ["ip", "-4", "rule", "show"]);
    const actual = [...listed.matchAll(/^(\d+):\s+(.*\S)/gm)]
      .filter(([, priority]) => Object.values(PRIORITIES).includes(Number(priority)))
      .map(([, priority, rule]) => `pref ${priority} ${rule}`);
    const desired = new Set(links.flatMap((link) => buildRoutingRules(link, this.#userIds)));
    const lines = [
      ...actual.filter((rule) => !desired.has(rule)).map((rule) => `rule del ${rule}`),
      ...[...desired].filter((rule) => !actual.includes(rule)).map((rule) => `rule add ${rule}`),
    ];
    if (lines.length > 0)
      await runNetworkCommand(this.#processes, ["ip", "-4", "-batch", "-"], lines);
    return lines.length > 0;
  }

  /** Updates the firewall. Resolves with whether anything changed. */
  applyFirewallRules(links: readonly HostLink[]): Promise<boolean> {
    return this.#firewall.apply(
      links.length === 0 ? EMPTY_IPTABLES_RULE_SET : buildFirewallRules(links, this.#userIds),
    );
  }
}

/** Returns the rules as `ip rule show` prints them. */
function buildRoutingRules(
  { subnets, isOpenToUsers }: HostLink,
  userIds: readonly number[],
): readonly string[] {
  const senders = isOpenToUsers ? ["iif lo"] : userIds.map((id) => `iif lo uidrange ${id}-${id}`);
  return subnets.flatMap((subnet) => {
    const shorter = Number(subnet.split("/")[1]) - 1;
    return [
      // A route of the host to the same subnet, or to a part of it, takes precedence.
      `pref ${PRIORITIES.hostRoutes} from all to ${subnet} lookup main suppress_prefixlength ${shorter}`,
      ...senders.map(
        (sender) =>
          `pref ${PRIORITIES.links} from all to ${subnet} ${sender} lookup ${HOST_LINK_TABLE}`,
      ),
    ];
  });
}

/** Builds rules for the mangle table, which runs before the engine's rules accept a packet. */
function buildFirewallRules(
  links: readonly HostLink[],
  userIds: readonly number[],
): IptablesRuleSet {
  const allowed = [
    ...userIds.map((id) => `-m owner --uid-owner ${id} -j RETURN`),
    ...links
      .filter(({ isOpenToUsers }) => isOpenToUsers)
      .map(({ device }) => `-o ${device} -m owner --socket-exists -j RETURN`),
  ];
  // Only the pod network is open to users, and only its cluster IPs have backends outside it.
  const exits = links.filter(({ isOpenToUsers }) => isOpenToUsers);
  const outgoing = exits.map(({ device }) => `-s ${EXIT_ADDRESS}/32 -i ${device}`);
  const replies = exits.map(({ device }) => `-d ${EXIT_ADDRESS}/32 -o ${device}`);
  const filter = new Map([
    [EXIT_CHAIN, [...outgoing, ...replies].map((one) => `${one} -j ACCEPT`)],
  ]);
  const nat = new Map([[EXIT_CHAIN, [`-s ${EXIT_ADDRESS}/32 -j MASQUERADE`]]]);
  const exitHooks = [
    { table: "filter", chain: "FORWARD", rule: `-j ${EXIT_CHAIN}`, after: "-j DOCKER-USER" },
    { table: "nat", chain: "POSTROUTING", rule: `-j ${EXIT_CHAIN}` },
  ];
  const mangle = new Map([
    [IN_CHAIN, [ALLOW_ESTABLISHED, ...outgoing.map((one) => `${one} -j RETURN`), "-j DROP"]],
    [OUT_CHAIN, [ALLOW_ESTABLISHED, ...allowed, "-j DROP"]],
  ]);
  return {
    chains: { mangle, ...(exits.length > 0 && { filter, nat }) },
    hooks: [
      ...(exits.length > 0 ? exitHooks : []),
      { table: "mangle", chain: "PREROUTING", rule: `-i ${HOST_LINK_PREFIX}+ -j ${IN_CHAIN}` },
      { table: "mangle", chain: "POSTROUTING", rule: `-o ${HOST_LINK_PREFIX}+ -j ${OUT_CHAIN}` },
    ],
  };
}
