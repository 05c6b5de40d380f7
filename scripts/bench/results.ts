/** One row of the results table. Holds one value per round; the median is printed. */
export interface BenchResult {
  readonly name: string;
  readonly unit: string;
  /** Whether higher or lower values are better. */
  readonly better: "more" | "less";
  readonly ours: readonly number[];
  readonly theirs: readonly number[];
  readonly etcd: readonly number[];
}

/** The sections that compare Kvorum with a program other than Consul, and that program's name. */
export const SECTION_PEERS: Readonly<Record<string, string>> = {
  ingress: "Traefik",
  "gossip-key": "Kvorum with certificates",
};

/** Collects the measurements of each program by name, over all rounds. */
export class BenchResults {
  readonly #figures = new Map<
    string,
    {
      readonly unit: string;
      readonly better: "more" | "less";
      readonly values: readonly [number[], number[], number[]];
    }
  >();

  /**
   * Records one measured value. `contestant` selects the column: 0 for Kvorum, 1 for the program it
   * is compared with, and 2 for etcd.
   */
  add(
    contestant: number,
    name: string,
    unit: string,
    better: "more" | "less",
    value: number,
  ): void {
    let figure = this.#figures.get(name);
    if (figure === undefined) {
      figure = { unit, better, values: [[], [], []] };
      this.#figures.set(name, figure);
    }
    figure.values[contestant]?.push(value);
  }

  all(): readonly BenchResult[] {
    return [...this.#figures].map(([name, { unit, better, values }]) => ({
      name,
      unit,
      better,
      ours: values[0],
      theirs: values[1],
      etcd: values[2],
    }));
  }
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1
    ? (sorted[middle] ?? Number.NaN)
    : ((sorted[middle - 1] ?? Number.NaN) + (sorted[middle] ?? Number.NaN)) / 2;
}

/** The normal approximation needs this many rounds. */
const MIN_ROUNDS_FOR_INTERVAL = 20;

/**
 * Returns the geometric mean of the ratios of each round, with its 95% confidence interval. Pairing
 * the rounds cancels slow changes in the machine's speed. Returns `undefined` for too few rounds.
 */
function estimatePairedRatio(
  ours: readonly number[],
  theirs: readonly number[],
): { readonly ratio: number; readonly low: number; readonly high: number } | undefined {
  const count = ours.length;
  if (count < MIN_ROUNDS_FOR_INTERVAL || theirs.length !== count) return undefined;
  const logs = ours.map((value, round) => Math.log(value / (theirs[round] ?? Number.NaN)));
  const mean = logs.reduce((sum, log) => sum + log, 0) / count;
  const variance = logs.reduce((sum, log) => sum + (log - mean) ** 2, 0) / (count - 1);
  const margin = 1.96 * Math.sqrt(variance / count);
  return { ratio: Math.exp(mean), low: Math.exp(mean - margin), high: Math.exp(mean + margin) };
}

function formatPairedRatio({ ours, theirs }: BenchResult): string {
  const paired = estimatePairedRatio(ours, theirs);
  if (paired === undefined) return "";
  return `${format(paired.ratio)} (${format(paired.low)}–${format(paired.high)})`;
}

/**
 * Prints the results as a Markdown table. Adds columns for etcd if it was measured, and for the
 * paired ratio if there were enough rounds.
 */
export function printTable(figures: readonly BenchResult[], names: readonly string[]): void {
  const withEtcd = figures.some(({ etcd }) => etcd.length > 0);
  const others = [...names.slice(1), ...(withEtcd ? ["etcd"] : [])];
  const withPaired = figures.some((figure) => formatPairedRatio(figure) !== "");
  const rows = figures.map((figure) => {
    const { name, unit, better, ours, theirs, etcd } = figure;
    const measured = [
      ...(names.length > 1 ? [median(theirs)] : []),
      ...(withEtcd ? [median(etcd)] : []),
    ];
    const cells = [
      `${name}, ${unit}`,
      ...[median(ours), ...measured].map(format),
      ...measured.map((value) => format(median(ours) / value)),
      ...(withPaired ? [formatPairedRatio(figure)] : []),
    ];
    return others.length > 0 ? [...cells, better === "more" ? "above 1" : "below 1"] : cells;
  });
  const ratios = others.length === 1 ? ["ratio"] : others.map((other) => `to ${other}`);
  const head = [
    "figure (median of its rounds)",
    names[0] ?? "",
    ...others,
    ...ratios,
    ...(withPaired ? ["paired (95%)"] : []),
    ...(others.length > 0 ? ["better"] : []),
  ];
  const widths = head.map((title, column) =>
    Math.max(title.length, ...rows.map((row) => row[column]?.length ?? 0)),
  );
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell, column) => (column === 0 ? cell.padEnd(widths[0] ?? 0) : cell.padStart(widths[column] ?? 0))).join(" | ")} |`;
  console.log(line(head));
  console.log(
    `| ${widths.map((width, column) => (column === 0 ? "-".repeat(width) : `${"-".repeat(width - 1)}:`)).join(" | ")} |`,
  );
  for (const row of rows) console.log(line(row));
}

/** Formats a value with about three significant digits, or as a dash if it is missing. */
export function format(value: number): string {
  if (Number.isNaN(value)) return "–";
  if (value >= 1000) return Math.round(value).toLocaleString("en-US");
  return value >= 100 ? value.toFixed(0) : value >= 10 ? value.toFixed(1) : value.toFixed(2);
}
