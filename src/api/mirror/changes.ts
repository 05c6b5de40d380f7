import { asJsonObject, asString, type JsonValue } from "../../lib/util/json.ts";
import {
  type ChangeEvent,
  ChangeFeed,
  type Client,
  decodeKvPair,
  type FeedRequest,
  type KvPair,
  rejectUnknownFields,
} from "../client/index.ts";
import { startCancelable } from "./cancelable.ts";
import { createErrorReporter, type WatchOptions } from "./watch.ts";

export interface ChangeOptions extends WatchOptions {
  /** Resumes after the event with this index, from any agent, instead of listing first. */
  readonly index?: string | undefined;
  /** The `epoch` of the same event. Without it, a rebuilt cluster can go unnoticed. */
  readonly epoch?: string | undefined;
  readonly datacenter?: string | undefined;
  /** Allows any server to respond, even without a leader. */
  readonly stale?: boolean | undefined;
  /** If false, uses blocking queries instead of a change stream. */
  readonly stream?: boolean | undefined;
}

export interface KeyChangeOptions extends ChangeOptions {
  /** Reports each deleted key by itself, with its last entry. */
  readonly previous?: boolean | undefined;
  /** Includes `expiresAfter` in the entries. */
  readonly expiry?: boolean | undefined;
}

const OPTIONS = ["signal", "onError", "index", "epoch", "datacenter", "stale", "stream"];
const KEY_OPTIONS = [...OPTIONS, "previous", "expiry"];

/** A change to keys. A deletion can name keys that the watcher does not have. */
export type KeyChange =
  | { readonly op: "set"; readonly entry: KvPair }
  | {
      readonly op: "delete";
      readonly key: string;
      /** Set if the key's lifetime or session ended. */
      readonly cause?: "expiry" | "session";
      readonly previous?: KvPair;
    }
  | { readonly op: "delete-tree"; readonly prefix: string };
export type KeyEvent = ChangeEvent<KvPair, KeyChange>;

/** Creates the feed of a key prefix or a service. */
export function createFeed(
  client: Client,
  subject: Pick<FeedRequest, "kind" | "name" | "readsAhead" | "sharesRows" | "getRequiredKeys">,
  options: KeyChangeOptions,
): ChangeFeed {
  rejectUnknownFields("A watch", options, subject.kind === "kv" ? KEY_OPTIONS : OPTIONS);
  const { index, epoch, stream, previous, expiry, stale = "stale" in client.readQuery } = options;
  const query = { dc: options.datacenter, stale, previous, expiry };
  const onError = createErrorReporter(subject.name, options.onError);
  return new ChangeFeed(client, { ...subject, index, epoch, stream, query, onError });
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

export function decodeKeyChange(change: JsonValue): KeyChange {
  const { Op: op, Entry = null, Key, Prefix, Cause: cause, Previous } = asJsonObject(change);
  if (op === "delete")
    return {
      op,
      key: asString(Key),
      ...((cause === "expiry" || cause === "session") && { cause }),
      ...(Previous !== undefined && { previous: decodeKvPair(Previous) }),
    };
  if (op === "delete-tree") return { op, prefix: asString(Prefix) };
  return { op: "set", entry: decodeKvPair(Entry) };
}
