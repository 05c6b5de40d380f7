import { useEffect, useState } from "preact/hooks";
import type { ServiceLogRecord } from "../../model/workload/index.ts";
import { ResponseError, sendRequest } from "../api.ts";
import { sleepUnlessAborted, waitUntilVisible } from "../live.ts";
import { appendRecords, EMPTY_LOG, type Log } from "./lines.ts";

/** Interval at which received lines are drawn. */
const DRAW_INTERVAL_MS = 200;
/** A log counts as empty once its stream has been silent for this long. */
const EMPTY_AFTER_MS = 2_000;
const RECONNECT_AFTER_MS = 2_000;

/** Requests a log, and passes its records to `onRecords` as they arrive. */
export async function readLogRecords(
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
export function useLiveLog(path: string, maxLines: number): LiveLog {
  const [live, setLive] = useState<LiveLog>({ log: undefined, error: "" });
  useEffect(() => {
    const stop = new AbortController();
    const follow = async (): Promise<void> => {
      while (!stop.signal.aborted) {
        await waitUntilVisible(stop.signal);
        try {
          await followOnce(path, maxLines, stop.signal, (log) => setLive({ log, error: "" }));
        } catch (error) {
          // The connection indicator reports network errors.
          if (error instanceof ResponseError) setLive((now) => ({ ...now, error: error.message }));
        }
        await sleepUnlessAborted(RECONNECT_AFTER_MS, stop.signal);
      }
    };
    void follow();
    const emptyTimer = setTimeout(
      () => setLive((now) => ({ ...now, log: now.log ?? EMPTY_LOG })),
      EMPTY_AFTER_MS,
    );
    return () => {
      clearTimeout(emptyTimer);
      stop.abort();
    };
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
