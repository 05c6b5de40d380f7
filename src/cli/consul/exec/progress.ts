import { sleepUnlessAborted } from "../../../api/client/index.ts";
import { assertNever } from "../../../lib/util/assert.ts";
import type { Terminal } from "../../command.ts";
import type { ExecResult } from "./results.ts";

/** Exit code used when a node fails or does not finish. */
const FAILED = 2;
const INTERRUPTED = 1;

/**
 * Prints and counts the job results that nodes report. Stops when no new result arrives within the
 * wait time.
 */
export class ExecProgressPrinter {
  readonly #terminal: Terminal;
  readonly #verbose: boolean;
  readonly #waitMs: number;
  #acknowledged = 0;
  #finished = 0;
  #failed = 0;

  constructor({
    terminal,
    verbose,
    waitMs,
  }: { readonly terminal: Terminal; readonly verbose: boolean; readonly waitMs: number }) {
    this.#terminal = terminal;
    this.#verbose = verbose;
    this.#waitMs = waitMs;
  }

  /** Whether any node has accepted the job. */
  get isAcknowledged(): boolean {
    return this.#acknowledged > 0;
  }

  /** Consumes the results and returns the exit code. Rejects if reading them fails. */
  async follow(
    results: AsyncGenerator<ExecResult, void, void>,
    stop: AbortSignal,
  ): Promise<number> {
    const { realClock } = await import("../../../lib/platform/index.ts");
    const startedAt = realClock.now();
    let next = results.next();
    for (;;) {
      // Wait longer while some nodes are still running the job.
      const timeoutController = new AbortController();
      const timeout = sleepUnlessAborted(
        this.#acknowledged > this.#finished ? 2 * this.#waitMs : this.#waitMs,
        AbortSignal.any([timeoutController.signal, stop]),
      );
      const first = await Promise.race([next, timeout]);
      timeoutController.abort();
      if (stop.aborted) {
        // Ignore the rejection of the pending read, which the stop signal aborts.
        next.catch(() => undefined);
        return INTERRUPTED;
      }
      if (first === undefined || first.done === true) break;
      this.#handleResult(first.value);
      next = results.next();
    }
    // Ignore the rejection of the pending read, which the caller will abort.
    next.catch(() => undefined);
    this.#terminal.print(
      `${this.#finished} / ${this.#acknowledged} node(s) completed / acknowledged`,
    );
    if (this.#verbose)
      this.#terminal.print(
        `Completed in ${((realClock.now() - startedAt) / 1_000).toFixed(2)} seconds`,
      );
    return this.#failed > 0 || this.#finished < this.#acknowledged ? FAILED : 0;
  }

  #handleResult(result: ExecResult): void {
    switch (result.kind) {
      case "ack":
        this.#acknowledged += 1;
        return this.#printStatus(result.node, "acknowledged", this.#verbose);
      case "heartbeat":
        return this.#printStatus(result.node, "heartbeat received", this.#verbose);
      case "output":
        return this.#terminal.print(prefixLines("   ", result.node, result.text.toString("utf8")));
      case "exit":
        this.#finished += 1;
        if (result.code !== 0) this.#failed += 1;
        return this.#printStatus(result.node, `finished with exit code ${result.code}`, true);
      default:
        return assertNever(result);
    }
  }

  #printStatus(node: string, status: string, visible: boolean): void {
    if (visible) this.#terminal.print(prefixLines("==>", node, status));
  }
}

function prefixLines(mark: string, node: string, text: string): string {
  return text
    .split("\n")
    .map((line) => `${mark} ${node}: ${line}`)
    .join("\n")
    .trimEnd();
}
