import type { OutputTail } from "../net/host-interfaces.ts";

/** Retains the last bytes of a stream and counts its total size. */
export class TailBuffer {
  readonly #limit: number;
  #chunks: Uint8Array[] = [];
  #held = 0;
  #total = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  add(chunk: Uint8Array): void {
    this.#total += chunk.length;
    this.#chunks.push(chunk);
    this.#held += chunk.length;
    for (
      let first = this.#chunks[0];
      first !== undefined && this.#held - first.length >= this.#limit;
      first = this.#chunks[0]
    ) {
      this.#chunks.shift();
      this.#held -= first.length;
    }
    // Merge small chunks to bound the per-chunk memory overhead.
    if (this.#chunks.length > 64) this.#chunks = [Buffer.concat(this.#chunks)];
  }

  take(): OutputTail {
    const all = Buffer.concat(this.#chunks);
    return {
      retained: all.subarray(Math.max(0, all.length - this.#limit)),
      totalBytes: this.#total,
    };
  }
}

/** Formats the retained tail of a command's output in Consul's format. */
export function formatCommandOutput({ retained, totalBytes }: OutputTail): string {
  const text = retained.toString("utf8");
  return totalBytes > retained.length
    ? `Captured ${retained.length} of ${totalBytes} bytes\n...\n${text}`
    : text;
}
