import { inspect } from "node:util";
import { until } from "../../support/until.ts";

const INTERVAL_MS = 50;

/** Starts requests at a fixed rate, whether or not the earlier ones have ended. */
export class Traffic {
  readonly responses: string[] = [];
  readonly failures: string[] = [];
  readonly #requests: Promise<unknown>[] = [];
  readonly #timer: NodeJS.Timeout;

  constructor(findUrl: () => Promise<string>) {
    const send = async (): Promise<void> => {
      const response = await fetch(await findUrl());
      const text = await response.text();
      (response.ok ? this.responses : this.failures).push(text);
    };
    this.#timer = setInterval(() => {
      this.#requests.push(send().catch((error: unknown) => this.failures.push(inspect(error))));
    }, INTERVAL_MS);
  }

  /** Waits until `count` more requests have started, and those and all earlier ones have ended. */
  async progress(count = 20): Promise<void> {
    const target = this.#requests.length + count;
    await until(`${count} more requests`, () => this.#requests.length >= target);
    await Promise.all(this.#requests);
  }

  /** Waits for a new response from a process. */
  async waitForPid(pid: number): Promise<void> {
    const start = this.responses.length;
    await until(`process ${pid} responds`, () =>
      this.responses.slice(start).some((text) => text.trim().endsWith(` ${pid}`)),
    );
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#requests);
  }
}
