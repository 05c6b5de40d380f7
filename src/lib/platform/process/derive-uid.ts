import { createHash } from "node:crypto";

/** Returns a UUID that is always the same for the same seed. */
export function deriveUid(seed: string): string {
  const hex = createHash("sha256").update(seed).digest("hex");
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, "$1-$2-$3-$4-$5");
}
