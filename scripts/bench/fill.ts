import type { ServerProcess } from "../../test/support/server-process.ts";

/** Maximum number of operations per transaction. */
const BATCH = 64;
/** Number of concurrent transactions. */
const WRITERS = 8;
const POOL_BYTES = 8192;

/** Returns the name of the nth benchmark key. */
export function keyName(directory: string, n: number): string {
  return `bench/${directory}/${String(n).padStart(8, "0")}`;
}

/** Writes keys in transactions, with incompressible values. */
export async function fill(
  server: Pick<ServerProcess, "api">,
  directory: string,
  { keys, valueBytes }: { readonly keys: number; readonly valueBytes: number },
): Promise<void> {
  const pool = Buffer.from(crypto.getRandomValues(new Uint8Array(POOL_BYTES)));
  const valueFor = (n: number): string =>
    pool.toString(
      "base64",
      n % (POOL_BYTES - valueBytes),
      (n % (POOL_BYTES - valueBytes)) + valueBytes,
    );
  let next = 0;
  const writer = async (): Promise<void> => {
    while (next < keys) {
      const first = next;
      next += BATCH;
      const count = Math.min(BATCH, keys - first);
      const body = JSON.stringify(
        Array.from({ length: count }, (_, at) => ({
          KV: {
            Verb: "set",
            Key: keyName(directory, first + at),
            Value: valueFor(first + at),
          },
        })),
      );
      const response = await server.api.requestWithRetry("PUT", "/v1/txn", {
        body,
        timeoutMs: 120_000,
      });
      if (response.status !== 200)
        throw new Error(`Transaction: ${response.status} ${response.body.toString()}`);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
}
