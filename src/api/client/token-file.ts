import { readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { emitWarning } from "../../lib/platform/dial/index.ts";
import { decodeText } from "../../lib/util/encoding/text-file.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";

/**
 * Returns a function that reads a token file, and returns the token if it is new. A missing or empty
 * file changes nothing, because it may be in the middle of a rotation. `last` is the token that the
 * caller has already read from the file.
 */
export function followTokenFile(file: string, last?: string): () => string | undefined {
  // Untyped callers also pass a URL.
  const path = typeof file === "string" ? resolve(file) : file;
  return () => {
    const isFirst = last === undefined;
    last ??= "";
    try {
      // A pipe can be read only once.
      if (!isFirst && !statSync(path).isFile()) return undefined;
      const token = decodeText(readFileSync(path), String(path)).trim();
      if (token === "" || token === last) return undefined;
      last = token;
      return token;
    } catch (error) {
      if (isFirst) emitWarning(`Failed to read the token: ${getErrorMessage(error)}`);
      return undefined;
    }
  };
}
