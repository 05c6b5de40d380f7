const DEFAULT_PRECISION = 6;
/** The most digits that `toFixed` and `toExponential` produce. */
const MAX_DIGITS = 100;

/** Formats a float like Go's verbs `%e`, `%f`, `%g` and `%v`, or their capital forms. */
export function formatGoFloat(value: number, verb: string, precision?: number): string {
  if (Number.isNaN(value)) return "NaN";
  if (!Number.isFinite(value)) return value > 0 ? "+Inf" : "-Inf";
  const sign = value < 0 || Object.is(value, -0) ? "-" : "";
  const text = formatMagnitude(Math.abs(value), verb.toLowerCase(), precision);
  return sign + (verb === "E" || verb === "G" ? text.toUpperCase() : text);
}

function formatMagnitude(value: number, verb: string, precision: number | undefined): string {
  if (verb === "f") return formatFixed(value, precision ?? DEFAULT_PRECISION);
  if (verb === "e") return padExponent(formatExponential(value, precision ?? DEFAULT_PRECISION));
  const digits = precision === undefined ? undefined : Math.max(precision, 1);
  const rounded = digits === undefined ? value : Number(formatExponential(value, digits - 1));
  const shortest = rounded.toExponential();
  const exponent = Number(shortest.split("e")[1]);
  const usesExponent = exponent < -4 || exponent >= (digits ?? DEFAULT_PRECISION);
  return usesExponent ? padExponent(shortest) : String(rounded);
}

function formatFixed(value: number, precision: number): string {
  // From here on, `toFixed` uses an exponent.
  if (value >= 1e21) return BigInt(value) + (0).toFixed(precision).slice(1);
  return roundHalfToEven(value.toFixed(MAX_DIGITS), precision) ?? value.toFixed(precision);
}

function formatExponential(value: number, precision: number): string {
  const [exact = "", exponent] = value.toExponential(MAX_DIGITS).split("e");
  const rounded = roundHalfToEven(exact, precision);
  return rounded === undefined ? value.toExponential(precision) : `${rounded}e${exponent}`;
}

/**
 * Rounds a decimal that is exactly halfway above an even digit, which Go rounds down and JavaScript
 * up. Returns `undefined` for any other decimal.
 */
function roundHalfToEven(exact: string, precision: number): string | undefined {
  const end = exact.indexOf(".") + 1 + precision;
  const kept = exact.slice(0, end).replace(/\.$/, "");
  return /^50*$/.test(exact.slice(end)) && /[02468]$/.test(kept) ? kept : undefined;
}

/** Gives the exponent at least two digits. */
function padExponent(text: string): string {
  return text.replace(/e([-+])(\d)$/, "e$10$2");
}
