import { normalizeUuid } from "../lib/util/uuid.ts";
import type {
  AclWriteRequest,
  KvReadOp,
  KvWriteOp,
  MethodName,
  MethodRequest,
  TxnOp,
} from "../model/index.ts";

/**
 * Converts UUIDs that refer to server-generated objects to lowercase, before the request is
 * authorized or written to the log. Node IDs and token accessor IDs are not converted, because
 * clients may choose them; the state store looks them up case-insensitively. Token secrets are
 * compared exactly.
 */
export function normalizeUuids<M extends MethodName>(
  method: M,
  request: MethodRequest<M>,
): MethodRequest<M> {
  return NORMALIZERS[method]?.(request) ?? request;
}

const NORMALIZERS: {
  readonly [M in MethodName]?: (request: MethodRequest<M>) => MethodRequest<M>;
} = {
  "KV.Apply": (request) =>
    "session" in request.write ? { ...request, write: withSession(request.write) } : request,
  "Txn.Apply": withOps,
  "Txn.Read": withOps,
  "Session.Get": withId,
  "Session.Renew": withId,
  "Session.Destroy": withId,
  "Query.Create": (request) => ({ ...request, query: withSession(request.query) }),
  "Query.Update": (request) => ({ ...request, query: withSession(withId(request.query)) }),
  "Query.Get": withId,
  "Query.Delete": withId,
  "Acl.Read": (request) =>
    request.by === "policy" || request.by === "role"
      ? { ...request, of: normalizeUuid(request.of) }
      : request,
  "Acl.Write": (request) => ({ ...request, input: normalizeAclWrite(request.input) }),
  // An auth method's ID is its name and not a UUID, so it is not converted.
  "Acl.Delete": (request) =>
    request.table === "aclAuthMethods" || request.table === "aclTokens" ? request : withId(request),
  "Operator.RaftRemovePeer": withId,
  "Operator.RaftTransferLeader": withId,
};

function withId<T extends { readonly id: string }>(value: T): T {
  return { ...value, id: normalizeUuid(value.id) };
}

function withSession<T extends { readonly session: string }>(value: T): T {
  return { ...value, session: normalizeUuid(value.session) };
}

function withOps<T extends { readonly ops: readonly TxnOp[] }>(request: T): T {
  const normalize = (op: KvReadOp | KvWriteOp): KvReadOp | KvWriteOp =>
    "session" in op ? withSession(op) : op;
  return {
    ...request,
    ops: request.ops.map((op) => (op.kind === "kv" ? { ...op, op: normalize(op.op) } : op)),
  };
}

function normalizeAclWrite(input: AclWriteRequest): AclWriteRequest {
  if (input.kind === "policy") return { ...input, policy: withId(input.policy) };
  if (input.kind === "role") return { ...input, role: withId(input.role) };
  return input.kind === "rule" ? { ...input, rule: withId(input.rule) } : input;
}
