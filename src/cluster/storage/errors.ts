import { KvorumError } from "../../lib/util/errors.ts";

/** Thrown when stored data is damaged. The message names the file and explains how to recover. */
export class CorruptError extends KvorumError {
  override readonly name = "CorruptError";

  constructor(path: string, problem: string, options?: { readonly cause?: unknown }) {
    super(
      "corrupt",
      `Cannot use "${path}": ${problem}. Keep a copy of the data directory; then either restore it from a backup of this server, ` +
        "or move it away and let this server join again as a new one while a majority of the others still runs",
      options,
    );
  }
}
