import { useEffect, useRef, useState } from "preact/hooks";
import { Section, ToggleGroup } from "../components.tsx";
import { useQueryParam } from "../router.ts";
import { formatElapsed, formatNumber, formatTime, getLanguage, t } from "../text.ts";
import { USAGE_METRIC_NAMES, type UsageMetricName, useUsagePolling } from "./data.ts";
import { formatMemory, formatResourceAmount } from "./format.ts";
import { summarizeUsageSeries, type UsageHistory } from "./history.ts";
import type { Plot, PlotOptions } from "./plot.ts";

const WINDOW_MINUTES = [5, 15, 60];
const DEFAULT_WINDOW = "15m";

/** Shows the CPU and memory history of a node or a service. */
export function UsageCharts({
  kind,
  name,
}: {
  readonly kind: "node" | "service";
  readonly name: string;
}) {
  const [chosen, choose] = useQueryParam("window");
  const windows = WINDOW_MINUTES.map((n) => [`${n}m`, formatElapsed(n * 60_000)] as const);
  const current = windows.find(([value]) => value === chosen)?.[0] ?? DEFAULT_WINDOW;
  const { value: history, status } = useUsagePolling<UsageHistory>(
    `v1/usage/${kind}/${encodeURIComponent(name)}?window=${current}`,
  );
  if (status === 403) return null;
  return (
    <Section
      title={t("usage")}
      controls={<ToggleGroup label={t("timeRange")} of={windows} at={current} onChange={choose} />}
    >
      <div class="charts">
        {USAGE_METRIC_NAMES.map((metric) => (
          <Chart key={metric} metric={metric} history={history} />
        ))}
      </div>
    </Section>
  );
}

/** A chart with a caption that states its current and highest values as text. */
function Chart({
  metric,
  history,
}: {
  readonly metric: UsageMetricName;
  readonly history: UsageHistory | undefined;
}) {
  const [pointed, setPointed] = useState<number>();
  const container = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<Plot>();
  useEffect(() => {
    const created = import("./plot.ts").then(
      ({ createPlot }) =>
        container.current === null
          ? undefined
          : createPlot(container.current, buildPlotOptions(metric, setPointed)),
      // Ignore a failure to load the chart code, which can happen after an agent upgrade replaces
      // the file. The caption still shows the values.
      () => undefined,
    );
    void created.then(setPlot);
    return () => void created.then((each) => each?.destroy());
  }, []);
  const column = history?.[metric] ?? [];
  const times = history?.timestamps ?? [];
  useEffect(() => plot?.setData([times, column]), [plot, history]);

  const title = t(metric === "cpuCores" ? "cpuUsage" : "memoryUsage");
  const { latest, peak } = summarizeUsageSeries(column, history?.stepSeconds ?? 1);
  const format = (value: number | null | undefined): string =>
    typeof value === "number" ? formatResourceAmount(value, metric) : t("noData");
  const pointedTime = pointed === undefined ? undefined : times[pointed];
  return (
    <figure class="chart" aria-label={title}>
      <figcaption>
        <span>{title}</span>{" "}
        <b>{latest === undefined ? t("noData") : <data value={latest}>{format(latest)}</data>}</b>{" "}
        <small>
          {pointed !== undefined && pointedTime !== undefined
            ? `${formatTime(pointedTime * 1_000)}: ${format(column[pointed])}`
            : peak !== undefined && t("peak", { value: format(peak) })}
        </small>
      </figcaption>
      <div ref={container} class="plot" aria-hidden="true" />
    </figure>
  );
}

function buildPlotOptions(metric: UsageMetricName, onPoint: PlotOptions["onPoint"]): PlotOptions {
  const isBytes = metric === "memoryBytes";
  return {
    isBytes,
    formatValue: isBytes ? formatMemory : formatNumber,
    formatTime: (seconds) =>
      new Date(seconds * 1_000).toLocaleTimeString(getLanguage(), { timeStyle: "short" }),
    onPoint,
  };
}
