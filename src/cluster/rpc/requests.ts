import { BadRequestError } from "../../lib/util/errors.ts";
import { record, type Shape, ShapeError } from "../../lib/util/shape.ts";
import { METHODS, type MethodName, type RequestOf, readOptionsShape, type Streams, writeOptionsShape } from "../../model/index.ts";

export function isMethod(name: unknown): name is MethodName {
  return typeof name === "string" && Object.hasOwn(METHODS, name);
}

/** Throws `bad-request` on anything but a request of the method: what reaches the log must be sound, whoever sent it. */
export function decodeRequest<M extends MethodName>(method: M, value: unknown): RequestOf<M> {
  const shape: Shape<RequestOf<MethodName>> = METHODS[method].request;
  return decode(`request of ${method}`, shape, value) as RequestOf<M>; // as its own shape made it
}

function decode<T>(what: string, shape: Shape<T>, value: unknown): T {
  try {
    return shape(value, "request");
  } catch (error) {
    if (error instanceof ShapeError) throw new BadRequestError(`Cannot read ${what}: ${error.fault}`, { cause: error });
    throw error;
  }
}

type StreamRequest =
  | { readonly name: "Snapshot.Save"; readonly request: Streams["Snapshot.Save"]["request"] }
  | { readonly name: "Snapshot.Restore"; readonly request: Omit<Streams["Snapshot.Restore"]["request"], "body"> };

const save = record<Streams["Snapshot.Save"]["request"]>({ options: readOptionsShape });
const restore = record<Omit<Streams["Snapshot.Restore"]["request"], "body">>({ options: writeOptionsShape });

/** Throws `bad-request` on an unknown stream, and on anything but its request. */
export function decodeStreamRequest(name: unknown, value: unknown): StreamRequest {
  if (name === "Snapshot.Save") return { name, request: decode(`request of stream ${name}`, save, value) };
  if (name === "Snapshot.Restore") return { name, request: decode(`request of stream ${name}`, restore, value) };
  throw new BadRequestError(`Unknown stream "${String(name).slice(0, 100)}"`);
}
