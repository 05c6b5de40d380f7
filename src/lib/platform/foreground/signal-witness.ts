import { type ChildProcessByStdio, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { realClock } from "../time/clock.ts";

/** A sender that signals several processes in turn, as systemd does, reaches all in this time. */
const BROADCAST_SPREAD_MS = 50;
/** A signal that only the witness has received is forgotten after this time. */
const REPORT_LIFETIME_MS = 1_000;
const ANSWER_TIMEOUT_MS = 2_000;

/**
 * Prints the number of each signal that it receives, and answers each line with an empty one. A
 * signal makes `read` fail as the end of the input does.
 */
const SCRIPT = [
  'for signal; do command trap "echo $signal; trapped=1" "$signal"; done',
  'while trapped=; read -r line || [ -n "$trapped" ]; do [ -z "$line" ] || echo; done',
].join("; ");

/**
 * An idle shell in this process group. The kernel does not tell a process whether a signal was
 * addressed to it or to its group, but one that the witness has received too was a broadcast.
 */
export class SignalWitness implements Disposable {
  readonly #shell: ChildProcessByStdio<Writable, Readable, null>;
  readonly #reports = new Map<number, { readonly at: number; isMatched: boolean }>();
  readonly #awaitedAnswers: (() => void)[] = [];
  #hasEnded = false;

  constructor(signals: readonly number[]) {
    this.#shell = spawn("/bin/sh", ["-c", SCRIPT, "signal-witness", ...signals.map(String)], {
      stdio: ["pipe", "pipe", "ignore"],
      env: {},
      cwd: "/",
    });
    // Without a witness, every signal counts as addressed to this process alone.
    const end = (): void => {
      this.#hasEnded = true;
      for (const resolve of this.#awaitedAnswers.splice(0)) resolve();
    };
    this.#shell.on("error", end).on("close", end).stdin.on("error", end);
    createInterface({ input: this.#shell.stdout }).on("line", (line) => {
      if (line === "") this.#awaitedAnswers.shift()?.();
      else this.#reports.set(Number(line), { at: realClock.now(), isMatched: false });
    });
  }

  /** Waits until the witness is ready, and has reported each signal that it has received. */
  async catchUp(): Promise<void> {
    if (this.#hasEnded) return;
    await new Promise<void>((resolve) => {
      const timeout = setTimeout(resolve, ANSWER_TIMEOUT_MS);
      this.#awaitedAnswers.push(() => {
        clearTimeout(timeout);
        resolve();
      });
      this.#shell.stdin.write("sync\n");
    });
  }

  /**
   * Reports whether a signal has also reached the rest of the process group. `receivedAt` is the
   * value of `realClock.now()` at its arrival.
   */
  async isBroadcast(signal: number, receivedAt: number): Promise<boolean> {
    await sleep(Math.max(0, receivedAt + BROADCAST_SPREAD_MS - realClock.now()));
    await this.catchUp();
    const report = this.#reports.get(signal);
    if (report === undefined) return false;
    // The shell reports signals that arrive in quick succession only once.
    const maxAgeMs = report.isMatched ? BROADCAST_SPREAD_MS : REPORT_LIFETIME_MS;
    report.isMatched = true;
    return receivedAt - report.at <= maxAgeMs;
  }

  [Symbol.dispose](): void {
    this.#shell.kill("SIGKILL");
  }
}
