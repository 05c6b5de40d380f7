import type { ConfigReader } from "./reader.ts";

const KEY = "http_config.response_headers";

/**
 * Reads the configured headers, and skips with a warning each that would make responses invalid.
 */
export function readResponseHeaders(reader: ConfigReader): Readonly<Record<string, string>> {
  const valid = Object.entries(reader.stringMap(KEY)).filter(([name]) => {
    const problem = findProblem(name);
    if (problem !== undefined)
      reader.warn(`${KEY}: ${JSON.stringify(name)} is skipped and has no effect: ${problem}`);
    return problem === undefined;
  });
  return Object.fromEntries(valid);
}

function findProblem(name: string): string | undefined {
  if (!/^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/.test(name))
    return "it is not a valid header name; use ASCII letters, digits and hyphens";
  return /^(content-length|transfer-encoding|trailer)$/i.test(name)
    ? "its value depends on the response body"
    : undefined;
}
