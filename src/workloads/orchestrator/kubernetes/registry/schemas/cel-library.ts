import { type Environment, Optional } from "@marcbachmann/cel-js";
import { parseQuantity } from "../../../../../model/kubernetes/index.ts";
import { MAX_EXPRESSION_COST, MAX_MATCH_STEPS } from "../limits.ts";
import {
  validateDnsLabel,
  validateDnsSubdomain,
  validateLabelValue,
  validateQualifiedName,
  validateServiceName,
} from "../validation/names.ts";
import { isRequestUri } from "./formats.ts";
import { compilePattern } from "./patterns.ts";

type Ordered = number | bigint | string;

const TIME = "google.protobuf.Timestamp";
const DURATION = "google.protobuf.Duration";
/** The formats of names, as in `format.dns1123Label()`. Each returns why a text is invalid. */
const NAME_FORMATS = {
  dns1123Label: validateDnsLabel,
  dns1123Subdomain: validateDnsSubdomain,
  dns1035Label: validateServiceName,
  qualifiedName: validateQualifiedName,
  labelValue: validateLabelValue,
};

class Format {
  readonly findError: (text: string) => string | undefined;

  constructor(findError: Format["findError"]) {
    this.findError = findError;
  }
}

class Quantity {
  readonly amount: number;

  constructor(text: string) {
    const amount = parseQuantity(text);
    if (amount === undefined) throw new RangeError(`"${text}" is not a quantity`);
    this.amount = amount;
  }
}

class Url {
  readonly text: string;
  readonly parsed: URL | undefined;

  constructor(text: string) {
    if (!isRequestUri(text)) throw new RangeError(`"${text}" is not a URL`);
    this.text = text;
    this.parsed = text.startsWith("/") ? undefined : new URL(text);
  }
}

/**
 * Returns the commonly used functions of Kubernetes' CEL libraries. `charge` records the cost of a
 * call that is not proportional to its operands, and throws at the limit.
 */
export function defineKubernetesLibrary(cel: Environment, charge: (cost: number) => void) {
  const search = (text: string, source: string) => {
    const compiled = compilePattern(source);
    if (typeof compiled === "string") throw new RangeError(compiled);
    charge((compiled.steps * (text.length + 1) * MAX_EXPRESSION_COST) / MAX_MATCH_STEPS);
    return compiled.pattern;
  };
  cel.registerType("Quantity", Quantity).registerType("Url", Url).registerType("Format", Format);
  cel.registerOperator("Quantity == Quantity", (a, b) => a.amount === b.amount);
  cel.registerOperator("Url == Url", (a, b) => a.text === b.text);
  const formats = Object.entries(NAME_FORMATS).map(
    ([name, findError]) => [`_format_${name}(): Format`, () => new Format(findError)] as const,
  );
  return {
    "_matches(string, string): bool": (text: string, source: string) =>
      search(text, source).test(text),
    "string.find(string): string": (text: string, source: string) =>
      search(text, source).exec(text)?.[0] ?? "",
    "string.replace(string, string): string": (text: string, old: string, replacement: string) => {
      charge((text.length / Math.max(1, old.length)) * (1 + replacement.length / 16));
      return text.replaceAll(old, () => replacement);
    },
    "string.charAt(int): string": (text: string, at: bigint) => [...text][Number(at)] ?? "",
    // The library's conversion accepts an empty string, and JavaScript's prefixes such as `0b`.
    "_decimal(A): A": (value: unknown) => {
      if (typeof value !== "string" || /^[+-]?\d+$/.test(value)) return value;
      throw new RangeError(`"${value}" is not an integer`);
    },
    "int(uint): int": (value: { valueOf(): bigint }) => value.valueOf(),
    [`int(${TIME}): int`]: (time: unknown) => BigInt(Math.floor(Number(time) / 1000)),
    [`string(${TIME}): string`]: (time: { toISOString(): string }) =>
      time.toISOString().replace(/\.?0*Z/, "Z"),
    [`string(${DURATION}): string`]: (duration: unknown) => `${Number(duration) / 1000}s`,
    [`timestamp(${TIME}): ${TIME}`]: (time: unknown) => time,
    [`duration(${DURATION}): ${DURATION}`]: (duration: unknown) => duration,
    "list.isSorted(): bool": (list: Ordered[]) =>
      list.every((item, at) => (list[at - 1] ?? item) <= item),
    "list.min(): dyn": (list: Ordered[]) => list.reduce((a, b) => (b < a ? b : a)),
    "list.max(): dyn": (list: Ordered[]) => list.reduce((a, b) => (b > a ? b : a)),
    "list.sum(): dyn": (list: bigint[]) => (list.length === 0 ? 0n : list.reduce((a, b) => a + b)),
    ...Object.fromEntries(formats),
    "Format.validate(string): optional<list<string>>": ({ findError }: Format, text: string) => {
      const error = findError(text);
      return error === undefined ? Optional.none() : Optional.of([error]);
    },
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
}
