import { readFileSync } from "node:fs";
import type { ClientOptions } from "../../api/client/index.ts";
import { warnOfUnknownFields } from "../../api/client/index.ts";
import { emitWarning } from "../../lib/platform/dial/index.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";

const OPTIONS = ["address", "ssl", "tls", "token", "tokenFile", "auth", "datacenter", "stale"];

/** Reads the token from `tokenFile` unless one is given, and warns of options that are ignored. */
export function resolveClientOptions(
  options: ClientOptions & { readonly tokenFile?: string },
): ClientOptions {
  warnOfUnknownFields("Client", options, OPTIONS);
  const { tokenFile, ...rest } = options;
  if (!tokenFile || rest.token !== undefined) return rest;
  try {
    return { ...rest, token: readFileSync(tokenFile, "utf8").trim() };
  } catch (error) {
    // Earlier versions did not read the file, so the client still starts.
    emitWarning(`Failed to read the token: ${getErrorMessage(error)}`);
    return rest;
  }
}
