// A CRC-32 is the remainder of a polynomial division over GF(2). Appending n bytes multiplies the
// earlier remainder by x^(8n), and adds the remainder of those bytes. The highest bit of a number
// stands for x^0.
import { crc32 } from "node:zlib";

const POLYNOMIAL = 0xedb88320 | 0;
const ONE = 1 << 31;
const X_TO_THE_8TH = 1 << 23;

/**
 * Returns a function that equals `(previous) => crc32(bytes, previous)`, but does not read or keep
 * the bytes.
 */
export function prepareCrc32Append(bytes: Uint8Array): (previous: number) => number {
  const own = crc32(bytes);
  let factor = ONE;
  let square = X_TO_THE_8TH;
  for (let exponent = bytes.length; exponent > 0; exponent >>>= 1) {
    if (exponent & 1) factor = multiply(factor, square);
    square = multiply(square, square);
  }
  return (previous) => (multiply(previous, factor) ^ own) >>> 0;
}

/** Multiplies two polynomials modulo that of CRC-32. */
function multiply(left: number, right: number): number {
  let product = 0;
  let shifted = right;
  for (let terms = left | 0; terms !== 0; terms <<= 1) {
    if (terms < 0) product ^= shifted;
    shifted = (shifted >>> 1) ^ (shifted & 1 ? POLYNOMIAL : 0);
  }
  return product;
}
