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
  kubernetes: "Kubernetes",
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

/** Prints the results as a Markdown table, with an etcd column and ratio if etcd was measured. */
export function printTable(figures: readonly BenchResult[], names: readonly string[]): void {
  const withEtcd = figures.some(({ etcd }) => etcd.length > 0);
  const others = [...names.slice(1), ...(withEtcd ? ["etcd"] : [])];
  const rows = figures.map(({ name, unit, better, ours, theirs, etcd }) => {
    const measured = [
      ...(names.length > 1 ? [median(theirs)] : []),
      ...(withEtcd ? [median(etcd)] : []),
    ];
    const cells = [
      `${name}, ${unit}`,
      ...[median(ours), ...measured].map(format),
      ...measured.map((value) => format(median(ours) / value)),
    ];
    return others.length > 0 ? [...cells, better === "more" ? "above 1" : "below 1"] : cells;
  });
  const ratios = others.length === 1 ? ["ratio"] : others.map((other) => `to ${other}`);
  const head = [
    "figure (medians)",
    names[0] ?? "",
    ...others,
    ...ratios,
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
