import { createParser } from "eventsource-parser";
import { useEffect, useState } from "preact/hooks";
import type { JournalEventJson } from "../model/index.ts";
import { ResponseError, sendRequest, useFetchedList } from "./api.ts";
import { markConnected, markDisconnected, sleepUnlessAborted, waitUntilVisible } from "./live.ts";

export interface JournalStreamState {
  /** Ordered from newest to oldest. */
  readonly events: readonly JournalEventJson[];
  readonly state: "loading" | "live" | "lost" | "refused";
  /** The agent's response, if the state is `refused`. */
  readonly error?: ResponseError;
}

const MAX_EVENTS = 500;
const RETRY_MS = 2_000;
/** Idle timeout of the stream. The agent sends data at least every five seconds. */
const IDLE_TIMEOUT_MS = 12_000;

/** Keeps only the newest version of each repeated event. The events are ordered newest first. */
function dropSuperseded(events: readonly JournalEventJson[]): readonly JournalEventJson[] {
  const versions = Map.groupBy(events, ({ ID, FirstID }) => FirstID ?? ID);
  return [...versions.values()].flatMap((each) => each.slice(0, 1));
}

/** Streams the journal while the tab is visible, resuming after the last event received. */
export function useJournal(query: string): JournalStreamState {
  const [journal, setJournal] = useState<JournalStreamState>({ events: [], state: "loading" });
  useEffect(() => {
    const stop = new AbortController();
    setJournal({ events: [], state: "loading" });
    const onEvents = (events: readonly JournalEventJson[]): void =>
      setJournal((now) => ({
        state: "live",
        events:
          events.length === 0
            ? now.events
            : dropSuperseded([...events.toReversed(), ...now.events]).slice(0, MAX_EVENTS),
      }));
    void follow(query, stop.signal, onEvents, (failure) =>
      setJournal((now) => ({ ...now, ...failure })),
    );
    return () => stop.abort();
  }, [query]);
  return journal;
}

/** Fetches past journal events, newest first, and again when `version` changes. */
export function useJournalHistory(query: string, version: string): readonly JournalEventJson[] {
  return useFetchedList<JournalEventJson>(`v1/agent/journal?${query}`, version).toReversed();
}

async function follow(
  query: string,
  signal: AbortSignal,
  onEvents: (events: readonly JournalEventJson[]) => void,
  onFailure: (failure: Omit<JournalStreamState, "events">) => void,
): Promise<void> {
  let last = "";
  while (!signal.aborted) {
    await waitUntilVisible(signal);
    const hidden = new AbortController();
    const onHidden = (): void => {
      if (document.hidden) hidden.abort();
    };
    document.addEventListener("visibilitychange", onHidden, { signal });
    try {
      for await (const events of read(query, last, AbortSignal.any([signal, hidden.signal]))) {
        markConnected();
        last = events.at(-1)?.ID ?? last;
        onEvents(events);
      }
    } catch (error) {
      if (signal.aborted) return;
      if (!hidden.signal.aborted) {
        if (!(error instanceof ResponseError)) markDisconnected();
        onFailure(error instanceof ResponseError ? { state: "refused", error } : { state: "lost" });
      }
    } finally {
      document.removeEventListener("visibilitychange", onHidden);
    }
    await sleepUnlessAborted(RETRY_MS, signal);
  }
}

/**
 * Reads server-sent events with `fetch`, because `EventSource` could send the token only in the
 * URL.
 */
async function* read(
  query: string,
  last: string,
  signal: AbortSignal,
): AsyncGenerator<readonly JournalEventJson[]> {
  const silence = new AbortController();
  let timer = setTimeout(() => silence.abort(), IDLE_TIMEOUT_MS);
  const headers = last === "" ? {} : { "Last-Event-ID": last };
  const response = await sendRequest(`v1/agent/journal?follow&${query}`, {
    headers,
    signal: AbortSignal.any([signal, silence.signal]),
  });
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  const events: JournalEventJson[] = [];
  const parser = createParser({
    onEvent({ id, data }) {
      // A message without an ID only controls the stream.
      if (id !== undefined) events.push(JSON.parse(data) as JournalEventJson);
    },
  });
  try {
    for (
      let chunk = await reader?.read();
      chunk !== undefined && !chunk.done;
      chunk = await reader?.read()
    ) {
      clearTimeout(timer);
      timer = setTimeout(() => silence.abort(), IDLE_TIMEOUT_MS);
      parser.feed(chunk.value);
      yield events.splice(0);
    }
  } finally {
    clearTimeout(timer);
  }
}
