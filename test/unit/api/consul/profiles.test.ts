import assert from "node:assert/strict";
import { afterEach, describe, it } from "node:test";
import { type HttpServer, startHttpServer } from "../../../../src/api/consul/index.ts";
import { V8Profiler } from "../../../../src/lib/platform/profiler.ts";
import { until } from "../../../support/until.ts";
import { ScriptedBackend, TestLog, testOptions } from "./scripted-backend.ts";

describe("profiles", () => {
  let server: HttpServer | undefined;
  afterEach(async () => {
    await server?.[Symbol.asyncDispose]();
    server = undefined;
  });

  async function getProfile(
    path: string,
    profiler: V8Profiler | undefined,
  ): Promise<{ readonly status: number; readonly text: string }> {
    server ??= await startHttpServer({
      ...testOptions(new ScriptedBackend({}), {}, new TestLog(), { profiler }),
      listenAddresses: ["127.0.0.1:0"],
    });
    const response = await fetch(`http://${server.addresses[0]}/debug/pprof/${path}`);
    return { status: response.status, text: await response.text() };
  }

  it("responds with 401 when enable_debug is off, as Consul does", async () => {
    assert.deepEqual(await getProfile("heap", undefined), {
      status: 401,
      text: "ACL support disabled",
    });
  });

  it("reports memory use and pending operations", async () => {
    const profiler = new V8Profiler();
    const heap = JSON.parse((await getProfile("heap", profiler)).text) as {
      Process: { rss: number };
      Spaces: { Name: string }[];
    };
    const waits = JSON.parse((await getProfile("goroutine", profiler)).text) as Record<
      string,
      number
    >;

    assert.ok(heap.Process.rss > 0);
    assert.ok(heap.Spaces.some(({ Name }) => Name === "old_space"));
    assert.ok(Object.keys(waits).length > 0);
  });

  it("runs one CPU profile at a time and stops it early on cancellation", async () => {
    const profiler = new V8Profiler();
    let cancel: (() => void) | undefined;
    const first = profiler.processor(60_000, (input) => {
      cancel = input;
    });
    const second = await getProfile("profile?seconds=1", profiler);
    await until("the profile can be canceled", () => cancel !== undefined);
    cancel?.();
    const profile = JSON.parse(await first) as { nodes: unknown[] };
    const third = await getProfile("profile?seconds=1", profiler);

    assert.ok(profile.nodes.length > 0);
    assert.deepEqual(second, {
      status: 500,
      text: "Could not enable CPU profiling: cpu profiling already in use",
    });
    assert.equal(third.status, 200);
    assert.ok((JSON.parse(third.text) as { nodes: unknown[] }).nodes.length > 0);
  });

  it("rejects an unknown profile or an invalid duration", async () => {
    assert.deepEqual(await getProfile("nosuch", new V8Profiler()), {
      status: 404,
      text: "Unknown profile\n",
    });
    assert.equal((await getProfile("profile?seconds=x", new V8Profiler())).status, 400);
  });
});
