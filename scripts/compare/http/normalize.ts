import type { ApiResponse } from "../../../test/support/api.ts";

/** A response with server-specific values masked, and the indexes it contained. */
export interface NormalizedResponse {
  readonly text: string;
  readonly indexes: readonly number[];
}

const HEADERS = ["content-type", "x-consul-knownleader", "x-consul-effective-consistency"];
const INDEX = /("(?:Create|Modify)Index": ?|current modify index |index is )(\d+)/g;
/** The fields of an agent's checks that Consul 1.8.7 lacks. */
const CHECK_TIMING = /"Interval": ?"[^"]*",\s*"Timeout": ?"[^"]*",\s*(?="Definition")/g;
const UUID = /[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}/g;

/** Normalizes a response for comparison. `address` is the responding server's address. */
export function normalizeResponse(
  response: ApiResponse,
  { address, unordered }: { readonly address: string; readonly unordered: boolean },
): NormalizedResponse {
  const shown = response.headers["x-consul-index"];
  const indexes = typeof shown === "string" ? [Number(shown)] : [];
  const plain = response.body
    .toString()
    .replaceAll(address, "<address>")
    .replace(CHECK_TIMING, "")
    .replace(UUID, "<uuid>")
    .replace(INDEX, (_, before: string, index: string) => {
      indexes.push(Number(index));
      return `${before}0`;
    });
  const head = `${response.status} ${HEADERS.map((name) => `${name}=${String(response.headers[name])}`).join(" ")}`;
  if (!unordered) return { text: `${head}\n${plain}`, indexes };
  return { text: `${head}\n${sorted(plain)}`, indexes: indexes.sort((a, b) => a - b) };
}

function sorted(text: string): string {
  try {
    return JSON.stringify(sortDeep(JSON.parse(text)), undefined, 1);
  } catch {
    return text; // Not JSON, such as an error message.
  }
}

function sortDeep(value: unknown): unknown {
  if (Array.isArray(value))
    return value.map(sortDeep).sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, member]) => [name, sortDeep(member)]),
  );
}

/** The Raft indexes that the two servers returned for the same request. */
export interface IndexPair {
  readonly step: number;
  readonly ours: number;
  readonly theirs: number;
}

/**
 * Returns the first two requests whose Raft indexes are ordered differently on the two servers, or
 * `undefined` if the order always matches.
 */
export function findOrderMismatch(
  pairs: readonly IndexPair[],
): readonly [IndexPair, IndexPair] | undefined {
  for (const [at, later] of pairs.entries()) {
    const earlier = pairs
      .slice(0, at)
      .find((one) => Math.sign(one.ours - later.ours) !== Math.sign(one.theirs - later.theirs));
    if (earlier !== undefined) return [earlier, later];
  }
  return undefined;
}
