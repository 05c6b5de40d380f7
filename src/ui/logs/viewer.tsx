import type { WorkloadExplainResponse } from "../../model/workload/index.ts";
import { ErrorMessage, LoadingBoundary } from "../components.tsx";
import { useLiveQuery } from "../live.ts";
import { useModule } from "../on-demand.ts";
import { t } from "../text.ts";
import type { LogPanelProps } from "./panel.tsx";

/** Maximum number of tasks whose logs are merged, because every one of them sends its lines. */
const MAX_MERGED_TASKS = 200;
/** Interval at which the names of new tasks are looked up. */
const TASKS_INTERVAL_MS = 5_000;

/** Shows a log, after loading the code for it. */
export function LogView(props: LogPanelProps) {
  const [module, error] = useModule(() => import("./panel.tsx"));
  if (props.selection?.["task"] === undefined && props.tasks.length > MAX_MERGED_TASKS)
    return (
      <>
        <div class="line">{props.children}</div>
        <p class="hint-above">{t("tooManyTasksForLogs")}</p>
      </>
    );
  return module === undefined ? <ErrorMessage text={error} /> : <module.LogPanel {...props} />;
}

interface LogViewerProps {
  /** The names of the services. There must be at least one. */
  readonly services: readonly string[];
  /** The name of the downloaded file, without its extension. */
  readonly name: string;
}

/** Shows the merged logs of several services. */
export function LogViewer({ services, name }: LogViewerProps) {
  const live = useLiveQuery(
    services.map((each) => `v1/engine/swarm/why?kind=service&name=${encodeURIComponent(each)}`),
    (responses) => responses.filter(Boolean) as readonly WorkloadExplainResponse[],
    TASKS_INTERVAL_MS,
  );
  return (
    <LoadingBoundary live={live}>
      {(found) => (
        <LogView
          name={name}
          serviceIds={found.map(({ id }) => id)}
          tasks={found.flatMap(({ tasks }) => tasks)}
        />
      )}
    </LoadingBoundary>
  );
}
