import { unreachable } from "../../../lib/util/assert.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { goQuoteBytes } from "../../../lib/util/go-quote.ts";
import { decodeTxn, type TxnOp, writeTxnErrors, writeTxnResults } from "../../../model/index.ts";
import { jsonAnswer, metaHeaders } from "../answer.ts";
import { decodeBody } from "../body.ts";
import { warned } from "../live-agent.ts";
import { ask, READ_PARAMETERS, readOptions, writeOptions } from "../reads.ts";
import type { Route, RouteContext } from "../route.ts";

/** Operations that one transaction may have. Consul api-docs, transactions. */
const MAX_OPS = 64;

/** Consul api-docs, transactions. */
export const txnRoutes: readonly Route[] = [
  {
    method: "PUT",
    path: "/v1/txn",
    about: "Do all of a list of operations, or none",
    parameters: READ_PARAMETERS,
    body: {
      kind: "collect",
      type: "application/json",
      about: "A list of operations: KV, Node, Service, Check",
      limit: (config) => ({ announced: bodyLimit(config), collected: bodyLimit(config) }),
      tooLarge: (size, limit) =>
        `Request body(${size} bytes) too large, max size: ${limit} bytes. See https://www.consul.io/docs/agent/options.html#txn_max_req_len.`,
    },
    answers: {
      200: "Results; with X-Kvorum-Warning when a node that was written to has a live agent",
      400: "The body cannot be read",
      409: "Errors: nothing was done",
      413: "Too large, too many operations, or it reads more than 64 MiB",
    },
    async handle(call, context) {
      const request = decodeBody(call.body, (body) => decodeTxn(body, context.config.datacenter), "Failed to parse body: ");
      if (request.given > MAX_OPS) throw new KvorumError("too-large", `Transaction contains too many operations (${request.given} > ${MAX_OPS})`);
      for (const op of request.ops) refuseLargeValue(op, context);
      if (request.writes) {
        const options = writeOptions(call, context);
        const { results, errors } = await context.backend.call("Txn.Apply", { ops: request.ops, options });
        if (errors.length > 0) return jsonAnswer(answerText(results, errors, ""), [], 409);
        return warned(jsonAnswer(answerText(results, errors, ""), [], 200), context, writtenNodes(request.ops), options);
      }
      const options = { ...readOptions(call, context), minIndex: 0 };
      const { value, meta } = await ask(call, context, "Txn.Read", { ops: request.ops, options });
      const told = `,"Index":0,"LastContact":${Math.trunc(meta.lastContactMs) * 1_000_000},"KnownLeader":${meta.knownLeader},"ConsistencyLevel":""`;
      // no blocking: the index is left out of the headers
      return jsonAnswer(answerText(value.results, value.errors, told), metaHeaders(meta).slice(2), value.errors.length > 0 ? 409 : 200);
    },
  },
];

/** Nodes that something was written of. */
function writtenNodes(ops: readonly TxnOp[]): ReadonlySet<string> {
  const nodes = new Set<string>();
  for (const op of ops) {
    if (op.kind === "kv" || op.kind === "refused" || (op.verb !== "set" && op.verb !== "cas")) continue;
    nodes.add(nodeOf(op));
  }
  return nodes;
}

function nodeOf(op: Exclude<TxnOp, { readonly kind: "kv" | "refused" }>): string {
  switch (op.kind) {
    case "node":
      return op.node.node;
    case "service":
      return op.service.node;
    case "check":
      return op.check.node;
    default:
      return unreachable(op);
  }
}

function bodyLimit(config: RouteContext["config"]): number {
  return Math.max(config.kvMaxValueBytes, config.txnMaxBytes);
}

function answerText(results: Parameters<typeof writeTxnResults>[0], errors: Parameters<typeof writeTxnErrors>[0], told: string): string {
  return errors.length > 0 ? `{"Results":null,"Errors":${writeTxnErrors(errors)}${told}}` : `{"Results":${writeTxnResults(results)},"Errors":null${told}}`;
}

function refuseLargeValue(op: TxnOp, context: RouteContext): void {
  if (op.kind !== "kv" || !("value" in op.op)) return;
  const limit = context.config.kvMaxValueBytes;
  const size = op.op.value.byteLength;
  if (size > limit) throw new KvorumError("too-large", `Value for key ${goQuoteBytes(op.op.key)} is too large (${size} > ${limit} bytes)`);
}
