import UPlot from "uplot";

/** Times in Unix seconds and their values. `null` is drawn as a gap. */
type PlotData = readonly [readonly number[], readonly (number | null)[]];

export interface PlotOptions {
  readonly isBytes: boolean;
  readonly formatValue: (value: number) => string;
  readonly formatTime: (seconds: number) => string;
  /** Receives the index of the sample under the pointer, or `undefined` when the pointer leaves. */
  readonly onPoint: (index: number | undefined) => void;
}

export interface Plot {
  setData(data: PlotData): void;
  destroy(): void;
}

const HEIGHT = 180;
const FONT = "12px system-ui, sans-serif";
const MEBIBYTE = 1024 * 1024;
/**
 * Tick intervals for the memory axis. They are powers of two, so that the labels are round numbers
 * in binary units.
 */
const BYTE_STEPS = Array.from({ length: 32 }, (_, power) => 2 ** (power + 18));
const CORE_STEPS = [0.001, 0.01, 0.1, 1, 10, 100, 1_000].flatMap((unit) => [
  unit,
  2 * unit,
  5 * unit,
]);
const MIN_CORES_RANGE = 0.01;

/**
 * Draws a time series that fills the container's width and follows the theme. This is the only
 * module that imports uPlot, and it is loaded on demand.
 */
export function createPlot(container: HTMLElement, options: PlotOptions): Plot {
  const plot = new UPlot(buildOptions(container, options), [[], []], container);
  const resize = new ResizeObserver(() =>
    plot.setSize({ width: container.clientWidth, height: HEIGHT }),
  );
  resize.observe(container);
  const colorScheme = matchMedia("(prefers-color-scheme: dark)");
  const redraw = (): void => plot.redraw();
  colorScheme.addEventListener("change", redraw);
  return {
    setData: ([times, values]) => plot.setData([[...times], [...values]]),
    destroy() {
      colorScheme.removeEventListener("change", redraw);
      resize.disconnect();
      plot.destroy();
    },
  };
}

function buildOptions(
  container: HTMLElement,
  { isBytes, formatValue, formatTime, onPoint }: PlotOptions,
): UPlot.Options {
  // A canvas cannot use CSS variables, so each redraw reads their current values.
  const color = (name: string) => (): string => getComputedStyle(container).getPropertyValue(name);
  const axis = { stroke: color("--soft"), font: FONT, ticks: { show: false } };
  const minRange = isBytes ? MEBIBYTE : MIN_CORES_RANGE;
  return {
    width: container.clientWidth,
    height: HEIGHT,
    padding: [10, 32, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    scales: { y: { range: (_plot, _min, max) => [0, Math.max(minRange, (max ?? 0) * 1.15)] } },
    axes: [
      {
        ...axis,
        size: 28,
        space: 80,
        incrs: [60, 120, 300, 600, 900, 1_800],
        grid: { show: false },
        values: (_plot, times) => times.map(formatTime),
      },
      {
        ...axis,
        size: 72,
        grid: { stroke: color("--line"), width: 1 },
        values: (_plot, values) => values.map(formatValue),
        incrs: isBytes ? BYTE_STEPS : CORE_STEPS,
      },
    ],
    series: [
      {},
      {
        stroke: color("--link"),
        fill: color("--chart-fill"),
        width: 2,
        points: { show: false, filter: listIsolatedSamples, fill: color("--link") },
      },
    ],
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? undefined)] },
  };
}

/**
 * Returns the indexes of samples that have a gap on both sides. A line cannot show such samples, so
 * they are drawn as points.
 */
function listIsolatedSamples({ data }: UPlot): number[] {
  const values = Array.from(data[1] ?? []);
  const hasSample = (index: number): boolean => typeof values[index] === "number";
  return [...values.keys()].filter(
    (at) => hasSample(at) && !hasSample(at - 1) && !hasSample(at + 1),
  );
}
