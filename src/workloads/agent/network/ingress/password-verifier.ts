import { createHash } from "node:crypto";
import { Worker } from "node:worker_threads";
import type { Logger } from "../../../../lib/platform/index.ts";

/** Maximum number of passwords that wait to be hashed. Further requests get status 429. */
const MAX_PENDING_PASSWORDS = 256;
/** The share of one client address, so that a client that guesses cannot lock out the others. */
const MAX_PENDING_PASSWORDS_PER_CLIENT = 8;
/** Number of correct passwords that are remembered, so that each is hashed only once. */
const MAX_CACHED_PASSWORDS = 4_096;

/** `busy` means that too many passwords are waiting, and `failed` that the thread has died. */
type PasswordVerdict = "correct" | "wrong" | "busy" | "failed";

interface PendingCheck {
  readonly client: string;
  readonly verdict: Promise<PasswordVerdict>;
  readonly resolve: (verdict: PasswordVerdict) => void;
}

/** Checks passwords against hashes in a thread of its own, which starts on first use. */
export class PasswordVerifier implements Disposable {
  readonly #logger: Logger;
  /** Digests of correct passwords with their hashes, oldest first. */
  readonly #correct = new Set<string>();
  /** Checks by digest, in the order in which the thread answers. */
  readonly #pending = new Map<string, PendingCheck>();
  #worker: Worker | undefined;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** `hash` must have a format that `readPasswordFile` accepts. Never rejects. */
  async verify(password: string, hash: string, client: string): Promise<PasswordVerdict> {
    const digest = createHash("sha256").update(`${hash}:${password}`).digest("base64");
    if (this.#correct.has(digest)) return "correct";
    const running = this.#pending.get(digest);
    if (running !== undefined) return running.verdict;
    const own = [...this.#pending.values()].filter((check) => check.client === client);
    if (
      this.#pending.size >= MAX_PENDING_PASSWORDS ||
      own.length >= MAX_PENDING_PASSWORDS_PER_CLIENT
    )
      return "busy";
    let resolve: PendingCheck["resolve"] = () => undefined;
    const verdict = new Promise<PasswordVerdict>((settle) => {
      resolve = settle;
    });
    this.#pending.set(digest, { client, verdict, resolve });
    try {
      this.#worker ??= this.#startWorker();
      this.#worker.postMessage({ password, hash });
    } catch (error) {
      this.#failAll(error);
    }
    return verdict;
  }

  [Symbol.dispose](): void {
    void this.#worker?.terminate();
  }

  #startWorker(): Worker {
    const worker = new Worker(new URL("./password-worker.mjs", import.meta.url), { execArgv: [] });
    worker.on("message", (isCorrect: boolean) => this.#finishOldest(isCorrect));
    worker.on("error", (error) => this.#failAll(error));
    worker.unref();
    return worker;
  }

  #finishOldest(isCorrect: boolean): void {
    const [digest = ""] = this.#pending.keys();
    this.#pending.get(digest)?.resolve(isCorrect ? "correct" : "wrong");
    this.#pending.delete(digest);
    if (isCorrect) this.#correct.add(digest);
    const [oldest = ""] = this.#correct;
    if (this.#correct.size > MAX_CACHED_PASSWORDS) this.#correct.delete(oldest);
  }

  #failAll(error: unknown): void {
    this.#logger.error("Failed to check a password of an HTTP route", { error });
    this.#worker?.removeAllListeners("message");
    this.#worker = undefined;
    for (const { resolve } of this.#pending.values()) resolve("failed");
    this.#pending.clear();
  }
}
