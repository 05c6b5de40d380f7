import { assertNever } from "../../../lib/util/assert.ts";
import { quoteGoBytes } from "../../../lib/util/encoding/go-quote.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import {
  decodeTxn,
  type TxnError,
  type TxnOp,
  type TxnResult,
  txnDecoder,
  writeTxnErrors,
  writeTxnResult,
} from "../../../model/index.ts";
import { describeTxnOperation } from "../audited-objects.ts";
import { decodeBody } from "../body.ts";
import { IDEMPOTENCY_PARAMETERS, parseKeyedWriteOptions } from "../idempotency.ts";
import { addLiveAgentWarning } from "../live-agent.ts";
import { parseReadOptions, READ_PARAMETERS, readListFromBackend } from "../reads.ts";
import { type ListFormat, respondWithList, selectListRows } from "../responses/list-response.ts";
import {
  buildQueryMetaHeaders,
  buildWriteHeaders,
  jsonResponse,
} from "../responses/route-response.ts";
import type { Route, RouteContext } from "../route.ts";
import { addChangeMessage, MESSAGE_PARAMETER } from "./change-message.ts";

/** Maximum number of operations per transaction, as in Consul. */
const MAX_OPS = 128;

const txnRoute: Route = {
  method: "PUT",
  path: "/v1/txn",
  description: "Apply a list of operations atomically",
  parameters: [...READ_PARAMETERS, ...IDEMPOTENCY_PARAMETERS, MESSAGE_PARAMETER],
  body: {
    kind: "collect",
    type: "application/json",
    description: `Up to ${MAX_OPS} operations`,
    decoder: txnDecoder,
    limit: (config) => ({ announced: bodyLimit(config), collected: bodyLimit(config) }),
    tooLarge: (size, limit) =>
      `Request body(${size} bytes) too large, max size: ${limit} bytes. See https://www.consul.io/docs/agent/options.html#txn_max_req_len.`,
  },
  responses: {
    200: "All operations succeeded",
    400: "The request body is invalid",
    409: "An operation failed or was not permitted, so nothing was changed",
    413: "The request is too large, has too many operations, or both writes and reads more than 64 MiB",
  },
  async handle(call, context) {
    const request = decodeBody(
      call.body,
      (body) => decodeTxn(body, context.config.datacenter),
      "Failed to parse body: ",
    );
    if (request.requestedCount > MAX_OPS)
      throw new KvorumError(
        "too-large",
        `Transaction contains too many operations (${request.requestedCount} > ${MAX_OPS})`,
      );
    for (const op of request.ops) rejectLargeValue(op, context);
    if (request.writes) {
      call.audit?.add(request.ops.flatMap(describeTxnOperation));
      const { callerKey, ...options } = parseKeyedWriteOptions(call, context);
      const paged = addChangeMessage(call, {
        datacenter: options.datacenter,
        token: options.token,
        acceptsPages: true,
        callerKey,
      });
      const { results, errors, more, index } = await context.writes.run(call, options.datacenter, {
        send: () => context.backend.call("Txn.Apply", { ops: request.ops, options: paged }),
        readCommit: (response) => response.errors.length === 0 && (response.index ?? true),
        operations: request.ops.length,
      });
      if (errors.length > 0) return jsonResponse(formatTxnErrors(errors, ""), [], 409);
      const headers = buildWriteHeaders(index);
      return addLiveAgentWarning(
        respondWithList(context, { value: results, more }, createResultsFormat(""), headers),
        context,
        writtenNodes(request.ops),
        options,
      );
    }
    const options = { ...parseReadOptions(call, context), minIndex: 0 };
    const read = await readListFromBackend(call, context, "Txn.Read", {
      ops: request.ops,
      options,
    });
    const { value, meta } = read;
    const metaFields = `,"Index":0,"LastContact":${Math.trunc(meta.lastContactMs) * 1_000_000},"KnownLeader":${meta.knownLeader},"ConsistencyLevel":""`;
    // Transactions do not support blocking, so the index header is omitted.
    const headers = buildQueryMetaHeaders(meta).slice(2);
    if (value.errors.length > 0)
      return jsonResponse(formatTxnErrors(value.errors, metaFields), headers, 409);
    const results = selectListRows(read, (page) => page.results);
    return respondWithList(context, results, createResultsFormat(metaFields), headers);
  },
};

const expiringTxnRoute: Route = {
  ...txnRoute,
  path: "/v1/expiry/txn",
  description: "Apply a transaction whose keys must expire",
};

export const txnRoutes: readonly Route[] = [txnRoute, expiringTxnRoute];

/** Returns the names of the nodes that the operations write to. */
function writtenNodes(ops: readonly TxnOp[]): ReadonlySet<string> {
  const nodes = new Set<string>();
  for (const op of ops) {
    if (op.kind === "kv" || op.kind === "refused" || (op.verb !== "set" && op.verb !== "cas"))
      continue;
    nodes.add(getOpNode(op));
  }
  return nodes;
}

function getOpNode(op: Exclude<TxnOp, { readonly kind: "kv" | "refused" }>): string {
  switch (op.kind) {
    case "node":
      return op.node.node;
    case "service":
      return op.service.node;
    case "check":
      return op.check.node;
    default:
      return assertNever(op);
  }
}

function bodyLimit(config: RouteContext["config"]): number {
  return Math.max(config.kvMaxValueBytes, config.txnMaxBytes);
}

function formatTxnErrors(errors: readonly TxnError[], metaFields: string): string {
  return `{"Results":null,"Errors":${writeTxnErrors(errors)}${metaFields}}`;
}

function createResultsFormat(metaFields: string): ListFormat<TxnResult> {
  return { writeRow: writeTxnResult, open: '{"Results":[', close: `],"Errors":null${metaFields}}` };
}

function rejectLargeValue(op: TxnOp, context: RouteContext): void {
  if (op.kind !== "kv" || !("value" in op.op)) return;
  const limit = context.config.kvMaxValueBytes;
  const size = op.op.value.byteLength;
  if (size > limit)
    throw new KvorumError(
      "too-large",
      `Value for key ${quoteGoBytes(op.op.key)} is too large (${size} > ${limit} bytes)`,
    );
}
