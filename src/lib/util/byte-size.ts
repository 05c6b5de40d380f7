/** Size units, as in Go's `units` package. A size may also end in `b`. */
const UNITS: Readonly<Record<string, number>> = {
  "": 1,
  k: 1024,
  m: 1024 ** 2,
  g: 1024 ** 3,
  t: 1024 ** 4,
  p: 1024 ** 5,
};

/**
 * Parses a size such as `512m`, `1.5g` or `100` into bytes. Throws Docker's error for invalid
 * input.
 */
export function parseByteSize(text: string): number {
  const [, number, unit = ""] = /^(\d+(?:\.\d*)?|\.\d+) ?([kmgtp]?)i?b?$/i.exec(text) ?? [];
  if (number === undefined) throw new Error(`invalid size: '${text}'`);
  return Math.trunc(Number(number) * (UNITS[unit.toLowerCase()] ?? 1));
}

/** Formats a size for a message, such as `12.5 MiB`. */
export function formatMebibytes(bytes: number): string {
  return `${(bytes / 1024 ** 2).toFixed(1)} MiB`;
}
