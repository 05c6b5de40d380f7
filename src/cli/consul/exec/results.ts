import type { KvClient } from "../../../api/client/index.ts";
import { formatDurationMs } from "../../../lib/util/duration.ts";

/** A job update reported by a node. */
export type ExecResult =
  | { readonly kind: "ack" | "heartbeat"; readonly node: string }
  | { readonly kind: "output"; readonly node: string; readonly text: Buffer }
  | { readonly kind: "exit"; readonly node: string; readonly code: number };

const KEY = /^(.+)\/(ack|exit|out\/[0-9a-f]+)$/;

/**
 * Watches the job's key prefix and yields each result once. Returns or rejects when the signal is
 * aborted.
 */
export async function* watchJobResults(
  kv: KvClient,
  {
    directory,
    waitMs,
    signal,
  }: { readonly directory: string; readonly waitMs: number; readonly signal: AbortSignal },
): AsyncGenerator<ExecResult, void, void> {
  const seen = new Set<string>();
  let index: string | undefined;
  while (!signal.aborted) {
    const { value: keys, index: newest } = await kv.keys(directory, "", {
      wait: formatDurationMs(waitMs),
      signal,
      ...(index === undefined ? {} : { index }),
    });
    if (newest === index) continue;
    index = newest;
    for (const key of keys) {
      if (seen.has(key)) continue;
      seen.add(key);
      const [, node, what] = KEY.exec(key.slice(directory.length)) ?? [];
      if (node === undefined || what === undefined) continue; // This key is the job specification.
      const result =
        what === "ack"
          ? ({ kind: "ack", node } as const)
          : await readResult(kv, { key, node, what, signal });
      if (result !== undefined) yield result;
    }
  }
}

async function readResult(
  kv: KvClient,
  {
    key,
    node,
    what,
    signal,
  }: {
    readonly key: string;
    readonly node: string;
    readonly what: string;
    readonly signal: AbortSignal;
  },
): Promise<ExecResult | undefined> {
  const { value } = await kv.get(key, { signal });
  if (value === undefined) return undefined; // The key was deleted along with its session.
  const bytes = value.value;
  if (what === "exit") return { kind: "exit", node, code: Number(bytes.toString("latin1")) };
  return bytes.length === 0 ? { kind: "heartbeat", node } : { kind: "output", node, text: bytes };
}
