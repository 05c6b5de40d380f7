import assert from "node:assert/strict";
import { until } from "../../support/until.ts";
import type { Machine } from "./machine.ts";

const TIMEOUT_MS = 90_000;

/** Calls a guide's HAProxy on port 8000 of its machine, until that machine stops. */
export class ProxyClient {
  readonly #machine: Machine;

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  /** Each request has its own connection, is never repeated, and logs one line. */
  async start(pauseSeconds: number): Promise<void> {
    const request = "curl -s -m 60 -o /dev/null -w '%{http_code} %{exitcode}\\n' localhost:8000";
    this.#machine.write("traffic.sh", `while sleep ${pauseSeconds}; do ${request}; done`);
    await this.#machine.run("touch traffic.log; sh traffic.sh >> traffic.log &");
    await this.check();
  }

  /** Waits for further requests, and asserts that none has ever failed. Returns their number. */
  async check(): Promise<number> {
    const read = async () => (await this.#machine.run("cat traffic.log")).trim().split("\n");
    const target = (await read()).length + 10;
    const lines = await until(
      "the client continues",
      async () => {
        const all = await read();
        return all.length >= target && all;
      },
      TIMEOUT_MS,
    );
    assert.deepEqual(
      lines.filter((line) => line !== "200 0"),
      [],
    );
    return lines.length;
  }
}
