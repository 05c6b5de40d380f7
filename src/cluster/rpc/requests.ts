import { BadRequestError } from "../../lib/util/errors.ts";
import {
  booleanSchema,
  list,
  optional,
  record,
  type Schema,
  SchemaError,
  stringSchema,
} from "../../lib/util/schema.ts";
import {
  type MethodName,
  type MethodRequest,
  RPC_METHODS,
  readOptionsSchema,
  type StreamingRpcMethods,
  writeOptionsSchema,
} from "../../model/index.ts";

export function isRpcMethodName(name: unknown): name is MethodName {
  return typeof name === "string" && Object.hasOwn(RPC_METHODS, name);
}

/**
 * Validates a request and throws an error with code `bad-request` if it is invalid. Requests from
 * trusted peers are validated too, because malformed data must never reach the Raft log.
 */
export function decodeRequest<M extends MethodName>(method: M, value: unknown): MethodRequest<M> {
  const schema: Schema<MethodRequest<MethodName>> = RPC_METHODS[method].request;
  // validated by the method's schema
  return decode(`request of ${method}`, schema, value) as MethodRequest<M>;
}

function decode<T>(what: string, schema: Schema<T>, value: unknown): T {
  try {
    return schema(value, "request");
  } catch (error) {
    if (error instanceof SchemaError)
      throw new BadRequestError(`Cannot read ${what}: ${error.reason}`, { cause: error });
    throw error;
  }
}

type StreamRequest =
  | {
      readonly name: "Snapshot.Save";
      readonly request: StreamingRpcMethods["Snapshot.Save"]["request"];
    }
  | {
      readonly name: "Snapshot.Restore";
      readonly request: Omit<StreamingRpcMethods["Snapshot.Restore"]["request"], "body">;
    };

const save = record<StreamingRpcMethods["Snapshot.Save"]["request"]>({
  options: readOptionsSchema,
  isUnprivileged: optional(booleanSchema),
  wantsFileKey: optional(booleanSchema),
});
const restore = record<Omit<StreamingRpcMethods["Snapshot.Restore"]["request"], "body">>({
  options: writeOptionsSchema,
  isUnprivileged: optional(booleanSchema),
  restoresAcls: optional(booleanSchema),
  id: optional(stringSchema),
});

/**
 * Validates a stream request. Throws an error with code `bad-request` if the stream is unknown or
 * the request is invalid.
 */
export function decodeStreamRequest(name: unknown, value: unknown): StreamRequest {
  if (name === "Snapshot.Save")
    return { name, request: decode(`request of stream ${name}`, save, value) };
  if (name === "Snapshot.Restore")
    return { name, request: decode(`request of stream ${name}`, restore, value) };
  throw new BadRequestError(`Unknown stream "${String(name).slice(0, 100)}"`);
}

/**
 * Decodes the response to a snapshot restore. The response is empty if the server runs an older
 * version.
 */
export const snapshotRestoreResponseSchema = optional(
  record<NonNullable<StreamingRpcMethods["Snapshot.Restore"]["response"]>>({
    warnings: list(stringSchema),
    notes: optional(list(stringSchema)),
  }),
);
