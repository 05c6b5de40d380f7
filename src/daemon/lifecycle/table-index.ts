import { DEFAULT_READ_OPTIONS, type RpcBackend } from "../../model/index.ts";

const METHODS = { services: "Swarm.Services", tasks: "Swarm.Tasks", nodes: "Swarm.Nodes" } as const;

export interface IndexWaitOptions {
  readonly minIndex: number;
  readonly maxWaitMs: number;
  readonly signal: AbortSignal;
}

/**
 * Returns a swarm table's index once it exceeds `minIndex` or `maxWaitMs` has passed. Returns
 * immediately if `minIndex` is 0.
 */
export async function waitForTableIndex(
  backend: RpcBackend,
  table: keyof typeof METHODS,
  { minIndex, maxWaitMs, signal }: IndexWaitOptions,
): Promise<number> {
  const options = { ...DEFAULT_READ_OPTIONS, minIndex, maxWaitMs } as const;
  const { meta } = await backend.call(METHODS[table], { indexOnly: true, options }, (cancel) => {
    if (signal.aborted) cancel();
    else signal.addEventListener("abort", cancel, { once: true });
  });
  return meta.index;
}
