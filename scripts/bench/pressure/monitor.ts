import type { ServerProcess } from "../../../test/support/server-process.ts";
import { sleep } from "../../../test/support/until.ts";

const POLL_INTERVAL_MS = 5_000;
const REQUEST_OPTIONS = { timeoutMs: 60_000 };

export interface ServerHealth {
  readonly elections: number;
  readonly crashes: number;
  /** The longest CPU time of one event-loop tick without garbage collection, if it is reported. */
  readonly longestStallMs: number | undefined;
  /** The same for ticks in which V8 was marking the heap. */
  readonly longestMarkingStallMs: number | undefined;
  readonly peakMemoryBytes: number;
}

interface Metrics {
  readonly Samples: readonly { readonly Name: string; readonly Max: number }[];
}

/** Runs `work`, and reports what happened to the servers meanwhile. */
export async function monitorServers(
  servers: readonly ServerProcess[],
  work: () => Promise<void>,
): Promise<ServerHealth> {
  const listRunning = (): readonly ServerProcess[] => servers.filter((server) => server.running);
  const readNewestTerm = async (): Promise<number> =>
    Math.max(...(await Promise.all(listRunning().map(readTerm))));
  const firstTerm = await readNewestTerm();
  const maxima = new Map<string, number>();
  let peakMemoryBytes = 0;
  let isDone = false;
  const poll = async (): Promise<void> => {
    // The metrics cover the last complete interval of 10 s, so poll twice more after the work.
    for (let remaining = 2; remaining > 0; remaining -= isDone ? 1 : 0) {
      await sleep(POLL_INTERVAL_MS);
      for (const server of listRunning()) {
        peakMemoryBytes = Math.max(peakMemoryBytes, server.process.memory());
        for (const { Name: name, Max: max } of await readSamples(server))
          maxima.set(name, Math.max(max, maxima.get(name) ?? 0));
      }
    }
  };
  const finished = work().finally(() => {
    isDone = true;
  });
  await Promise.all([finished, poll()]);
  return {
    elections: (await readNewestTerm()) - firstTerm,
    crashes: servers.length - listRunning().length,
    longestStallMs: maxima.get("consul.runtime.stall.work"),
    longestMarkingStallMs: maxima.get("consul.runtime.stall.marking"),
    peakMemoryBytes,
  };
}

async function readTerm({ api }: ServerProcess): Promise<number> {
  const self = (await api.json("GET", "/v1/agent/self", REQUEST_OPTIONS)) as {
    readonly Stats: { readonly raft: { readonly term: string } };
  };
  return Number(self.Stats.raft.term);
}

async function readSamples({ api }: ServerProcess): Promise<Metrics["Samples"]> {
  const { Samples } = (await api.json("GET", "/v1/agent/metrics", REQUEST_OPTIONS)) as Metrics;
  return Samples;
}
