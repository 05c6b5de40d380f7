import { findInvalidBase64Offset } from "../lib/util/encoding/base64.ts";
import { BadRequestError } from "../lib/util/errors.ts";

/**
 * Decodes base64 strictly, ignoring line breaks. Throws `BadRequestError` with the offset of the
 * first invalid byte, as Go does.
 */
export function decodeBase64(text: string): Buffer {
  const offset = findInvalidBase64Offset(text);
  if (offset !== undefined)
    throw new BadRequestError(`illegal base64 data at input byte ${offset}`);
  return Buffer.from(text, "base64");
}
