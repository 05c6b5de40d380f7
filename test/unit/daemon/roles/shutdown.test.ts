import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  disposeWithinTimeout,
  ShutdownController,
  StartupAbortedError,
} from "../../../../src/daemon/roles/shutdown.ts";
import type { Logger, StopSignal } from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

const SILENT: Logger = {
  trace() {},
  debug() {},
  info() {},
  warn() {},
  error() {},
  named: () => SILENT,
};

/** Creates a `ShutdownController` with fake signals, and records its actions. */
function createFixture(leaves: boolean) {
  const scope = new Scope();
  const stopping = new ShutdownController(scope, SILENT);
  const listeners = new Set<(signal: StopSignal) => void>();
  const onSignal = (listener: (signal: StopSignal) => void): Disposable => {
    listeners.add(listener);
    return { [Symbol.dispose]: () => void listeners.delete(listener) };
  };
  stopping.listen({ onSignal }, { leaveOnTerminate: leaves, skipLeaveOnInterrupt: !leaves });
  const done: string[] = [];
  const send = (signal: StopSignal): void => {
    if (listeners.size === 0) done.push(`${signal} has the system's own effect`);
    for (const listener of listeners) listener(signal);
  };
  const serve = (depart: () => Promise<void>): void =>
    stopping.markStarted({
      depart: () => {
        done.push("leaves");
        return depart();
      },
      reload: async () => void done.push("reloads"),
    });
  return { scope, stopping, send, serve, done };
}

describe("agent signal handling", () => {
  for (const [signal, reason] of [
    ["SIGINT", "interrupt"],
    ["SIGTERM", "terminate"],
  ] as const) {
    it(`aborts startup and cleans up on ${signal}`, async () => {
      const { scope, stopping, send, done } = createFixture(true);
      stopping.checkpoint();
      send("SIGHUP");
      stopping.checkpoint();
      send(signal);
      assert.throws(() => stopping.checkpoint(), StartupAbortedError);
      assert.equal(await stopping.stopped, reason);
      assert(scope.closed);
      assert.equal(
        ((await stopping.cleanUpFailedStart(new Error("a closed part"))) as StartupAbortedError)
          .reason,
        reason,
      );
      send(signal);
      assert.deepEqual(done, [`${signal} has the system's own effect`]);
    });

    it(`stops a running agent on ${signal}, leaving first if configured`, async () => {
      for (const leaves of [true, false]) {
        const { stopping, send, serve, done } = createFixture(leaves);
        serve(() => Promise.resolve());
        send("SIGHUP");
        send(signal);
        assert.equal(await stopping.stopped, reason);
        assert.deepEqual(done, leaves ? ["reloads", "leaves"] : ["reloads"]);
      }
    });
  }

  it("stops immediately on a second signal during a leave, then removes its handler", async () => {
    const { stopping, send, serve, done } = createFixture(true);
    serve(() => new Promise(() => undefined));
    send("SIGTERM");
    send("SIGINT");
    assert.equal(await stopping.stopped, "hurried");
    send("SIGINT");
    assert.deepEqual(done, ["leaves", "SIGINT has the system's own effect"]);
  });

  it("removes its handler after a failed start", async () => {
    const { stopping, send, done } = createFixture(true);
    const startError = new Error("port taken");
    assert.equal(await stopping.cleanUpFailedStart(startError), startError);
    await stopping.stopped;
    send("SIGTERM");
    assert.deepEqual(done, ["SIGTERM has the system's own effect"]);
  });
});

describe("disposeWithinTimeout", () => {
  it("names a part that hangs, and continues", async () => {
    const clock = new ManualClock();
    const parts: unknown[] = [];
    const logger: Logger = {
      ...SILENT,
      warn: (_, fields?: Record<string, unknown>) => void parts.push(fields?.["part"]),
    };
    const hung = { [Symbol.asyncDispose]: () => new Promise<void>(() => undefined) };
    await disposeWithinTimeout("quick", new Scope(), { clock, logger });
    const stopped = disposeWithinTimeout("hung", hung, { clock, logger });
    clock.advanceTo(60_000);
    await stopped;
    assert.deepEqual(parts, ["hung"]);
  });
});
