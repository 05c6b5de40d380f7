import type { IngressOptions } from "../proxy/index.ts";
import type { HttpExchange } from "./exchange.ts";

const MAX_FIELD_LENGTH = 256;

/** Logs a request when it ends. The query is omitted, because it often holds credentials. */
export function logAccess(
  exchange: HttpExchange,
  client: string,
  { clock, logger }: Pick<IngressOptions, "clock" | "logger">,
): void {
  const { method, authority, url, headers, isUpgrade, socket, response } = exchange;
  const startedAt = clock.now();
  (isUpgrade ? socket : response).once("close", () =>
    logger.info("Route request", {
      client,
      method: escapeField(method),
      host: escapeField(authority),
      path: escapeField(url.split("?", 1)[0]),
      status: exchange.status,
      ms: Math.round(clock.now() - startedAt),
      agent: escapeField(headers["user-agent"]),
    }),
  );
}

/** Shortens a client's text, and percent-encodes the bytes that are not printable ASCII. */
function escapeField(text = ""): string {
  const encode = (byte: string): string => `%${Buffer.from(byte, "latin1").toString("hex")}`;
  return text.slice(0, MAX_FIELD_LENGTH).replace(/[^ -~]/g, encode);
}
