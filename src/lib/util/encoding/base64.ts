/**
 * Returns the offset at which Go's decoder would reject padded base64, or `undefined` if the text
 * is valid.
 */
export function findInvalidBase64Offset(text: string): number | undefined {
  const plain = text.replace(/[\r\n]/g, "");
  // A pattern that repeats a group of four would overflow the stack on a large value.
  if (plain.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(plain)) return undefined;
  const invalidAt = plain.search(/[^A-Za-z0-9+/]/);
  if (invalidAt === -1) return plain.length - (plain.length % 4);
  const groupOffset = invalidAt % 4;
  if (plain[invalidAt] !== "=" || groupOffset < 2) return invalidAt;
  if (groupOffset === 2 && plain[invalidAt + 1] !== "=")
    return invalidAt + 1 === plain.length ? plain.length : invalidAt;
  return groupOffset === 2 ? invalidAt + 2 : invalidAt + 1;
}
