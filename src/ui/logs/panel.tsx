// Loads on demand, together with the parser of escape sequences.
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { ServiceLogRecord, TaskPlacementExplanation } from "../../model/workload/index.ts";
import { ResponseError, sendRequest } from "../api.ts";
import { RunButton, useAction } from "../changes/action.tsx";
import { ErrorMessage } from "../components.tsx";
import { sleepUnlessAborted, waitUntilVisible } from "../live.ts";
import { useQueryParam } from "../router.ts";
import { formatTime, t } from "../text.ts";
import {
  appendRecords,
  createSearchPattern,
  EMPTY_LOG,
  type Log,
  type LogLine,
  splitLine,
} from "./lines.ts";

/** The number of lines shown at first, and after each request for older lines. */
const LINE_LIMITS = [500, 2_000, 8_000] as const;
/** A search covers this many lines, although fewer are shown. */
const SEARCHED_LINES = 20_000;
const DOWNLOADED_LINES = 200_000;
/** Up to this many tasks each send the full number of lines. More tasks share that total. */
const TASKS_WITH_FULL_TAIL = 6;
/** The view follows new lines while it is scrolled to within this many pixels of the end. */
const FOLLOW_MARGIN = 24;
/** The number of `color-N` classes in the stylesheet. */
const COLORS = 10;

/** Interval at which received lines are drawn. */
const DRAW_INTERVAL_MS = 200;
/** If a stream is silent for this long, a request that ends tells an empty log from a slow one. */
const CHECK_EMPTY_AFTER_MS = 2_000;
const RECONNECT_AFTER_MS = 2_000;

export interface LogPanelProps {
  /** The name of the downloaded file, without its extension. */
  readonly name: string;
  readonly serviceIds: readonly string[];
  /** The tasks of those services. */
  readonly tasks: readonly TaskPlacementExplanation[];
  /** The parameters `task`, `container` and `previous`, which narrow the log. */
  readonly selection?: Readonly<Record<string, string>>;
  /** Controls to show before the search field. */
  readonly children?: ComponentChildren;
}

/** Follows the merged logs of services, with search, older lines and download. */
export function LogPanel({ name, serviceIds, tasks, selection = {}, children }: LogPanelProps) {
  const [search, setSearch] = useQueryParam("search");
  const [isStderrOnly, setStderrOnly] = useState(false);
  const [shownLimit, setShownLimit] = useState<number>(LINE_LIMITS[0]);
  const action = useAction();
  const isSingleTask = selection["task"] !== undefined;
  // The count is not updated, because a new request would start with every new task.
  const [taskCount] = useState(isSingleTask ? 1 : tasks.length);
  const getTail = (lines: number): number =>
    Math.ceil(lines / Math.max(1, taskCount / TASKS_WITH_FULL_TAIL));
  const buildPath = (lines: number): string => {
    const query = new URLSearchParams({ ...selection, tail: String(getTail(lines)) });
    return `v1/workload/logs/${serviceIds.join(",")}?${query}`;
  };
  const isFiltered = search !== "" || isStderrOnly;
  const loadedLimit = isFiltered ? SEARCHED_LINES : shownLimit;
  const { log, error } = useLiveLog(buildPath(loadedLimit), loadedLimit);
  const matches = useMemo(() => {
    const pattern = createSearchPattern(search);
    return log?.lines.filter(
      ({ text, isStderr }) => (isStderr || !isStderrOnly) && text.search(pattern) !== -1,
    );
  }, [log, search, isStderrOnly]);
  // The lines of a removed task keep its name.
  const labels = useRef(new Map<string, string>()).current;
  for (const task of tasks) labels.set(task.id, task.name);

  const hasOlder = isFiltered
    ? (matches?.length ?? 0) > shownLimit
    : log !== undefined && isIncomplete(log, getTail(shownLimit));
  const nextLimit = LINE_LIMITS.find((limit) => limit > shownLimit);
  const download = async (): Promise<void> => {
    const whole = await readWholeLog(buildPath(DOWNLOADED_LINES));
    saveFile(`${name}.log`, formatLog(whole, labels, getTail(DOWNLOADED_LINES)));
  };
  return (
    <>
      <div class="line log-controls">
        {children}
        <input
          type="search"
          class="filter"
          value={search}
          placeholder={t("searchLog")}
          aria-label={t("searchLog")}
          onInput={(event) => setSearch(event.currentTarget.value)}
        />
        <label class="checkbox">
          <input
            type="checkbox"
            checked={isStderrOnly}
            onChange={(event) => setStderrOnly(event.currentTarget.checked)}
          />
          {t("stderrOnly")}
        </label>
        <RunButton action={action} onRun={download}>
          {t("downloadLog")}
        </RunButton>
        <ErrorMessage text={error || action.error} />
      </div>
      {log &&
        listGaps(log, tasks).map((gap) => (
          <p key={gap} class="notice">
            {gap}
          </p>
        ))}
      <LineList
        lines={matches?.slice(-shownLimit)}
        search={search}
        labels={isSingleTask ? undefined : labels}
      >
        {!hasOlder ? null : nextLimit === undefined ? (
          <p>{t("downloadForOlder")}</p>
        ) : (
          <button type="button" onClick={() => setShownLimit(nextLimit)}>
            {t("olderLines")}
          </button>
        )}
        {log === undefined ? error === "" && t("loading") : log.lines.length === 0 && t("noOutput")}
      </LineList>
      <p class="hint-above" role="status">
        {isFiltered && log
          ? t("logMatches", { matches: matches?.length ?? 0, lines: log.lines.length })
          : ""}
      </p>
    </>
  );
}

/** Reports whether older lines may exist, because the log or one task's part of it is full. */
function isIncomplete({ lines, isTruncated }: Log, tail: number): boolean {
  const byTask = Map.groupBy(lines, ({ taskId }) => taskId);
  return isTruncated || [...byTask.values()].some(({ length }) => length >= tail);
}

/** Explains which logs could not be read. */
function listGaps(
  { missingNodes, faults }: Log,
  tasks: readonly TaskPlacementExplanation[],
): readonly string[] {
  const failed = tasks.filter(({ id, node }) => id in faults && !missingNodes.includes(node));
  const gaps = [
    ...missingNodes.map((node) => t("logNodeMissing", { node })),
    ...failed.map(({ id, name }) => t("logIncomplete", { name, reason: faults[id] ?? "" })),
  ];
  return [...new Set(gaps)];
}

interface LineListProps {
  readonly lines: readonly LogLine[] | undefined;
  readonly search: string;
  /** Task names by ID. If set, each line starts with the name of its task. */
  readonly labels: ReadonlyMap<string, string> | undefined;
  /** Shown above the first line. */
  readonly children: ComponentChildren;
}

function LineList({ lines = [], search, labels, children }: LineListProps) {
  const view = useRef<HTMLElement>(null);
  const isFollowing = useRef(true);
  useLayoutEffect(() => {
    if (isFollowing.current) view.current?.scrollTo(0, view.current.scrollHeight);
  }, [lines]);
  // Preact skips an element that it has already rendered, so a new line costs only its own row.
  const rows = useMemo(() => new WeakMap<LogLine, VNode>(), [search, labels?.size]);
  const names = [...new Set(labels?.values())];
  const labelWidth = Math.max(0, ...names.map(({ length }) => length));
  const getRow = (line: LogLine): VNode => {
    const label = labels?.get(line.taskId);
    const row = rows.get(line) ?? (
      <Row
        key={line}
        line={line}
        search={search}
        label={label}
        color={names.indexOf(label ?? "") % COLORS}
      />
    );
    rows.set(line, row);
    return row;
  };
  return (
    <section
      ref={view}
      class="logs"
      style={{ "--label-width": `${labelWidth}ch` }}
      aria-label={t("logs")}
      // biome-ignore lint/a11y/noNoninteractiveTabindex: lets keyboard users scroll it
      tabIndex={0}
      onScroll={({ currentTarget: { scrollHeight, scrollTop, clientHeight } }) => {
        isFollowing.current = scrollHeight - scrollTop - clientHeight < FOLLOW_MARGIN;
      }}
    >
      <div class="log-start">{children}</div>
      {lines.map(getRow)}
    </section>
  );
}

interface RowProps {
  readonly line: LogLine;
  readonly search: string;
  readonly label: string | undefined;
  readonly color: number;
}

function Row({ line, search, label, color }: RowProps) {
  return (
    <div class={line.isStderr ? "stderr" : undefined}>
      <small>
        {formatTime(line.at)}{" "}
        {label === undefined ? null : (
          <>
            <span class={`source color-${color}`}>{label}</span>{" "}
          </>
        )}
        {line.isStderr ? <b>stderr </b> : null}
      </small>
      {splitLine(line, search).map(({ text, classes, isMatch }, at) => {
        if (isMatch) return <mark key={at}>{text}</mark>;
        return classes === "" ? (
          text
        ) : (
          <span key={at} class={classes}>
            {text}
          </span>
        );
      })}
    </div>
  );
}

async function readWholeLog(path: string, signal = new AbortController().signal): Promise<Log> {
  const batches: (readonly ServiceLogRecord[])[] = [];
  await readLogRecords(path, signal, (records) => batches.push(records));
  return appendRecords(EMPTY_LOG, batches.flat(), DOWNLOADED_LINES);
}

/** Formats a log as plain text. Its first lines say what is missing. */
function formatLog(log: Log, labels: ReadonlyMap<string, string>, tail: number): string {
  const getLabel = (taskId: string): string => labels.get(taskId) ?? taskId;
  const gaps = [
    ...(isIncomplete(log, tail) ? [t("logTruncated")] : []),
    ...log.missingNodes.map((node) => t("logNodeMissing", { node })),
    ...Object.entries(log.faults).map(([id, reason]) =>
      t("logIncomplete", { name: getLabel(id), reason }),
    ),
  ];
  const lines = log.lines.map(({ at, taskId, isStderr, text }) => {
    const stream = isStderr ? "stderr" : "stdout";
    return `${new Date(at).toISOString()} ${getLabel(taskId)} ${stream} ${text}`;
  });
  return [...gaps.map((gap) => `# ${gap}`), ...lines, ""].join("\n");
}

function saveFile(name: string, text: string): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([text], { type: "text/plain" }));
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
}

/** Requests a log, and passes its records to `onRecords` as they arrive. */
async function readLogRecords(
  path: string,
  signal: AbortSignal,
  onRecords: (records: readonly ServiceLogRecord[]) => void,
): Promise<void> {
  const { body } = await sendRequest(path, { signal });
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let unfinished = "";
  for (let read = await reader?.read(); read?.done === false; read = await reader?.read()) {
    const lines = (unfinished + read.value).split("\n");
    unfinished = lines.pop() ?? "";
    onRecords(lines.map((line) => JSON.parse(line) as ServiceLogRecord));
  }
}

interface LiveLog {
  /** Undefined until the first lines arrive, or the log turns out to be empty. */
  readonly log: Log | undefined;
  /** The agent's reason for refusing the request, or empty. */
  readonly error: string;
}

/** Follows a log while the tab is visible, and keeps its last `maxLines` lines. */
function useLiveLog(path: string, maxLines: number): LiveLog {
  const [live, setLive] = useState<LiveLog>({ log: undefined, error: "" });
  useEffect(() => {
    const stop = new AbortController();
    let hasLines = false;
    const onLog = (log: Log): void => {
      hasLines = true;
      setLive({ log, error: "" });
    };
    const follow = async (): Promise<void> => {
      while (!stop.signal.aborted) {
        await waitUntilVisible(stop.signal);
        try {
          await followOnce(path, maxLines, stop.signal, onLog);
        } catch (error) {
          // The shell's banner reports network errors.
          if (error instanceof ResponseError) setLive((now) => ({ ...now, error: error.message }));
        }
        await sleepUnlessAborted(RECONNECT_AFTER_MS, stop.signal);
      }
    };
    void follow();
    const checkEmpty = async (): Promise<void> => {
      while (!stop.signal.aborted) {
        await sleepUnlessAborted(CHECK_EMPTY_AFTER_MS, stop.signal);
        if (hasLines) return;
        // The stream reports the errors.
        const log = await readWholeLog(path, stop.signal).catch(() => undefined);
        if (log !== undefined && !hasLines)
          return setLive((now) => ({ ...now, log: now.log ?? log }));
      }
    };
    void checkEmpty();
    return () => stop.abort();
  }, [path, maxLines]);
  return live;
}

/**
 * Reads a log until the connection ends or the tab is hidden. Every connection starts with the
 * existing lines, so its log replaces that of the previous connection.
 */
async function followOnce(
  path: string,
  maxLines: number,
  stop: AbortSignal,
  onLog: (log: Log) => void,
): Promise<void> {
  const ended = new AbortController();
  const signal = AbortSignal.any([stop, ended.signal]);
  document.addEventListener("visibilitychange", () => ended.abort(), { signal });
  let log = EMPTY_LOG;
  let drawn = log;
  const draw = (): void => {
    if (log !== drawn && !stop.aborted) onLog(log);
    drawn = log;
  };
  const timer = setInterval(draw, DRAW_INTERVAL_MS);
  try {
    await readLogRecords(`${path}&follow`, signal, (records) => {
      log = appendRecords(log, records, maxLines);
    });
  } finally {
    clearInterval(timer);
    ended.abort();
    draw();
  }
}
