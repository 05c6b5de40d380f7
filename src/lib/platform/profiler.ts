import { Session } from "node:inspector/promises";
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";
import { KvorumError } from "../util/errors.ts";
import { type JsonObject, writeJson } from "../util/json.ts";
import { Timer } from "./dial/index.ts";
import type { Profiler } from "./net/host-interfaces.ts";

/** Profiles this process with V8's built-in tools. There is no overhead between profiles. */
export class V8Profiler implements Profiler {
  #busy = false;

  async processor(ms: number, onCancel: (cancel: () => void) => void): Promise<string> {
    if (this.#busy)
      throw new KvorumError(
        "internal",
        "Could not enable CPU profiling: cpu profiling already in use",
      );
    this.#busy = true;
    const session = new Session();
    try {
      session.connect();
      await session.post("Profiler.enable");
      await session.post("Profiler.start");
      await new Promise<void>((resolve) => {
        const timer = new Timer(ms, resolve);
        onCancel(() => {
          timer[Symbol.dispose]();
          resolve();
        });
      });
      const { profile } = await session.post("Profiler.stop");
      return JSON.stringify(profile);
    } finally {
      session.disconnect();
      this.#busy = false;
    }
  }

  memory(): string {
    const spaces = getHeapSpaceStatistics().map((space) => ({
      Name: space.space_name,
      SizeBytes: space.space_size,
      UsedBytes: space.space_used_size,
      PhysicalBytes: space.physical_space_size,
    }));
    return writeJson({
      Process: { ...process.memoryUsage() },
      Heap: { ...getHeapStatistics() },
      Spaces: spaces,
    });
  }

  waits(): string {
    const counts: Record<string, number> = {};
    for (const kind of process.getActiveResourcesInfo()) counts[kind] = (counts[kind] ?? 0) + 1;
    return writeJson(counts satisfies JsonObject);
  }
}
