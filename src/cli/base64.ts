import { BadRequestError } from "../lib/util/errors.ts";

/**
 * Decodes base64 strictly, ignoring line breaks. Throws `BadRequestError` with the offset of the
 * first invalid byte, as Go does.
 */
export function decodeBase64(text: string): Buffer {
  const clean = text.replace(/[\r\n]/g, "");
  const invalid = /[^A-Za-z0-9+/]/.exec(clean.replace(/={0,2}$/, ""));
  if (invalid !== null)
    throw new BadRequestError(`illegal base64 data at input byte ${invalid.index}`);
  if (clean.length % 4 !== 0)
    throw new BadRequestError(
      `illegal base64 data at input byte ${clean.length - (clean.length % 4)}`,
    );
  return Buffer.from(clean, "base64");
}
