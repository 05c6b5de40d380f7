/**
 * The bit-reversed Castagnoli polynomial (RFC 3720 §12.1), which LevelDB uses for its checksums.
 */
const POLYNOMIAL = 0x82f6_3b78;
const TABLE = makeTable();

/** Computes the CRC-32C of the bytes. To extend an earlier checksum, pass it as `start`. */
export function computeCrc32c(bytes: Uint8Array, start = 0): number {
  let crc = ~start;
  for (let at = 0; at < bytes.length; at++) {
    crc = (TABLE[(crc ^ (bytes[at] ?? 0)) & 0xff] ?? 0) ^ (crc >>> 8);
  }
  return ~crc >>> 0;
}

/**
 * Masks a checksum as LevelDB does (rotate right by 15, add a constant), because a CRC over data
 * with embedded CRCs is weak.
 */
export function maskCrc32c(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + 0xa282_ead8) >>> 0;
}

function makeTable(): Uint32Array {
  return Uint32Array.from({ length: 256 }, (_, byte) => {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
    return crc >>> 0;
  });
}
