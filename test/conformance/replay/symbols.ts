// IDs, indexes and addresses differ from run to run. A normalizer wraps each such value in a
// marker, and the recording stores a numbered symbol such as `<uuid:2>` in place of the value.
// During a replay, each symbol is bound to the first value it matches, and later occurrences must
// match the same value.
import { mapStrings } from "./json.ts";

const MARKER = /\uE000([\w/]+)=([^\uE001]*)\uE001/g;
const SYMBOL = /<((?:idx|uuid|hash|id|hex|digest|secret|key|addr|ver)(?:\/12)?):(\d+|old)>/g;

/**
 * Wraps a run-specific value in a marker of the given kind. Markers of kind `idx` (a Raft index)
 * and `ver` (a Swarm object's `OBJECT:VERSION`) are compared by relative order, and all other kinds
 * by equality. `KIND/12` denotes a value shortened to 12 characters.
 */
export function mark(kind: string, value: string | number): string {
  return `\uE000${kind}=${value}\uE001`;
}

export function hasMarker(text: string): boolean {
  return text.includes("\uE000");
}

/** Reduces markers and symbols to `<KIND>`, so that values compare equal across runs. */
export function eraseText(text: string): string {
  return text.replace(MARKER, "<$1>").replace(SYMBOL, "<$1>");
}

export function erase(value: unknown): unknown {
  return mapStrings(value, eraseText);
}

/** Replaces the markers of a whole scenario with symbols, for a new recording. */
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

/** The values that the symbols of one scenario stand for. */
export class Bindings {
  readonly #bindings: Binding[] = [];
  readonly #baseIndex: number;

  /**
   * `baseIndex` is the last Raft index before the scenario starts. `<idx:old>` matches any index up
   * to `baseIndex`.
   */
  constructor(baseIndex = 0) {
    this.#baseIndex = baseIndex;
  }

  /**
   * Reports whether the two strings match. Unbound symbols are bound to the values that they match.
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

  /** Runs `attempt`, and undoes its bindings if it returns false. */
  tryMatch(attempt: () => boolean): boolean {
    const length = this.#bindings.length;
    const matched = attempt();
    if (!matched) this.#bindings.length = length;
    return matched;
  }

  /**
   * Formats markers for display. Each marker is replaced with its value, plus the bound symbol if
   * there is one.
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

  // The orchestrator may increase an object's version between two steps, even if the recording has
  // the same version for both.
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
