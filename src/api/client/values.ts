// Validates values from untyped callers, which would otherwise be coerced silently.
import { BadRequestError } from "../../lib/util/errors.ts";

/** Throws `BadRequestError` unless the body is absent, text, bytes or a sequence of those. */
export function validateBody(body: unknown): void {
  const boxed: object = Object(body);
  if (Array.isArray(body)) for (const chunk of body) validateBody(chunk);
  else if (body !== undefined && !(Symbol.iterator in boxed || Symbol.asyncIterator in boxed))
    throw createValueError();
}

/** Copies a value. Throws `BadRequestError` for an array whose elements would be lost. */
export function toBytes(value: Uint8Array | string): Buffer {
  const bytes = Buffer.from(value);
  if (Array.isArray(value) && value.some((each, at) => each !== bytes[at]))
    throw createValueError();
  return bytes;
}

function createValueError(): BadRequestError {
  return new BadRequestError("A value must be a string or bytes. Use JSON.stringify for others");
}
