import { BadRequestError } from "../../lib/util/errors.ts";
import { list, optional, record, type Schema, SchemaError, text } from "../../lib/util/schema.ts";
import {
  type MethodName,
  type MethodRequest,
  RPC_METHODS,
  readOptionsSchema,
  type Streams,
  writeOptionsSchema,
} from "../../model/index.ts";

export function isMethod(name: unknown): name is MethodName {
  return typeof name === "string" && Object.hasOwn(RPC_METHODS, name);
}

/**
 * Validates a request and throws `bad-request` if it is invalid. Everything that reaches the Raft
 * log must be well-formed, regardless of the sender.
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
  | { readonly name: "Snapshot.Save"; readonly request: Streams["Snapshot.Save"]["request"] }
  | {
      readonly name: "Snapshot.Restore";
      readonly request: Omit<Streams["Snapshot.Restore"]["request"], "body">;
    };

const save = record<Streams["Snapshot.Save"]["request"]>({ options: readOptionsSchema });
const restore = record<Omit<Streams["Snapshot.Restore"]["request"], "body">>({
  options: writeOptionsSchema,
});

/**
 * Validates a stream request. Throws `bad-request` if the stream is unknown or the request is
 * invalid.
 */
export function decodeStreamRequest(name: unknown, value: unknown): StreamRequest {
  if (name === "Snapshot.Save")
    return { name, request: decode(`request of stream ${name}`, save, value) };
  if (name === "Snapshot.Restore")
    return { name, request: decode(`request of stream ${name}`, restore, value) };
  throw new BadRequestError(`Unknown stream "${String(name).slice(0, 100)}"`);
}

/** Decodes the result of a restore. Older servers send none. */
export const restoreResponse = optional(
  record<NonNullable<Streams["Snapshot.Restore"]["response"]>>({ warnings: list(text) }),
);
