/** `telemetry.filter_default` and `telemetry.prefix_filter`. */
export interface MetricFilterRules {
  /** Whether a metric that matches no rule is allowed. */
  readonly passByDefault: boolean;
  /** Rules of the form `+prefix` or `-prefix`. Other entries are ignored. */
  readonly rules: readonly string[];
}

/**
 * Filters metrics by prefix. As in Consul, the longest matching prefix wins, and a block rule wins
 * a tie.
 */
export class MetricFilter {
  readonly #passByDefault: boolean;
  readonly #rules: readonly { readonly prefix: string; readonly passes: boolean }[];

  constructor({ passByDefault, rules }: MetricFilterRules) {
    this.#passByDefault = passByDefault;
    this.#rules = rules
      .filter((rule) => /^[+-]./s.test(rule))
      .map((rule) => ({ prefix: rule.slice(1), passes: rule.startsWith("+") }))
      .sort((a, b) => b.prefix.length - a.prefix.length || Number(a.passes) - Number(b.passes));
  }

  /**
   * Reports whether the filter allows a metric. A rule applies if it matches any of the metric's
   * names.
   */
  passes(names: readonly string[]): boolean {
    const rule = this.#rules.find(({ prefix }) => names.some((name) => name.startsWith(prefix)));
    return rule?.passes ?? this.#passByDefault;
  }
}
