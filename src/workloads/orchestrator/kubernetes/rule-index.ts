import { type Explanation, explain, quote, type SentenceCode } from "../../../model/index.ts";
import {
  getRouteTenant,
  getRulePriority,
  type RouteRule,
  type RouteSpec,
} from "../../../model/workload/index.ts";
import { compareRoutes, isCanaryRoute } from "../routing/route-order.ts";

/** A stored route, or the route of a service's labels with the ID and age of that service. */
export interface IndexedRoute {
  readonly id: string;
  readonly createIndex: number;
  readonly spec: RouteSpec;
}

interface Contender {
  readonly route: IndexedRoute;
  readonly isClosed: boolean;
  readonly priority: number;
}

/** Finds the rules that get no requests, because another route has the same host and path. */
export class RuleIndex {
  /** The routes that have each rule, by `getRuleKey` and route ID. */
  readonly #contenders = new Map<string, Map<string, Contender>>();
  readonly #onChange: (key: string) => void;

  constructor(onChange: (key: string) => void) {
    this.#onChange = onChange;
  }

  replace(before: IndexedRoute | undefined, after: IndexedRoute | undefined): void {
    for (const key of before?.spec.Rules.map(getRuleKey) ?? []) {
      const contenders = this.#contenders.get(key);
      contenders?.delete(before?.id ?? "");
      if (contenders?.size === 0) this.#contenders.delete(key);
      this.#onChange(key);
    }
    if (after === undefined) return;
    for (const rule of after.spec.Rules) {
      const key = getRuleKey(rule);
      const contenders = this.#contenders.get(key) ?? new Map<string, Contender>();
      const isClosed = rule.Options?.Closed !== undefined;
      const priority = getRulePriority(rule.Options);
      if (priority > (contenders.get(after.id)?.priority ?? -1))
        contenders.set(after.id, { route: after, isClosed, priority });
      this.#contenders.set(key, contenders);
      this.#onChange(key);
    }
  }

  /**
   * Returns why a rule of an indexed route has no effect, or `undefined` if it has. The text names
   * no route of another tenant.
   */
  explainShadowing({ id, spec }: IndexedRoute, rule: RouteRule): Explanation | undefined {
    let winner: Contender | undefined;
    for (const contender of this.#contenders.get(getRuleKey(rule))?.values() ?? [])
      if (winner === undefined || precedes(contender, winner)) winner = contender;
    if (winner === undefined || winner.route.id === id) return undefined;
    const isSameTenant = getRouteTenant(winner.route.spec) === getRouteTenant(spec);
    const name = isSameTenant ? winner.route.spec.Name : "";
    const address = `${rule.Host}${rule.Path}`;
    const reason = explain(getShadowingCode(winner, spec, rule), { rule: address, name });
    if (isSameTenant && rule.Match !== "default") return reason;
    // These variants of the sentences have no translation.
    let text = reason.Text;
    if (!isSameTenant) text = text.replace("the route ", "another tenant's route");
    if (rule.Match === "default") text = text.replace(`rule for ${address}`, "default backend");
    return quote(text);
  }
}

function getShadowingCode(
  winner: Contender,
  spec: RouteSpec,
  rule: RouteRule,
): Extract<SentenceCode, `rule-${string}`> {
  if (winner.isClosed) return "rule-behind-closed";
  if (isCanaryRoute(spec)) return "rule-of-canary";
  const isRestricted = winner.priority > getRulePriority(rule.Options);
  return isRestricted ? "rule-behind-restricted" : "rule-behind-older";
}

/** Returns a key that is equal for rules that match the same requests. */
export function getRuleKey({
  Host,
  Path,
  Match,
}: Pick<RouteRule, "Host" | "Path" | "Match">): string {
  const path = (Match === "prefix" ? `${Path}/` : Path).replace(/\/{2,}/g, "/");
  return `${Match} ${Host.toLowerCase()}${path}`;
}

/** Orders equal rules as the resolver and the proxy do. */
function precedes(a: Contender, b: Contender): boolean {
  if (a.priority !== b.priority) return a.priority > b.priority;
  const order = compareRoutes(a.route, b.route);
  return order === 0 ? a.route.id < b.route.id : order < 0;
}
