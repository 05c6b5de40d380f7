import {
  type ChangeEvent,
  ChangeFeed,
  type Client,
  decodeKvPair,
  type KvPair,
  warnOfUnknownFields,
} from "../../api/client/index.ts";
import { asJsonObject, asString, type JsonValue } from "../../lib/util/json.ts";
import type { ServiceHealth } from "./apis/types.ts";
import { startCancelable } from "./cancelable.ts";
import { createErrorReporter, type WatchOptions } from "./watch.ts";

export interface ChangeOptions extends WatchOptions {
  /** Resumes after the event with this index, from any agent, instead of listing first. */
  readonly index?: string | undefined;
  readonly datacenter?: string | undefined;
  /** Allows any server to respond, even without a leader. */
  readonly stale?: boolean | undefined;
}

/** A change to keys. A deletion can name keys that the watcher does not have. */
export type KeyChange =
  | { readonly op: "set"; readonly entry: KvPair }
  | { readonly op: "delete"; readonly key: string }
  | { readonly op: "delete-tree"; readonly prefix: string };
export type KeyEvent = ChangeEvent<KvPair, KeyChange>;

/** A change to an instance, which its node's name and its ID identify in any letter case. */
export type ServiceChange =
  | { readonly Op: "set"; readonly Entry: ServiceHealth }
  | { readonly Op: "delete"; readonly Node: string; readonly ServiceID: string };
export type ServiceEvent = ChangeEvent<ServiceHealth, ServiceChange>;

/** Creates the feed of a key prefix or a service. */
export function createFeed(
  client: Client,
  kind: "kv" | "service",
  name: string,
  options: ChangeOptions,
): ChangeFeed {
  warnOfUnknownFields("A watch", options, ["signal", "onError", "index", "datacenter", "stale"]);
  const { index, datacenter, stale = "stale" in client.readQuery } = options;
  const onError = createErrorReporter(name, options.onError);
  return new ChangeFeed(client, { kind, name, index, query: { dc: datacenter, stale }, onError });
}

/** Yields a feed's decoded events, until `signal` aborts or the consumer returns. */
export function streamChanges<T>(
  feed: ChangeFeed,
  signal: AbortSignal | undefined,
  decode: (event: ChangeEvent<JsonValue, JsonValue>) => T,
): AsyncGenerator<T, void, undefined> {
  return startCancelable(signal, async function* (stopped) {
    try {
      for await (const event of feed.follow(stopped)) yield decode(event);
    } catch (error) {
      if (!stopped.aborted) throw error;
    }
  });
}

export function decodeKeyEvent(event: ChangeEvent<JsonValue, JsonValue>): KeyEvent {
  if (event.type === "list") return { ...event, entries: event.entries.map(decodeKvPair) };
  if (event.type === "change") return { ...event, changes: event.changes.map(decodeKeyChange) };
  return event;
}

/** Types the event without validating it, like the other responses of the catalog. */
export function decodeServiceEvent(event: ChangeEvent<unknown, unknown>): ServiceEvent {
  return event as ServiceEvent;
}

function decodeKeyChange(change: JsonValue): KeyChange {
  const { Op: op, Entry = null, Key, Prefix } = asJsonObject(change);
  if (op === "delete") return { op, key: asString(Key) };
  if (op === "delete-tree") return { op, prefix: asString(Prefix) };
  return { op: "set", entry: decodeKvPair(Entry) };
}
