import { once } from "node:events";
import { createWriteStream } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { type Client, sleepUnlessAborted } from "../../../api/client/index.ts";
import { formatGoTime, realClock } from "../../../lib/platform/index.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import { toFileError } from "../../../lib/util/file-error.ts";
import { indentJson, writeJson } from "../../../lib/util/json.ts";
import type { Terminal } from "../../command.ts";

/** Capture targets, in Consul's order. */
export const DEBUG_CAPTURE_TARGETS = [
  "metrics",
  "logs",
  "pprof",
  "host",
  "agent",
  "cluster",
] as const;
export type DebugCaptureTarget = (typeof DEBUG_CAPTURE_TARGETS)[number];

export function isDebugCaptureTarget(text: string): text is DebugCaptureTarget {
  return DEBUG_CAPTURE_TARGETS.some((target) => target === text);
}

/** Maximum size of the log captured per interval. Further output is discarded. */
const LOG_BYTES_MAX = 64 * 1024 * 1024;

/** Targets that are captured once, with their output file and API request. */
const STATIC_TARGETS: readonly (readonly [
  target: DebugCaptureTarget,
  file: string,
  path: string,
  query: Readonly<Record<string, string>>,
])[] = [
  ["host", "host.json", "/v1/agent/host", {}],
  ["agent", "agent.json", "/v1/agent/self", {}],
  ["cluster", "cluster.json", "/v1/agent/members", { wan: "1" }],
];

interface CaptureOptions {
  readonly client: Client;
  readonly terminal: Pick<Terminal, "print" | "error">;
  readonly directory: string;
  readonly targets: readonly DebugCaptureTarget[];
  readonly durationMs: number;
  readonly intervalMs: number;
  /** Stops the capture early. Files already written are kept. */
  readonly signal: AbortSignal;
}

/**
 * Captures an agent's state using Consul's file names. Static data is written once; other data goes
 * in one directory per interval.
 */
export class DebugCapture {
  readonly #options: CaptureOptions;

  constructor(options: CaptureOptions) {
    this.#options = options;
  }

  async captureStatic(): Promise<void> {
    for (const [target, file, path, query] of STATIC_TARGETS) {
      if (this.#isEnabled(target))
        await this.#tryCapture(file, async () =>
          this.write(file, writeJson(await this.#options.client.json("GET", path, { query }))),
        );
    }
  }

  /** Captures metrics, logs and profiles at each interval until the duration has elapsed. */
  async captureDynamic(): Promise<void> {
    const { terminal, durationMs, intervalMs, signal } = this.#options;
    if (!(["metrics", "logs", "pprof"] as const).some((target) => this.#isEnabled(target))) return;
    const began = realClock.now();
    terminal.print(`==> Beginning capture interval ${formatGoTime(realClock.wall())} (0)`);
    for (let number = 1; !signal.aborted && realClock.now() - began < durationMs; number++) {
      const leftMs = Math.min(intervalMs, durationMs - (realClock.now() - began));
      const controller = new AbortController();
      const end = sleepUnlessAborted(leftMs, AbortSignal.any([signal, controller.signal]));
      const directory = String(Math.trunc(realClock.wall() / 1_000));
      await this.#captureInterval(directory, { ms: leftMs, end });
      if (!signal.aborted)
        terminal.print(`==> Capture successful ${formatGoTime(realClock.wall())} (${number})`);
      await end;
      controller.abort();
      // A timer can fire a fraction of a millisecond early, which must not start another interval.
      if (leftMs < intervalMs) return;
    }
  }

  /** Writes indented JSON to a file. Rejects with `FileError`. */
  async write(file: string, json: string): Promise<void> {
    await this.#save(file, `${indentJson(json, "\t")}`);
  }

  async #captureInterval(
    directory: string,
    { ms, end }: { readonly ms: number; readonly end: Promise<void> },
  ): Promise<void> {
    const { client, directory: root } = this.#options;
    await mkdir(`${root}/${directory}`);
    const tasks: Promise<void>[] = [];
    if (this.#isEnabled("metrics")) {
      tasks.push(
        this.#tryCapture("metrics", async () =>
          this.write(
            `${directory}/metrics.json`,
            writeJson(await client.json("GET", "/v1/agent/metrics")),
          ),
        ),
      );
    }
    if (this.#isEnabled("logs"))
      tasks.push(this.#tryCapture("logs", () => this.#captureLog(`${directory}/consul.log`, end)));
    if (this.#isEnabled("pprof")) {
      const seconds = String(Math.max(1, Math.trunc(ms / 1_000)));
      const profiles = {
        "heap.prof": "heap",
        "goroutine.prof": "goroutine",
        "profile.prof": `profile?seconds=${seconds}`,
        "trace.out": `trace?seconds=${seconds}`,
      };
      for (const [file, path] of Object.entries(profiles))
        tasks.push(
          this.#tryCapture(file, () => this.#captureProfile(`${directory}/${file}`, path)),
        );
    }
    await Promise.all(tasks);
  }

  async #captureProfile(file: string, path: string): Promise<void> {
    const { client, signal } = this.#options;
    const { body, headers } = await client.ask("GET", `/debug/pprof/${path}`, { signal });
    // Kvorum agents return V8 profiles, which need different tools and file extensions than Go's.
    const json = headers["content-type"]?.startsWith("application/json") === true;
    await this.#save(
      json
        ? file.replace(/\.prof$/, file.endsWith("profile.prof") ? ".cpuprofile" : ".json")
        : file,
      body,
    );
  }

  /** Streams the agent's log to a file until the interval ends. */
  async #captureLog(file: string, end: Promise<void>): Promise<void> {
    const { client, directory } = this.#options;
    const controller = new AbortController();
    void end.then(() => controller.abort());
    const out = createWriteStream(`${directory}/${file}`);
    let bytes = 0;
    try {
      const message = await client.open("GET", "/v1/agent/monitor", {
        query: { loglevel: "DEBUG" },
        signal: controller.signal,
      });
      for await (const chunk of message as AsyncIterable<Buffer>) {
        bytes += chunk.length;
        if (bytes > LOG_BYTES_MAX) break;
        out.write(chunk);
      }
    } catch (error) {
      if (!controller.signal.aborted) throw error;
    } finally {
      out.end();
      await once(out, "close");
    }
  }

  async #save(file: string, content: string | Uint8Array): Promise<void> {
    const path = `${this.#options.directory}/${file}`;
    await writeFile(path, content).catch((error: unknown) => {
      throw toFileError(error, "open", path);
    });
  }

  #isEnabled(target: DebugCaptureTarget): boolean {
    return this.#options.targets.includes(target);
  }

  /** Runs one capture step and reports its failure, so that the other steps can continue. */
  async #tryCapture(what: string, task: () => Promise<void>): Promise<void> {
    try {
      await task();
    } catch (error) {
      if (!(error instanceof KvorumError) || this.#options.signal.aborted) return;
      this.#options.terminal.error(`==> Cannot capture ${what}: ${getErrorMessage(error)}`);
    }
  }
}
