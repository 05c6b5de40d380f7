import type { CheckDependencies, CheckJob, CheckResult, CheckRunner } from "./types.ts";

/**
 * A check that becomes critical if it is not updated within its TTL. Time during which the agent
 * was stalled does not count.
 */
export class TtlCheck implements CheckRunner {
  readonly #job: CheckJob;
  readonly #dependencies: CheckDependencies;
  #timer: Disposable | undefined;
  #lastOutput = "";

  /**
   * Starts the TTL timer. After an agent restart, `remainingMs` is the unexpired part of the TTL.
   */
  constructor(job: CheckJob, dependencies: CheckDependencies, remainingMs = job.definition.ttlMs) {
    this.#job = job;
    this.#dependencies = dependencies;
    this.#wait(remainingMs);
  }

  get ttlMs(): number {
    return this.#job.definition.ttlMs;
  }

  /** Records an update and resets the TTL. Returns the output, truncated to the size limit. */
  report(status: CheckResult["status"], text: string): string {
    const output = truncateCheckOutput(text, this.#job.outputMaxBytes);
    this.#lastOutput = output;
    this.#wait(this.ttlMs);
    this.#job.report({ status, output });
    return output;
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }

  #wait(ms: number): void {
    this.#timer?.[Symbol.dispose]();
    const before = this.#dependencies.lost.totalMs;
    this.#timer = this.#dependencies.clock.after(ms, () => {
      const lostMs = Math.min(this.#dependencies.lost.totalMs - before, ms);
      if (lostMs > 0) return this.#wait(lostMs);
      const last =
        this.#lastOutput === "" ? "" : ` (last output before timeout follows): ${this.#lastOutput}`;
      this.#job.report({ status: "critical", output: `TTL expired${last}` });
    });
  }
}

/** Truncates TTL check output to `maxBytes` and appends a truncation notice in Consul's format. */
export function truncateCheckOutput(text: string, maxBytes: number): string {
  const bytes = Buffer.byteLength(text);
  if (bytes <= maxBytes) return text;
  return `${decodeTruncatedUtf8(Buffer.from(text).subarray(0, maxBytes))} ... (captured ${maxBytes} of ${bytes} bytes)`;
}

/**
 * Decodes UTF-8 that may end in the middle of a character. As in Go, each byte of the partial
 * character becomes U+FFFD.
 */
function decodeTruncatedUtf8(bytes: Buffer): string {
  let whole = bytes.length;
  while (whole > 0 && isContinuation(bytes[whole - 1] ?? 0)) whole--;
  const leadByte = bytes[whole - 1] ?? 0;
  const rest = bytes.length - whole;
  const wanted = leadByte >= 0xf0 ? 3 : leadByte >= 0xe0 ? 2 : leadByte >= 0xc0 ? 1 : 0;
  if (rest >= wanted) return bytes.toString("utf8");
  return bytes.subarray(0, whole - 1).toString("utf8") + "\uFFFD".repeat(rest + 1);
}

function isContinuation(byte: number): boolean {
  return (byte & 0xc0) === 0x80;
}
