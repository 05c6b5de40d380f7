import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { it } from "node:test";
import { DockerApiError, type DockerClient } from "../../../../../src/lib/docker-client/index.ts";
import { realClock } from "../../../../../src/lib/platform/time/clock.ts";
import type { LogLine } from "../../../../../src/model/workload/index.ts";
import { streamContainerLogs } from "../../../../../src/workloads/agent/tasks/docker/logs.ts";

const logOptions = { stdout: true, stderr: true, tail: -1, sinceMs: 0, untilMs: 0, follow: false };

it("splits an unterminated line of terminal output without losing its text or timestamp", async () => {
  const chunk = "a b ".repeat(16_384);
  const chunks = ["2024-01-01T00:00:00Z ", ...Array.from({ length: 50 }, () => chunk), "\n"].map(
    (text) => Buffer.from(text),
  );
  const engine = { stream: async () => Readable.from(chunks) } as unknown as DockerClient;
  const lines: LogLine[] = [];
  for await (const batch of streamContainerLogs({
    clock: realClock,
    engine,
    container: "c",
    hasTerminal: true,
    logOptions,
    signal: new AbortController().signal,
  }))
    lines.push(...batch);
  assert.ok(
    lines.every(({ at, text }) => at === Date.UTC(2024, 0, 1) && text.length < 2 * 1024 * 1024),
  );
  assert.ok(String(Buffer.concat(lines.map(({ text }) => text))) === chunk.repeat(50));
});

it("returns no lines for a missing container or a write-only log driver, and reports any other error", async () => {
  const readFirst = (status: number): Promise<IteratorResult<readonly LogLine[]>> => {
    const engine = {
      stream: () => Promise.reject(new DockerApiError(status, "the reason")),
    } as unknown as DockerClient;
    return streamContainerLogs({
      clock: realClock,
      engine,
      container: "c",
      hasTerminal: false,
      logOptions,
      signal: new AbortController().signal,
    }).next();
  };
  for (const status of [404, 501]) assert.equal((await readFirst(status)).done, true);
  await assert.rejects(readFirst(500), /the reason/);
});

for (const hasTerminal of [false, true])
  it(`joins the parts of a long line and marks an unterminated one, ${hasTerminal ? "with" : "without"} a terminal`, async () => {
    const part = "x".repeat(16_384);
    const chunks = [part, part, "\n", "last"].map((text) => {
      const payload = Buffer.from(`2024-01-01T00:00:00.000000000Z ${text}`);
      const header = Buffer.of(1, 0, 0, 0, 0, 0, payload.length >> 8, payload.length);
      return hasTerminal ? payload : Buffer.concat([header, payload]);
    });
    const engine = { stream: async () => Readable.from(chunks) } as unknown as DockerClient;
    const { signal } = new AbortController();
    const lines: LogLine[] = [];
    for await (const batch of streamContainerLogs({
      clock: realClock,
      engine,
      container: "c",
      hasTerminal,
      logOptions,
      signal,
    }))
      lines.push(...batch);
    assert.deepEqual(
      lines.map(({ text, isPartial }) => [String(text), isPartial]),
      [
        [part + part, undefined],
        ["last", true],
      ],
    );
  });

it("lets the event loop run while it parses a flood of lines", async () => {
  const flood = Buffer.from("2024-01-01T00:00:00.000000000Z y\n".repeat(10_000));
  const engine = { stream: async () => Readable.from([flood]) } as unknown as DockerClient;
  const { signal } = new AbortController();
  const options = {
    clock: realClock,
    engine,
    container: "c",
    hasTerminal: true,
    logOptions,
    signal,
  };
  let linesInTick = 0;
  for await (const batch of streamContainerLogs(options)) {
    linesInTick += batch.length;
    assert.ok(linesInTick <= 2_000, `${linesInTick} lines`);
    setImmediate(() => (linesInTick = 0));
  }
});
