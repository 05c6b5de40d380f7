import { formatSubnet, parseSubnet } from "../../../../lib/util/net/subnet.ts";

/** Rules by chain name, each as `iptables-save` prints it after `-A CHAIN`. */
export type IptablesChains = ReadonlyMap<string, readonly string[]>;

/** Chains by table name. */
export type IptablesTables = Readonly<Record<string, IptablesChains>>;

/** A single rule in a built-in iptables chain, usually a jump to a managed chain. */
export interface IptablesHook {
  readonly table: string;
  readonly chain: string;
  readonly rule: string;
  /**
   * The existing rule after which the hook is inserted. If the chain does not contain that rule,
   * the hook is inserted at the top.
   */
  readonly after?: string;
}

/** The desired iptables chains and hooks of one component. */
export interface IptablesRuleSet {
  readonly chains: IptablesTables;
  readonly hooks: readonly IptablesHook[];
  /**
   * Selects the chains whose rules are distinct and may be in any order. Such a chain is updated by
   * adding and deleting single rules.
   */
  isUnordered?(chain: string): boolean;
}

export const EMPTY_IPTABLES_RULE_SET: IptablesRuleSet = { chains: {}, hooks: [] };

/** Formats an address or a CIDR block as `iptables-save` does. Returns `undefined` if invalid. */
export function canonicalizeCidr(text: string): string | undefined {
  const subnet = parseSubnet(text);
  return subnet && formatSubnet(subnet);
}

/** Parses the output of `iptables-save`. */
export function parseIptablesSave(saved: string): IptablesTables {
  const tables: Record<string, IptablesChains> = {};
  let chains = new Map<string, string[]>();
  for (const line of saved.split("\n")) {
    if (line.startsWith("*")) {
      chains = new Map();
      tables[line.slice(1).trim()] = chains;
    } else if (line.startsWith(":")) {
      chains.set(line.slice(1, line.indexOf(" ")), []);
    } else {
      const [, chain = "", rule = ""] = /^-A (\S+) ?(.*)$/.exec(line.trimEnd()) ?? [];
      chains.get(chain)?.push(rule);
    }
  }
  return tables;
}

/**
 * Returns the input for `iptables-restore --noflush` that turns `actual` into `desired`, or no
 * lines if they match. Chains that are already correct are not rewritten, which preserves their
 * round-robin position. A chain that is missing from `desired` is deleted only if `owns` returns
 * true for it.
 */
export function planIptablesChanges(
  actual: IptablesTables,
  desired: IptablesRuleSet,
  owns: (chain: string) => boolean,
): readonly string[] {
  const tables = new Set([
    ...Object.keys(desired.chains),
    ...desired.hooks.map(({ table }) => table),
    ...Object.keys(actual),
  ]);
  return [...tables].flatMap((table) => {
    const present: IptablesChains = actual[table] ?? new Map();
    const wanted: IptablesChains = desired.chains[table] ?? new Map();
    const hooks = desired.hooks.filter((hook) => hook.table === table);
    const differing = [...wanted].filter(([chain, rules]) => !sameRules(present.get(chain), rules));
    const isEdited = (chain: string): boolean =>
      present.has(chain) && desired.isUnordered?.(chain) === true;
    const changed = differing.filter(([chain]) => !isEdited(chain));
    const obsolete = [...present.keys()].filter((chain) => owns(chain) && !wanted.has(chain));
    const foreign = new Set(
      [...present.keys(), ...hooks.map(({ chain }) => chain)].filter((chain) => !owns(chain)),
    );
    const lines = [
      // Declaring a chain creates or flushes it.
      ...[...changed.map(([chain]) => chain), ...obsolete].map((chain) => `:${chain} - [0:0]`),
      ...changed.flatMap(([chain, rules]) => rules.map((rule) => `-A ${chain} ${rule}`)),
      ...differing
        .filter(([chain]) => isEdited(chain))
        .flatMap(([chain, rules]) => planRuleEdits(chain, present.get(chain) ?? [], rules)),
      ...[...foreign].flatMap((chain) =>
        planHooks(chain, { rules: present.get(chain) ?? [], hooks, owns }),
      ),
      ...obsolete.map((chain) => `-X ${chain}`),
    ];
    return lines.length === 0 ? [] : [`*${table}`, ...lines, "COMMIT"];
  });
}

function planRuleEdits(
  chain: string,
  actual: readonly string[],
  desired: readonly string[],
): readonly string[] {
  const missing = new Set(desired);
  const surplus = actual.filter((rule) => !missing.delete(rule));
  return [
    ...surplus.map((rule) => `-D ${chain} ${rule}`),
    ...[...missing].map((rule) => `-A ${chain} ${rule}`),
  ];
}

interface HookContext {
  /** The chain's current rules. */
  readonly rules: readonly string[];
  readonly hooks: readonly IptablesHook[];
  owns(chain: string): boolean;
}

/** Inserts missing hooks, and deletes obsolete, duplicated and misplaced ones. */
function planHooks(chain: string, { rules, hooks, owns }: HookContext): readonly string[] {
  const wanted = hooks.filter((hook) => hook.chain === chain);
  const correct = wanted.filter((hook) => isInPlace(hook, rules));
  const isOurs = (rule: string): boolean =>
    owns(/(?:^| )-[jg] (\S+)$/.exec(rule)?.[1] ?? "") || wanted.some((hook) => hook.rule === rule);
  const isStale = (rule: string): boolean =>
    isOurs(rule) && !correct.some((hook) => hook.rule === rule);
  const lines = rules.filter(isStale).map((rule) => `-D ${chain} ${rule}`);
  const remaining = rules.filter((rule) => !isStale(rule));
  for (const { rule, after } of wanted.filter((hook) => !correct.includes(hook))) {
    const index = after === undefined ? 0 : remaining.indexOf(after) + 1;
    remaining.splice(index, 0, rule);
    lines.push(`-I ${chain} ${index + 1} ${rule}`);
  }
  return lines;
}

function isInPlace({ rule, after }: IptablesHook, rules: readonly string[]): boolean {
  const index = rules.indexOf(rule);
  return (
    index >= 0 &&
    index === rules.lastIndexOf(rule) &&
    (after === undefined || rules.indexOf(after) < index)
  );
}

function sameRules(actual: readonly string[] | undefined, desired: readonly string[]): boolean {
  return (
    actual === desired ||
    (actual?.length === desired.length && desired.every((rule, index) => rule === actual[index]))
  );
}
