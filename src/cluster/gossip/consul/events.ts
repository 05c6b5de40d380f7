import { decodeMsgpack, encodeMsgpack } from "../../../lib/util/encoding/msgpack.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { Re2Pattern } from "../../../lib/util/re2-pattern.ts";
import { USER_EVENT_PREFIX, type UserEventBody } from "../../../model/index.ts";
import type { GossipUserEvent } from "../types.ts";

/**
 * Name of the event that a newly elected leader broadcasts. The payload is the leader's node name.
 */
export const NEW_LEADER_EVENT = "consul:new-leader";
const VERSION = 1;

/** Encodes a user event as a gossip event name and payload. */
export function encodeUserEvent(event: Omit<UserEventBody, "version">): {
  readonly name: string;
  readonly payload: Uint8Array;
} {
  const { id, name, payload, nodeFilter, serviceFilter, tagFilter } = event;
  const body = {
    ID: id,
    n: name,
    ...(payload.length === 0 ? {} : { p: Buffer.from(payload) }),
    ...(nodeFilter === "" ? {} : { nf: nodeFilter }),
    ...(serviceFilter === "" ? {} : { sf: serviceFilter }),
    ...(tagFilter === "" ? {} : { tf: tagFilter }),
    v: VERSION,
  };
  return { name: `${USER_EVENT_PREFIX}${name}`, payload: Uint8Array.from(encodeMsgpack(body)) };
}

/** Decodes a Consul user event. Returns `undefined` for other or malformed events. */
export function decodeUserEvent(
  event: Pick<GossipUserEvent, "name" | "payload">,
): UserEventBody | undefined {
  if (!event.name.startsWith(USER_EVENT_PREFIX)) return undefined;
  const body = tryDecode(event.payload);
  if (typeof body !== "object" || body === null) return undefined;
  const fields = new Map(Object.entries(body));
  const text = (key: string): string => {
    const value: unknown = fields.get(key);
    return typeof value === "string"
      ? value
      : value instanceof Uint8Array
        ? Buffer.from(value).toString("utf8")
        : "";
  };
  const payload: unknown = fields.get("p");
  const version: unknown = fields.get("v");
  return {
    id: text("ID"),
    name: text("n"),
    payload:
      payload instanceof Uint8Array
        ? Uint8Array.from(payload)
        : Uint8Array.from(Buffer.from(text("p"))),
    nodeFilter: text("nf"),
    serviceFilter: text("sf"),
    tagFilter: text("tf"),
    version: typeof version === "number" ? version : 0,
  };
}

/**
 * Returns whether an event's filters match an agent and its services. An invalid regular expression
 * matches nothing.
 */
export function matchesUserEventFilters(
  event: Pick<UserEventBody, "nodeFilter" | "serviceFilter" | "tagFilter">,
  agent: {
    readonly node: string;
    readonly services: readonly { readonly name: string; readonly tags: readonly string[] }[];
  },
): boolean {
  const { nodeFilter, serviceFilter, tagFilter } = event;
  if (nodeFilter !== "" && !(Re2Pattern.parse(nodeFilter)?.test(agent.node) ?? false)) return false;
  if (serviceFilter === "") return true;
  const service = Re2Pattern.parse(serviceFilter);
  const tag = tagFilter === "" ? undefined : Re2Pattern.parse(tagFilter);
  if (service === undefined || (tag === undefined && tagFilter !== "")) return false;
  return agent.services.some(
    ({ name, tags }) =>
      service.test(name) && (tag === undefined || tags.some((each) => tag.test(each))),
  );
}

function tryDecode(payload: Uint8Array): unknown {
  try {
    return decodeMsgpack(payload);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    return undefined; // untrusted input: ignore malformed events
  }
}
