import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type {
  TaskPlacementExplanation,
  WorkloadExplainResponse,
} from "../../../model/workload/index.ts";
import { ResponseError, sendRequest } from "../../api.ts";
import { Breadcrumbs, PageTitle, Section } from "../../components.tsx";
import { sleepUnlessAborted, waitUntilVisible } from "../../live.ts";
import { buildHref, buildServiceHref, useQueryParam } from "../../router.ts";
import { formatTime, t } from "../../text.ts";
import { useWorkload } from "./data.ts";
import { type LogLine, parseLogLines } from "./log-lines.ts";

const MAX_LINES = 200;
/**
 * Maximum number of tasks whose logs are merged into one view. Lines are fetched from every task,
 * so larger services show logs for only one task at a time.
 */
const MAX_MERGED_TASKS = 100;
const MIN_LINES_PER_TASK = 20;
const PAUSE_MS = 2_000;
/** The view follows new lines while it is scrolled to within this many pixels of the end. */
const FOLLOW_MARGIN = 24;

/**
 * Builds the URL of the page with a task's last log lines. `isPreviousRun` selects the lines from
 * before the container restarted within its task.
 */
export function buildLogsHref(
  service: string,
  task: string,
  container = "",
  isPreviousRun = false,
): string {
  const query = new URLSearchParams({
    task,
    ...(container !== "" && { container }),
    ...(isPreviousRun && { previous: "1" }),
  });
  return `${buildHref("services", service, "logs")}?${query}`;
}

/** Page for the last log lines of one task, which may have ended. */
export function TaskLogsPage({ service }: { readonly service: string }) {
  const [id] = useQueryParam("task");
  const [container] = useQueryParam("container");
  const [previous] = useQueryParam("previous");
  const task = useWorkload(service).value?.why.tasks.find((each) => each.id === id);
  return (
    <>
      <Breadcrumbs
        of={[
          [t("services"), buildHref("services")],
          [service, buildServiceHref(service)],
        ]}
      />
      <PageTitle>{t("logsOf", { name: task?.name ?? service })}</PageTitle>
      {task === undefined ? null : <p class="hint-above">{task.text}</p>}
      <LogView
        source={`tasks/${encodeURIComponent(id)}`}
        container={container}
        isPreviousRun={previous === "1"}
        tail={MAX_LINES}
      />
    </>
  );
}

/** Shows the merged logs of a service's tasks. They are fetched only while they are expanded. */
export function ServiceLogs({ why: { id, tasks } }: { readonly why: WorkloadExplainResponse }) {
  const [isOpen, setOpen] = useState(false);
  const tail = Math.max(MIN_LINES_PER_TASK, Math.ceil(MAX_LINES / Math.max(1, tasks.length)));
  return (
    <Section title={t("logs")}>
      {tasks.length > MAX_MERGED_TASKS ? (
        <p class="hint-above">{t("tooManyTasksForLogs")}</p>
      ) : (
        <details onToggle={(event) => setOpen(event.currentTarget.open)}>
          <summary>{t("showLogs")}</summary>
          {isOpen ? <LogView source={`services/${id}`} tail={tail} tasks={tasks} /> : null}
        </details>
      )}
    </Section>
  );
}

interface LogViewProps {
  /** The Engine API path of a service or a task. */
  readonly source: string;
  readonly container?: string;
  readonly isPreviousRun?: boolean;
  /** The number of lines to request from each task. */
  readonly tail: number;
  /** If set, each line starts with the name of its task. */
  readonly tasks?: readonly TaskPlacementExplanation[];
}

function LogView({ source, container = "", isPreviousRun, tail, tasks = [] }: LogViewProps) {
  const query = new URLSearchParams({ container, tail: String(tail) });
  if (isPreviousRun) query.set("previous", "1");
  const path = `v1/engine/${source}/logs?stdout=1&stderr=1&timestamps=1&details=1&${query}`;
  const [lines, setLines] = useState<readonly LogLine[]>();
  useEffect(() => {
    const stop = new AbortController();
    void pollLogs(path, stop.signal, setLines);
    return () => stop.abort();
  }, [path]);

  const view = useRef<HTMLElement>(null);
  const isFollowing = useRef(true);
  useLayoutEffect(() => {
    if (isFollowing.current) view.current?.scrollTo(0, view.current.scrollHeight);
  }, [lines]);
  const names = new Map(tasks.map(({ id, name }) => [id, name]));
  return (
    <section
      ref={view}
      class="logs"
      aria-label={t("logs")}
      // biome-ignore lint/a11y/noNoninteractiveTabindex: lets keyboard users scroll it
      tabIndex={0}
      onScroll={({ currentTarget: { scrollHeight, scrollTop, clientHeight } }) => {
        isFollowing.current = scrollHeight - scrollTop - clientHeight < FOLLOW_MARGIN;
      }}
    >
      {lines === undefined ? t("loading") : lines.length === 0 && t("noOutput")}
      {lines?.map(({ time, taskId, text }, position) => (
        <div key={position}>
          {time === "" ? null : (
            <small>
              {formatTime(Date.parse(time))} {names.get(taskId)}{" "}
            </small>
          )}
          {text}
        </div>
      ))}
    </section>
  );
}

async function pollLogs(
  path: string,
  signal: AbortSignal,
  onLines: (lines: readonly LogLine[]) => void,
): Promise<void> {
  let hasLoaded = false;
  while (!signal.aborted) {
    await waitUntilVisible(signal);
    try {
      const response = await sendRequest(path, { signal });
      onLines(parseLogLines(new Uint8Array(await response.arrayBuffer())).slice(-MAX_LINES));
      hasLoaded = true;
    } catch (error) {
      // Ignore network errors, because the connection indicator reports them. Also ignore a 404
      // after the logs have loaded: the task was removed, and its last lines should stay visible.
      if (error instanceof ResponseError && (error.status !== 404 || !hasLoaded))
        onLines([
          { time: "", taskId: "", text: error.status === 404 ? t("logsRemoved") : error.message },
        ]);
    }
    await sleepUnlessAborted(PAUSE_MS, signal);
  }
}
