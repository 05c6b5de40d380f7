import { useEffect, useState } from "preact/hooks";
import { fetchJson, ResponseError } from "./api.ts";

/** A page's data and the outcome of the last attempt to refresh it. */
export interface LiveQueryState<T> {
  readonly value: T | undefined;
  /** Error message of the last attempt, or empty if it succeeded. */
  readonly error: string;
  /** HTTP status of the error response, or 0 if there was none. */
  readonly status: number;
}

/**
 * The blocking query wait time for a page that reads one endpoint. Pages that read several use the
 * shorter `WAIT_MS`, because their other endpoints are refetched only when the query returns.
 */
const WAIT_ALONE_MS = 8_000;
const WAIT_MS = 1_200;
/** Delay between queries, which limits the refresh rate on a busy cluster. */
const PAUSE_MS = 600;
const RETRY_MS = 1_500;
/**
 * Extra time allowed for a response after a blocking query's wait time has elapsed. After that, the
 * agent is considered unreachable.
 */
const RESPONSE_GRACE_MS = 5_000;
const INITIAL_STATE: LiveQueryState<never> = { value: undefined, error: "", status: 0 };

let lastResponseAt = 0;
let isLost = false;
/**
 * Returns the time of the agent's last response and whether the last request failed. Used by the
 * connection indicator.
 */
export const getConnectionStatus = (): { readonly at: number; readonly isLost: boolean } => ({
  at: lastResponseAt,
  isLost,
});
export function markConnected(): void {
  lastResponseAt = Date.now();
  isLost = false;
}
export function markDisconnected(): void {
  isLost = true;
}
/** Forgets the last response, so that a page without live data does not appear disconnected. */
export function resetConnectionStatus(): void {
  if (!isLost) lastResponseAt = 0;
}

/**
 * Watches endpoints while the tab is visible, using one connection at a time. The first path is a
 * blocking query, and the others are refetched after it returns. `load` converts the responses to
 * the page's data. The previous data stays until the next response, even if the paths change.
 * Endpoints without blocking queries are polled, every `intervalMs` if that is set.
 */
export function useLiveQuery<T>(
  paths: readonly string[],
  load: (responses: readonly unknown[]) => T,
  intervalMs?: number,
): LiveQueryState<T> {
  const [live, setLive] = useState<LiveQueryState<T>>(INITIAL_STATE);
  const key = paths.join("\n");
  useEffect(() => {
    if (paths.length === 0) return undefined;
    const stop = new AbortController();
    void follow(
      { paths, intervalMs },
      stop.signal,
      (responses) => {
        markConnected();
        setLive({ value: load(responses), error: "", status: 0 });
      },
      (error) => {
        if (error instanceof ResponseError) markConnected();
        else markDisconnected();
        setLive((now) => ({
          value: error instanceof ResponseError ? undefined : now.value,
          error: String(error instanceof Error ? error.message : error),
          status: error instanceof ResponseError ? error.status : 0,
        }));
      },
    );
    return () => stop.abort();
  }, [key]);
  return live;
}

async function follow(
  {
    paths,
    intervalMs,
  }: { readonly paths: readonly string[]; readonly intervalMs: number | undefined },
  signal: AbortSignal,
  onData: (responses: readonly unknown[]) => void,
  onError: (error: unknown) => void,
): Promise<void> {
  let index = "";
  const waitMs = paths.length === 1 ? WAIT_ALONE_MS : WAIT_MS;
  while (!signal.aborted) {
    await waitUntilVisible(signal);
    try {
      const [first = "", ...others] = paths;
      const path =
        index === ""
          ? first
          : `${first}${first.includes("?") ? "&" : "?"}index=${index}&wait=${waitMs}ms`;
      const waited = await fetchJson(path, {
        signal: AbortSignal.any([signal, AbortSignal.timeout(waitMs + RESPONSE_GRACE_MS)]),
      });
      const responses: unknown[] = [waited.value];
      for (const other of others) responses.push(await fetchOptional(other, signal));
      // The index goes backwards when the agent restarts. Reset it so that the next query does not
      // block.
      index = Number(waited.index) < Number(index) ? "" : waited.index;
      if (!signal.aborted) onData(responses);
      await sleepUnlessAborted(
        intervalMs ?? (index === "" && paths.length === 1 ? RETRY_MS : PAUSE_MS),
        signal,
      );
    } catch (error) {
      if (signal.aborted) return;
      index = "";
      onError(error);
      await sleepUnlessAborted(Math.max(RETRY_MS, intervalMs ?? 0), signal);
    }
  }
}

/**
 * Fetches a secondary endpoint. Returns `undefined` on an error response, because the endpoint may
 * require permissions that the token lacks.
 */
async function fetchOptional(path: string, signal: AbortSignal): Promise<unknown> {
  try {
    return (await fetchJson(path, { signal })).value;
  } catch (error) {
    if (error instanceof ResponseError) return undefined;
    throw error;
  }
}

/** Resolves once the tab is visible or the signal aborts. */
export function waitUntilVisible(signal: AbortSignal): Promise<void> {
  if (!document.hidden) return Promise.resolve();
  return new Promise((resolve) => {
    document.addEventListener("visibilitychange", () => resolve(), { once: true, signal });
    signal.addEventListener("abort", () => resolve(), { once: true });
  });
}

export function sleepUnlessAborted(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const finish = (): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", finish);
      resolve();
    };
    const timer = setTimeout(finish, ms);
    signal.addEventListener("abort", finish);
  });
}
