import { X509Certificate } from "node:crypto";
import { BACKDATED_MS } from "./limits.ts";

/** Time from the issue of a certificate by a cluster's authority to its expiry, without the backdating. */
export function lifetimeMs({ validFrom, validTo }: X509Certificate): number {
  return Date.parse(validTo) - Date.parse(validFrom) - BACKDATED_MS;
}

/** Whether half of a certificate's life is over, so that it is time for another. `now` in milliseconds since 1970. */
export function isDue(certificate: string, now: number): boolean {
  const parsed = new X509Certificate(certificate);
  return now > Date.parse(parsed.validTo) - lifetimeMs(parsed) / 2;
}

/** Whether it has ended. */
export function isOver(certificate: string, now: number): boolean {
  return now >= Date.parse(new X509Certificate(certificate).validTo);
}
