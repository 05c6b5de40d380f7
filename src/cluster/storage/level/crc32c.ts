/**
 * The bit-reversed Castagnoli polynomial (RFC 3720 §12.1), which LevelDB uses for its checksums.
 */
const POLYNOMIAL = 0x82f6_3b78;
const TABLE = makeTable();

/**
 * Computes the CRC-32C of the bytes. To extend an earlier checksum, pass it as `start`.
 *
 * `@aws-crypto/crc32c` 5.2 gives the same result, but takes 400 µs for a 32 KiB block instead of 28.
 */
export function computeCrc32c(bytes: Uint8Array, start = 0): number {
  let crc = ~start;
  let at = 0;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  // Eight bytes per step, whose lookups do not depend on each other ("slicing by 8").
  for (; at + 8 <= bytes.length; at += 8) {
    const low = crc ^ view.getInt32(at, true);
    const high = view.getInt32(at + 4, true);
    crc = lookUp(7, low) ^ lookUp(6, low >>> 8) ^ lookUp(5, low >>> 16) ^ lookUp(4, low >>> 24);
    crc ^=
      lookUp(3, high) ^ lookUp(2, high >>> 8) ^ lookUp(1, high >>> 16) ^ lookUp(0, high >>> 24);
  }
  for (; at < bytes.length; at++) crc = lookUp(0, crc ^ (bytes[at] ?? 0)) ^ (crc >>> 8);
  return ~crc >>> 0;
}

/**
 * Masks a checksum as LevelDB does (rotate right by 15, add a constant), because a CRC over data
 * with embedded CRCs is weak.
 */
export function maskCrc32c(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + 0xa282_ead8) >>> 0;
}

/** Returns the remainder of a byte that `followingBytes` zero bytes follow. */
function lookUp(followingBytes: number, byte: number): number {
  return TABLE[followingBytes * 256 + (byte & 0xff)] ?? 0;
}

function makeTable(): Int32Array {
  return Int32Array.from({ length: 8 * 256 }, (_, at) => {
    let crc = at & 0xff;
    const bits = 8 * (1 + (at >> 8));
    for (let bit = 0; bit < bits; bit++) crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
    return crc;
  });
}
