import { utf8ToByteString } from "../../lib/util/byte-string.ts";
import { goQuote } from "../../lib/util/go-quote.ts";
import { isJsonArray, type JsonValue, quoteJson } from "../../lib/util/json.ts";
import { getCatalogNodeError, getServiceInstanceError } from "../service-rules.ts";
import type { CatalogVerb, TxnError, TxnOp, TxnResult } from "../txn.ts";
import { writeNode, writeService } from "./catalog.ts";
import { txnDefinition, writeCheck } from "./check.ts";
import {
  anything,
  bytes,
  type Decoded,
  decodeJson,
  flag,
  index,
  int,
  list,
  map,
  optional,
  struct,
  text,
  typeMismatchError,
  uint64,
} from "./go-struct.ts";
import { writeKvEntry } from "./kv.ts";
import { clientProxy } from "./proxy.ts";
import { normalizeWeights } from "./registration.ts";
import { writeList } from "./write.ts";

const kvOp = struct("api.KVTxnOp", {
  Verb: text,
  Key: text,
  Value: bytes,
  Flags: uint64,
  Index: index,
  Session: text,
  Namespace: text,
});
const node = struct("api.Node", {
  ID: text,
  Node: text,
  Address: text,
  Datacenter: text,
  TaggedAddresses: map(text, "string"),
  Meta: map(text, "string"),
  CreateIndex: index,
  ModifyIndex: index,
});
/** Service mesh fields are validated and then dropped. */
const meshAddress = struct("api.ServiceAddress", { Address: text, Port: int });
const service = struct("api.AgentService", {
  Kind: text,
  ID: text,
  Service: text,
  Tags: list(text, "string"),
  Meta: map(text, "string"),
  Port: int,
  Address: text,
  TaggedAddresses: map(meshAddress, "api.ServiceAddress"),
  Weights: optional(struct("api.AgentWeights", { Passing: int, Warning: int })),
  EnableTagOverride: flag,
  CreateIndex: index,
  ModifyIndex: index,
  ContentHash: text,
  Proxy: optional(clientProxy),
  Connect: optional(struct("api.AgentServiceConnect", { Native: flag, SidecarService: anything })),
  Namespace: text,
});
const check = struct("api.HealthCheck", {
  Node: text,
  CheckID: text,
  Name: text,
  Status: text,
  Notes: text,
  Output: text,
  ServiceID: text,
  ServiceName: text,
  ServiceTags: list(text, "string"),
  Type: text,
  Namespace: text,
  Definition: txnDefinition,
  CreateIndex: index,
  ModifyIndex: index,
});
const txnOp = struct("api.TxnOp", {
  KV: optional(kvOp),
  Node: optional(struct("api.NodeTxnOp", { Verb: text, Node: node })),
  Service: optional(struct("api.ServiceTxnOp", { Verb: text, Node: text, Service: service })),
  Check: optional(struct("api.CheckTxnOp", { Verb: text, Check: check })),
});
const txnOps = list(txnOp, "api.TxnOp");
type DecodedTxnOp = Decoded<typeof txnOp>;

/** A decoded transaction request. */
export interface TxnBody {
  readonly ops: readonly TxnOp[];
  /** Number of operations in the request, including empty ones. */
  readonly given: number;
  readonly writes: boolean;
}

const KV_WRITES: ReadonlySet<string> = new Set([
  "set",
  "delete",
  "delete-cas",
  "delete-tree",
  "cas",
  "lock",
  "unlock",
]);
const CATALOG_VERBS: readonly string[] = [
  "get",
  "set",
  "cas",
  "delete",
  "delete-cas",
] satisfies CatalogVerb[];

/**
 * Decodes a `/v1/txn` body. Empty operations are dropped, and an unknown verb becomes an operation
 * that fails. `datacenter` is the default for nodes that do not specify one. Throws
 * `JsonDecodeError`.
 */
export function decodeTxn(body: JsonValue, datacenter: string): TxnBody {
  if (body !== null && !isJsonArray(body))
    throw typeMismatchError(body, { struct: "", path: "" }, "api.TxnOps");
  const decoded = decodeJson(txnOps, body) ?? [];
  const ops = decoded.map((one) => toTxnOp(one, datacenter)).filter((op) => op !== undefined);
  return { ops, given: decoded.length, writes: decoded.some(isWrite) };
}

function isWrite(decoded: DecodedTxnOp): boolean {
  if (decoded.KV !== undefined) return KV_WRITES.has(decoded.KV.Verb);
  const catalog = decoded.Node ?? decoded.Service ?? decoded.Check;
  return catalog !== undefined && catalog.Verb !== "get";
}

function toTxnOp(decoded: DecodedTxnOp, datacenter: string): TxnOp | undefined {
  if (decoded.KV !== undefined) return toKvOp(decoded.KV);
  if (decoded.Node !== undefined) return toNodeOp(decoded.Node, datacenter);
  if (decoded.Service !== undefined) return toServiceOp(decoded.Service);
  return decoded.Check === undefined ? undefined : toCheckOp(decoded.Check);
}

function toKvOp(decoded: NonNullable<DecodedTxnOp["KV"]>): TxnOp {
  const key = utf8ToByteString(decoded.Key);
  const { Verb: verb, Value: value, Flags: flags, Index: at, Session: session } = decoded;
  switch (verb) {
    case "set":
      return { kind: "kv", op: { verb, key, value, flags } };
    case "cas":
      return { kind: "kv", op: { verb, key, value, flags, index: at } };
    case "lock":
    case "unlock":
      return { kind: "kv", op: { verb, key, value, flags, session } };
    case "delete":
    case "get":
    case "check-not-exists":
      return { kind: "kv", op: { verb, key } };
    case "delete-cas":
    case "check-index":
      return { kind: "kv", op: { verb, key, index: at } };
    case "delete-tree":
    case "get-tree":
      return { kind: "kv", op: { verb, prefix: key } };
    case "check-session":
      return { kind: "kv", op: { verb, key, session } };
    default:
      return {
        kind: "refused",
        what: decoded.Key === "" ? "Must provide key" : `unknown KV verb ${goQuote(verb)}`,
      };
  }
}

function asCatalogVerb(verb: string): CatalogVerb | undefined {
  // Safe because of the `includes` check.
  return CATALOG_VERBS.includes(verb) ? (verb as CatalogVerb) : undefined;
}

function toNodeOp(decoded: NonNullable<DecodedTxnOp["Node"]>, datacenter: string): TxnOp {
  const { Node: given } = decoded;
  const verb = asCatalogVerb(decoded.Verb);
  if (verb === undefined)
    return {
      kind: "refused",
      what:
        getCatalogNodeError({ id: given.ID, node: given.Node }) ??
        `unknown Node verb ${goQuote(decoded.Verb)}`,
    };
  return {
    kind: "node",
    verb,
    index: given.ModifyIndex,
    node: {
      id: given.ID,
      node: given.Node,
      address: given.Address,
      datacenter: given.Datacenter || datacenter,
      taggedAddresses: given.TaggedAddresses,
      meta: given.Meta,
    },
  };
}

/**
 * Converts a service operation. As observed in Consul 1.8.7, transactions drop the kind, tagged
 * addresses, and proxy and Connect settings.
 */
function toServiceOp(decoded: NonNullable<DecodedTxnOp["Service"]>): TxnOp {
  const { Service: given } = decoded;
  const verb = asCatalogVerb(decoded.Verb);
  if (verb === undefined)
    return {
      kind: "refused",
      what:
        getServiceInstanceError({ id: given.ID, service: given.Service, address: given.Address }) ??
        `unknown Service verb ${goQuote(decoded.Verb)}`,
    };
  return {
    kind: "service",
    verb,
    index: given.ModifyIndex,
    service: {
      node: decoded.Node,
      id: given.ID,
      kind: "",
      service: given.Service,
      tags: given.Tags,
      address: given.Address,
      taggedAddresses: undefined,
      meta: given.Meta,
      port: given.Port,
      weights: normalizeWeights(given.Weights),
      enableTagOverride: given.EnableTagOverride,
      proxy: undefined,
      connect: undefined,
    },
  };
}

/** Converts a check operation. As in Consul, `Type` is dropped. */
function toCheckOp(decoded: NonNullable<DecodedTxnOp["Check"]>): TxnOp {
  const { Check: given } = decoded;
  const verb = asCatalogVerb(decoded.Verb);
  if (verb === undefined)
    return { kind: "refused", what: `unknown Check verb ${goQuote(decoded.Verb)}` };
  return {
    kind: "check",
    verb,
    index: given.ModifyIndex,
    check: {
      node: given.Node,
      checkId: given.CheckID,
      name: given.Name,
      status: given.Status,
      notes: given.Notes,
      output: given.Output,
      serviceId: given.ServiceID,
      serviceName: given.ServiceName,
      serviceTags: given.ServiceTags ?? [],
      type: "",
      definition: given.Definition,
    },
  };
}

/** Encodes the `Results` array, whose items have the form `{"KV":…}`, `{"Node":…}` and so on. */
export function writeTxnResults(results: readonly TxnResult[]): string {
  return writeList(results, writeTxnResult);
}

export function writeTxnErrors(errors: readonly TxnError[]): string {
  return writeList(
    errors,
    (error) => `{"OpIndex":${error.opIndex},"What":${quoteJson(error.what)}}`,
  );
}

function writeTxnResult(result: TxnResult): string {
  switch (result.kind) {
    case "kv":
      return `{"KV":${writeKvEntry(result.entry, result.withValue)}}`;
    case "node":
      return `{"Node":${writeNode(result.node)}}`;
    case "service":
      return `{"Service":${writeService(result.service, "null")}}`;
    case "check":
      return `{"Check":${writeCheck(result.check, "null")}}`;
  }
}
