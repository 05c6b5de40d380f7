import { type Context, createContext } from "preact";
import { useContext, useEffect, useRef, useState } from "preact/hooks";
import {
  addParameter,
  fetchJson,
  getErrorMessage,
  type JsonResponse,
  ResponseError,
  STORE_PATHS,
} from "./api.ts";
import { RefreshPacer } from "./refresh-pacer.ts";
import { Store, setEntry } from "./store.ts";

/** A page's data and the outcome of the last attempt to refresh it. */
export interface LiveQueryState<T> {
  /** The last data. A transient failure keeps it, and the shell's banner then says how old it is. */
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
 * The time allowed for a response, beyond a blocking query's wait time. It must exceed the 7 s for
 * which an agent waits for a leader, or that outage would look like an unreachable agent.
 */
const RESPONSE_TIMEOUT_MS = 12_000;
const INITIAL_STATE: LiveQueryState<never> = { value: undefined, error: "", status: 0 };

/** Data that is still on the page, although it can no longer be refreshed. */
export interface StaleData {
  /** The time of the last successful refresh, in Unix milliseconds. */
  readonly since: number;
  readonly error: unknown;
}

/** The stale data of the current page, by the query that it came from. */
export const staleData = new Store<ReadonlyMap<object, StaleData>>(new Map());

/** True while the cluster has no leader. Queries then accept any server's data. */
export const LeaderlessContext: Context<boolean> = createContext(false);

/** Reports whether a status, or 0 for no response, says nothing about the data itself. */
export function isTransient(status: number): boolean {
  return status === 0 || status === 429 || (status >= 500 && status !== 501);
}

export const getStatus = (error: unknown): number =>
  error instanceof ResponseError ? error.status : 0;

interface Query {
  readonly paths: readonly string[];
  /** The pause between two reads, or `once` to stop after the first that succeeds. */
  readonly interval: number | "once" | undefined;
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
  return useQuery({ paths, interval: intervalMs }, load, "");
}

/** Fetches an endpoint, and again when `version` changes, so it needs no long-lived connection. */
export function useFetched<T>(path: string | undefined, version = ""): LiveQueryState<T> {
  const paths = path === undefined ? [] : [path];
  return useQuery({ paths, interval: "once" }, ([value]) => value as T, version);
}

function useQuery<T>(
  query: Query,
  load: (responses: readonly unknown[]) => T,
  version: string,
): LiveQueryState<T> {
  const [live, setLive] = useState<LiveQueryState<T>>(INITIAL_STATE);
  const loadedAt = useRef<number | undefined>(undefined);
  const isLeaderless = useContext(LeaderlessContext);
  const paths = query.paths.map((path) =>
    isLeaderless && STORE_PATHS.test(path) ? addParameter(path, "stale") : path,
  );
  useEffect(() => () => setEntry(staleData, loadedAt, undefined), []);
  useEffect(() => {
    if (paths.length === 0) return setEntry(staleData, loadedAt, undefined);
    const stop = new AbortController();
    const onData = (responses: readonly unknown[]): void => {
      setLive({ value: load(responses), error: "", status: 0 });
      loadedAt.current = Date.now();
      setEntry(staleData, loadedAt, undefined);
    };
    const onError = (error: unknown): void => {
      const status = getStatus(error);
      const keepsValue = isTransient(status);
      if (!keepsValue) loadedAt.current = undefined;
      const since = loadedAt.current;
      setEntry(staleData, loadedAt, since === undefined ? undefined : { since, error });
      setLive((now) => ({
        value: keepsValue ? now.value : undefined,
        error: getErrorMessage(error),
        status,
      }));
    };
    void follow({ ...query, paths }, stop.signal, onData, onError);
    return () => stop.abort();
  }, [paths.join("\n"), version]);
  return live;
}

async function follow(
  { paths: [first = "", ...others], interval }: Query,
  signal: AbortSignal,
  onData: (responses: readonly unknown[]) => void,
  onError: (error: unknown) => void,
): Promise<void> {
  let index = "";
  const isAlone = others.length === 0;
  const waitMs = isAlone ? WAIT_ALONE_MS : WAIT_MS;
  const pacer = new RefreshPacer();
  while (!signal.aborted) {
    await waitUntilVisible(signal);
    const startedAt = performance.now();
    try {
      const waited = await (index === ""
        ? read(first, signal)
        : read(addParameter(first, `index=${index}&wait=${waitMs}ms`), signal, waitMs));
      const responses: unknown[] = [waited.value];
      for (const other of others) responses.push(await readOptional(other, signal));
      const minPauseMs = pacer.recordRefresh(performance.now() - startedAt, index !== "");
      // The index goes backwards when the agent restarts. Reset it so that the next query does not
      // block.
      const nextIndex = waited.headers.get("X-Consul-Index") ?? "";
      index = Number(nextIndex) < Number(index) ? "" : nextIndex;
      if (!signal.aborted) onData(responses);
      if (interval === "once") return;
      const pauseMs = interval ?? (index === "" && isAlone ? RETRY_MS : PAUSE_MS);
      await sleepUnlessAborted(Math.max(pauseMs, minPauseMs), signal);
    } catch (error) {
      if (signal.aborted) return;
      index = "";
      onError(error);
      if (interval === "once" && !isTransient(getStatus(error))) return;
      await sleepUnlessAborted(Math.max(RETRY_MS, Number(interval) || 0), signal);
    }
  }
}

function read(path: string, stop: AbortSignal, waitMs = 0): Promise<JsonResponse<unknown>> {
  const timeout = AbortSignal.timeout(waitMs + RESPONSE_TIMEOUT_MS);
  return fetchJson(path, { signal: AbortSignal.any([stop, timeout]) });
}

/**
 * Fetches a secondary endpoint. Returns `undefined` if the agent refuses it, because it may require
 * permissions that the token lacks.
 */
async function readOptional(path: string, signal: AbortSignal): Promise<unknown> {
  try {
    return (await read(path, signal)).value;
  } catch (error) {
    if (isTransient(getStatus(error))) throw error;
    return undefined;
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
