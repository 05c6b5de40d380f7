import type { Environment } from "@marcbachmann/cel-js";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { parseQuantity } from "../../../../model/kubernetes/index.ts";
import { MAX_EXPRESSION_COST, MAX_MATCH_STEPS } from "../limits.ts";
import { isCidr, isIpAddress, isRequestUri } from "./formats.ts";
import { compilePattern } from "./patterns.ts";

type Ordered = number | bigint | string;

class Quantity {
  readonly amount: number;

  constructor(text: string) {
    const amount = parseQuantity(text);
    if (amount === undefined) throw new RangeError(`"${text}" is not a quantity`);
    this.amount = amount;
  }
}

class Url {
  readonly parsed: URL | undefined;

  constructor(text: string) {
    if (!isRequestUri(text)) throw new RangeError(`"${text}" is not a URL`);
    this.parsed = text.startsWith("/") ? undefined : new URL(text);
  }
}

/**
 * Adds the commonly used functions of Kubernetes' CEL libraries. `charge` records the cost of a
 * call that is not proportional to its operands, and throws at the limit.
 */
export function registerKubernetesLibrary(cel: Environment, charge: (cost: number) => void): void {
  const search = (text: string, source: string) => {
    const compiled = compilePattern(source);
    if (typeof compiled === "string") throw new RangeError(compiled);
    charge((compiled.steps * (text.length + 1) * MAX_EXPRESSION_COST) / MAX_MATCH_STEPS);
    return compiled.pattern;
  };
  const findMembers = (list: readonly unknown[], wanted: readonly unknown[]): boolean[] => {
    charge(list.length * wanted.length);
    return wanted.map((item) => list.some((each) => deepEqual(each, item)));
  };
  const contains = (list: readonly unknown[], wanted: readonly unknown[]): boolean =>
    !findMembers(list, wanted).includes(false);
  const functions = {
    "_matches(string, string): bool": (text: string, source: string) =>
      search(text, source).test(text),
    "string.find(string): string": (text: string, source: string) =>
      search(text, source).exec(text)?.[0] ?? "",
    "string.replace(string, string): string": (text: string, old: string, replacement: string) => {
      charge((text.length / Math.max(1, old.length)) * (1 + replacement.length / 16));
      return text.replaceAll(old, () => replacement);
    },
    "string.charAt(int): string": (text: string, at: bigint) => [...text][Number(at)] ?? "",
    "_sets_contains(list, list): bool": contains,
    "_sets_equivalent(list, list): bool": (a: unknown[], b: unknown[]) =>
      contains(a, b) && contains(b, a),
    "_sets_intersects(list, list): bool": (a: unknown[], b: unknown[]) =>
      findMembers(a, b).includes(true),
    "list.isSorted(): bool": (list: Ordered[]) =>
      list.every((item, at) => (list[at - 1] ?? item) <= item),
    "list.min(): dyn": (list: Ordered[]) => list.reduce((a, b) => (b < a ? b : a)),
    "list.max(): dyn": (list: Ordered[]) => list.reduce((a, b) => (b > a ? b : a)),
    "list.sum(): dyn": (list: bigint[]) => (list.length === 0 ? 0n : list.reduce((a, b) => a + b)),
    "isIP(string): bool": isIpAddress,
    "isCIDR(string): bool": isCidr,
    "isURL(string): bool": isRequestUri,
    "url(string): Url": (text: string) => new Url(text),
    "Url.getScheme(): string": ({ parsed }: Url) => parsed?.protocol.slice(0, -1) ?? "",
    "Url.getHostname(): string": ({ parsed }: Url) => parsed?.hostname.replace(/[[\]]/g, "") ?? "",
    "isQuantity(string): bool": (text: string) => parseQuantity(text) !== undefined,
    "quantity(string): Quantity": (text: string) => new Quantity(text),
    "Quantity.asApproximateFloat(): double": ({ amount }: Quantity) => amount,
    "Quantity.isLessThan(Quantity): bool": (a: Quantity, b: Quantity) => a.amount < b.amount,
    "Quantity.isGreaterThan(Quantity): bool": (a: Quantity, b: Quantity) => a.amount > b.amount,
    "Quantity.compareTo(Quantity): int": (a: Quantity, b: Quantity) =>
      BigInt(Math.sign(a.amount - b.amount)),
  };
  cel.registerType("Quantity", Quantity).registerType("Url", Url);
  for (const [signature, handler] of Object.entries(functions))
    cel.registerFunction(signature, handler, { async: false });
}
