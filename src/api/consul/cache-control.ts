import { BadRequestError } from "../../lib/util/errors.ts";
import type { CacheControl } from "../../model/index.ts";
import type { HttpApiRequest } from "./request.ts";

/**
 * Parses the `Cache-Control` header, ignoring unknown directives. An invalid number throws a 400
 * error with Consul's message.
 */
export function parseCacheControl(call: HttpApiRequest): CacheControl {
  const header = call.header("cache-control").toLowerCase();
  let maxAgeMs: number | undefined;
  let staleIfErrorMs = 0;
  let mustRevalidate = false;
  for (const directive of header === "" ? [] : header.split(",")) {
    const [name = "", value = ""] = directive.trim().split("=", 2);
    if (name === "must-revalidate") mustRevalidate = true;
    else if (name === "max-age" && directive.includes("=")) {
      const ms = parseSecondsAsMs(value);
      if (ms === 0) mustRevalidate = true;
      else if (ms > 0) maxAgeMs = ms;
    } else if (name === "stale-if-error" && directive.includes("="))
      staleIfErrorMs = Math.max(0, parseSecondsAsMs(value));
  }
  return { maxAgeMs, staleIfErrorMs, mustRevalidate };
}

/** Parses a number of seconds and returns it in milliseconds. */
function parseSecondsAsMs(text: string): number {
  if (!/^[+-]?\d{1,12}$/.test(text)) throw new BadRequestError("Invalid Cache-Control header.");
  return Number(text) * 1000;
}
