// IDs, indexes and addresses differ from run to run, so they cannot be compared literally. In an
// actual response, each such value is wrapped in delimiters, forming a marker. In a recorded
// response, the value is replaced with a numbered placeholder such as `<uuid:2>`, called a symbol.
//
// During a comparison, each symbol is bound to the first value that it matches. Later occurrences
// of the symbol must match the same value.
import { mapStrings } from "./json.ts";

const MARKER = /\uE000([\w/]+)=([^\uE001]*)\uE001/g;
const SYMBOL = /<((?:idx|uuid|hash|id|hex|digest|secret|key|addr|ver)(?:\/12)?):(\d+|old)>/g;

/**
 * Wraps a run-specific value in delimiters, so that it is not compared literally. `kind` is the
 * value's type. Raft indexes (`idx`) and Swarm object versions (`ver`) are compared by relative
 * order, and other kinds by equality. The suffix `/12` means that the value is truncated to 12
 * characters.
 */
export function mark(kind: string, value: string | number): string {
  return `\uE000${kind}=${value}\uE001`;
}

export function hasMarker(text: string): boolean {
  return text.includes("\uE000");
}

/**
 * Replaces run-specific values and their numbered placeholders with `<KIND>`, so that text from
 * different runs compares equal.
 */
export function eraseText(text: string): string {
  return text.replace(MARKER, "<$1>").replace(SYMBOL, "<$1>");
}

export function erase(value: unknown): unknown {
  return mapStrings(value, eraseText);
}

/**
 * Prepares a scenario's responses for recording, by replacing each run-specific value with a
 * numbered placeholder such as `<uuid:2>`.
 */
export function assignSymbols(observations: readonly unknown[], baseIndex: number): unknown[] {
  const series = new Map<string, string[]>();
  const locate = (kind: string, value: string): [string[], string] => {
    const [object, version = ""] = value.split(":");
    const name = kind === "ver" ? `ver ${object}` : longKind(kind);
    const values = series.get(name) ?? [];
    series.set(name, values);
    return [values, kind === "ver" ? version : value];
  };
  const isOld = (kind: string, value: string): boolean =>
    kind === "idx" && Number(value) <= baseIndex;

  for (const [, kind = "", value = ""] of JSON.stringify(observations).matchAll(MARKER)) {
    const [values, member] = locate(kind, value);
    if (!isOld(kind, value) && !values.includes(member)) values.push(member);
    if (kind === "idx" || kind === "ver") values.sort((a, b) => Number(a) - Number(b));
  }
  const toSymbol = (_marker: string, kind: string, value: string): string => {
    const [values, member] = locate(kind, value);
    return `<${kind}:${isOld(kind, value) ? "old" : values.indexOf(member) + 1}>`;
  };
  return observations.map((item) => mapStrings(item, (text) => text.replace(MARKER, toSymbol)));
}

interface Binding {
  readonly kind: string;
  readonly symbol: string;
  readonly value: string;
}

/**
 * Maps the placeholders in a recording, such as `<uuid:2>`, to the actual values in the current
 * run.
 */
export class Bindings {
  readonly #bindings: Binding[] = [];
  readonly #baseIndex: number;

  /**
   * `baseIndex` is the last Raft index before the scenario starts. The placeholder `<idx:old>`
   * matches any index up to `baseIndex`.
   */
  constructor(baseIndex = 0) {
    this.#baseIndex = baseIndex;
  }

  /**
   * Reports whether the actual text matches the recorded text. Each new placeholder is bound to the
   * value that it matches.
   */
  matchText(expected: string, actual: string): boolean {
    if (eraseText(expected) !== eraseText(actual)) return false;
    const markers = [...actual.matchAll(MARKER)];
    const symbols = [...expected.matchAll(SYMBOL)];
    if (markers.length !== symbols.length) return false;
    const results = symbols.map(([, kind = "", symbol = ""], at) =>
      this.#bind({ kind: longKind(kind), symbol, value: markers[at]?.[2] ?? "" }),
    );
    return results.every(Boolean);
  }

  /**
   * Runs `attempt`. If it returns false, discards the placeholder values that were bound during the
   * attempt.
   */
  tryMatch(attempt: () => boolean): boolean {
    const length = this.#bindings.length;
    const matched = attempt();
    if (!matched) this.#bindings.length = length;
    return matched;
  }

  /**
   * Formats a value for a failure message. Each run-specific value is shown with the placeholder
   * that is bound to it, such as `<idx:2 = 57>`.
   */
  render(value: unknown): unknown {
    const show = (_marker: string, kind: string, text: string): string => {
      const bound = this.#bindings.find(
        (other) => other.kind === longKind(kind) && other.value === text,
      );
      return `<${kind}:${bound?.symbol ?? "?"} = ${text}>`;
    };
    return mapStrings(value, (text) => text.replace(MARKER, show));
  }

  #bind(binding: Binding): boolean {
    if (binding.kind === "idx") {
      const isOld = Number(binding.value) <= this.#baseIndex;
      if (isOld || binding.symbol === "old") return isOld && binding.symbol === "old";
    }
    const fits = this.#bindings.every(
      (other) => other.kind !== binding.kind || isConsistent(other, binding),
    );
    if (fits) this.#bindings.push(binding);
    return fits;
  }
}

function isConsistent(earlier: Binding, later: Binding): boolean {
  const symbolOrder = Math.sign(Number(later.symbol) - Number(earlier.symbol));
  if (later.kind === "idx")
    return symbolOrder === Math.sign(Number(later.value) - Number(earlier.value));
  if (later.kind !== "ver") return (symbolOrder === 0) === (later.value === earlier.value);

  // The orchestrator may update an object in the background. Therefore, accept a higher version
  // even where the recorded version did not change.
  const [earlierObject, earlierVersion] = earlier.value.split(":");
  const [laterObject, laterVersion] = later.value.split(":");
  if (earlierObject !== laterObject) return true;
  const increase = Number(laterVersion) - Number(earlierVersion);
  if (symbolOrder > 0) return increase > 0;
  return symbolOrder < 0 ? increase <= 0 : increase >= 0;
}

function longKind(kind: string): string {
  return kind.replace("/12", "");
}
