import { getErrorMessage } from "../../lib/util/errors.ts";
import type { KeyResponse, MemberRecord, SerfMember, SerfQueryMessage } from "./core/index.ts";
import type { Keyring, KeyringChangeKind } from "./keyring.ts";
import { QUERY_RESPONSE_MAX_BYTES } from "./limits.ts";
import { toSerfStatusCode } from "./members.ts";
import { WireError } from "./wire/error.ts";
import { decodeSerfMessage, encodeSerfMessage } from "./wire/serf.ts";

/** Prefix of Serf's internal queries, which are not delivered to listeners. */
export const INTERNAL_QUERY_PREFIX = "_serf_";
const NAME_CONFLICT_QUERY_NAME = "_serf_conflict";
export const KEYRING_QUERY_NAMES = {
  install: "_serf_install-key",
  use: "_serf_use-key",
  remove: "_serf_remove-key",
  list: "_serf_list-keys",
} as const;
const CHANGES: ReadonlyMap<string, KeyringChangeKind> = new Map([
  [KEYRING_QUERY_NAMES.install, "install"],
  [KEYRING_QUERY_NAMES.use, "use"],
  [KEYRING_QUERY_NAMES.remove, "remove"],
]);
/** Encoding overhead of a response, excluding the payload and sender name. */
const RESPONSE_OVERHEAD_BYTES = 64;

export interface InternalQueryDeps {
  readonly name: string;
  readonly keyring: Keyring;
  readonly member: (name: string) => SerfMember | undefined;
  readonly log: (message: string, fields: Readonly<Record<string, string | undefined>>) => void;
}

/**
 * Handles an internal query. Returns the response payload, or `undefined` if there is no response
 * beyond the ack.
 */
export async function handleInternalQuery(
  query: SerfQueryMessage,
  deps: InternalQueryDeps,
): Promise<Uint8Array | undefined> {
  const change = CHANGES.get(query.name);
  if (change !== undefined) {
    const key = decodeKeyRequest(query.payload);
    const problem =
      key === undefined ? "The request holds no key" : await deps.keyring.change(change, key);
    deps.log(
      problem === undefined ? "Changed the gossip keyring" : "Cannot change the gossip keyring",
      { change, from: query.sourceNode, problem },
    );
    return encodeKeyResponse({ result: problem === undefined, message: problem ?? "" });
  }
  if (query.name === KEYRING_QUERY_NAMES.list) return encodeKeyList(deps);
  if (query.name === NAME_CONFLICT_QUERY_NAME) {
    const name = Buffer.from(query.payload ?? []).toString("utf8");
    return name === deps.name
      ? undefined
      : encodeSerfMessage({ kind: "conflict", member: toMemberRecord(deps.member(name)) });
  }
  return undefined;
}

function decodeKeyRequest(payload: Uint8Array | undefined): Uint8Array | undefined {
  if (payload === undefined) return undefined;
  try {
    const message = decodeSerfMessage(payload);
    return message.kind === "key-request" ? message.key : undefined;
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    return undefined;
  }
}

function encodeKeyResponse(
  response: { readonly result: boolean; readonly message: string } & Partial<KeyResponse>,
): Uint8Array {
  return encodeSerfMessage({ keys: undefined, primaryKey: "", ...response, kind: "key-response" });
}

/**
 * Encodes the list of installed keys. If the keys do not all fit, truncates the list and reports
 * the truncation in the response's message.
 */
function encodeKeyList({ keyring, name }: InternalQueryDeps): Uint8Array {
  if (!keyring.encrypted)
    return encodeKeyResponse({
      result: false,
      message: "Keyring is empty (encryption not enabled)",
    });
  const all = keyring.list;
  const primaryKey = all[0] ?? "";
  for (let count = all.length; ; count--) {
    const message =
      count === all.length ? "" : `The list was cut to ${count} of ${all.length} keys`;
    const response = encodeKeyResponse({
      result: true,
      message,
      keys: all.slice(0, count),
      primaryKey,
    });
    if (
      count === 0 ||
      response.length + Buffer.byteLength(name) + RESPONSE_OVERHEAD_BYTES <=
        QUERY_RESPONSE_MAX_BYTES
    )
      return response;
  }
}

function toMemberRecord(member: SerfMember | undefined): MemberRecord | undefined {
  if (member === undefined) return undefined;
  const [
    protocolMin = 0,
    protocolMax = 0,
    protocolCur = 0,
    delegateMin = 0,
    delegateMax = 0,
    delegateCur = 0,
  ] = member.versions ?? [];
  const { name, ip: addr, port, tags } = member;
  return {
    name,
    addr,
    port,
    tags,
    status: toSerfStatusCode(member.status),
    protocolMin,
    protocolMax,
    protocolCur,
    delegateMin,
    delegateMax,
    delegateCur,
  };
}

/** Decodes a key response. A malformed one is reported as a failure of its sender. */
export function decodeKeyResponse(payload: Uint8Array): KeyResponse {
  const failed = (message: string): KeyResponse => ({
    kind: "key-response",
    result: false,
    message,
    keys: undefined,
    primaryKey: "",
  });
  try {
    const response = decodeSerfMessage(payload);
    return response.kind === "key-response" ? response : failed("Invalid key response type");
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    return failed(getErrorMessage(error));
  }
}
