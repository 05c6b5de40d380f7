import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  CHECK_SLOT_TIMEOUT_MS,
  SCRIPT_CHECK_CONCURRENCY,
} from "../../../../src/agent/discovery/limits.ts";
import { check, KEEP_EXISTING_CHECKS, service, startAgent } from "./support.ts";

const HTTP = check({ id: "h", name: "h", http: "http://10.0.0.9/", intervalMs: 10_000 });

describe("health checks", () => {
  it("runs an HTTP check at its interval until it is deregistered", async () => {
    let requested = 0;
    const { agent, clock } = await startAgent({
      web: async () => {
        requested++;
        return { status: requested === 1 ? 200 : requested === 2 ? 429 : 500 };
      },
    });
    await agent.registerCheck(HTTP);
    const seen: (string | undefined)[] = [];
    for (let times = 0; times < 3; times++) {
      await clock.pass(times === 0 ? 0 : 10_000);
      seen.push(agent.checks()[0]?.status);
    }
    assert.deepEqual(seen, ["passing", "warning", "critical"]);
    await agent.deregisterCheck("h");
    await clock.pass(100_000);
    assert.equal(requested, 3);
  });

  it("sends Content-Length: 0 only for methods that usually have a body", async () => {
    const lengths: (string | undefined)[] = [];
    const { agent, clock } = await startAgent({
      web: async (_, { headers }) => {
        lengths.push(headers.find(([name]) => name === "Content-Length")?.[1]);
        return {};
      },
    });
    for (const [method, body] of [
      ["", ""],
      ["DELETE", ""],
      ["PUT", ""],
      ["post", ""],
      ["POST", "12"],
    ] as const) {
      await agent.registerCheck({ ...HTTP, method, body });
      await clock.pass(0);
    }
    assert.deepEqual(lengths, [undefined, undefined, "0", "0", "2"]);
  });

  it("paces the first runs, and spreads the second runs over the interval", async () => {
    let started = 0;
    let counter = 0;
    const { agent, clock } = await startAgent({
      int: (below) => (counter++ * 7_919) % below,
      web: async () => {
        started++;
        return {};
      },
    });
    for (let number = 0; number < 300; number++)
      await agent.registerCheck({ ...HTTP, id: `h${number}` });
    await clock.pass(0);
    assert.equal(started, 32);
    await clock.pass(600);
    assert.equal(agent.checks("Status == passing").length, 300);
    started = 0;
    await clock.pass(1_000);
    assert(
      started > 6 && started < 75,
      `expected about a tenth of the checks to have started, got ${started}`,
    );
  });

  it("limits the number of concurrent script checks, and does not let hung scripts block other checks", async () => {
    let started = 0;
    const { agent, clock } = await startAgent({
      settings: { remotePrograms: true },
      run: ([program]) => {
        if (program === "hangs") started++;
        return program === "hangs"
          ? new Promise(() => undefined)
          : Promise.resolve({
              exitCode: 0,
              output: { retained: Buffer.alloc(0), totalBytes: 0 },
              timedOut: false,
            });
      },
    });
    const script = (id: string, args: readonly string[]) =>
      check({ id, name: id, args, intervalMs: 10_000 });
    for (let number = 0; number < SCRIPT_CHECK_CONCURRENCY + 2; number++)
      await agent.registerCheck(script(`disk${number}`, ["hangs"]));
    await agent.registerCheck(script("web", ["works"]));
    await clock.pass(CHECK_SLOT_TIMEOUT_MS - 1);
    assert.equal(started, SCRIPT_CHECK_CONCURRENCY);
    await clock.pass(1);
    assert.equal(started, SCRIPT_CHECK_CONCURRENCY + 2);
    assert.deepEqual(
      agent.checks("Status == passing").map(({ checkId }) => checkId),
      ["web"],
    );
  });

  it("aborts a running check on deregistration and on agent shutdown", async () => {
    const signals: (AbortSignal | undefined)[] = [];
    const hang = (signal: AbortSignal | undefined): Promise<never> => {
      signals.push(signal);
      return new Promise((_, reject) =>
        signal?.addEventListener("abort", () => reject(new Error("given up"))),
      );
    };
    const { agent, clock } = await startAgent({
      settings: { remotePrograms: true },
      web: (_, { signal }) => hang(signal),
      run: (_, { signal }) => hang(signal),
    });
    await agent.registerCheck(HTTP);
    await agent.registerCheck(check({ id: "s", name: "s", args: ["x"], intervalMs: 1_000 }));
    await clock.pass(0);
    assert.deepEqual(
      signals.map((signal) => signal?.aborted),
      [false, false],
    );
    await agent.deregisterCheck("h");
    assert.deepEqual(
      signals.map((signal) => signal?.aborted),
      [true, false],
    );
    await agent[Symbol.asyncDispose]();
    assert.deepEqual(
      signals.map((signal) => signal?.aborted),
      [true, true],
    );
    await clock.pass(0);
    assert.equal(clock.pending, 0, "no timers remain");
  });

  it("reports critical with the reason when a check cannot run", async () => {
    const { agent, clock } = await startAgent({ settings: { remotePrograms: true } });
    await agent.registerCheck(
      check({ id: "s", name: "s", args: ["true"], intervalMs: 1_000, status: "passing" }),
    );
    await clock.pass(0);
    assert.deepEqual(
      agent.checks().map(({ status, output }) => [status, output]),
      [["critical", "Script checks are not supported on this agent"]],
    );
  });

  it("maps script exit code 0 to passing, 1 to warning and others to critical", async () => {
    const codes = [0, 1, 2, undefined];
    const output = { retained: Buffer.from("out\n"), totalBytes: 4 };
    const { agent, clock } = await startAgent({
      settings: { remotePrograms: true },
      run: async () => ({ exitCode: codes.shift(), output, timedOut: false }),
    });
    await agent.registerCheck(check({ id: "s", name: "s", args: ["x"], intervalMs: 1_000 }));
    const seen: (string | undefined)[] = [];
    for (let times = 0; times < 4; times++) {
      await clock.pass(times === 0 ? 0 : 1_000);
      seen.push(agent.checks()[0]?.status);
    }
    assert.deepEqual(seen, ["passing", "warning", "critical", "critical"]);
  });

  it("runs a Docker check through the exec API", async () => {
    const requested: string[] = [];
    const body = (text: string | Buffer) => ({
      body: { retained: Buffer.from(text), totalBytes: text.length },
    });
    const { agent, clock } = await startAgent({
      settings: { remotePrograms: true },
      web: async (url) => {
        requested.push(url);
        if (url.endsWith("/exec")) return body('{"Id":"e1"}');
        return url.endsWith("/start")
          ? body(Buffer.from([1, 0, 0, 0, 0, 0, 0, 3, 0x68, 0x69, 0x0a]))
          : body('{"ExitCode":1}');
      },
    });
    await agent.registerCheck(
      check({ id: "d", name: "d", args: ["true"], dockerContainerId: "box", intervalMs: 1_000 }),
    );
    await clock.pass(0);
    assert.deepEqual(requested, [
      "http://docker/containers/box/exec",
      "http://docker/exec/e1/start",
      "http://docker/exec/e1/json",
    ]);
    assert.deepEqual(
      agent.checks().map(({ status, output, type }) => [status, output, type]),
      [["warning", "hi\n", "docker"]],
    );
  });

  it("does not start a second Docker exec while the first is still running", async () => {
    let running = 0;
    const { agent, clock } = await startAgent({
      settings: { remotePrograms: true },
      web: async (url) => {
        const body = (text: string) => ({
          status: 200,
          body: { retained: Buffer.from(text), totalBytes: text.length },
        });
        if (url.endsWith("/exec")) return body('{"Id":"e1"}');
        if (url.endsWith("/json"))
          return body(JSON.stringify({ Running: running > 0, ExitCode: 0 }));
        running++;
        throw new Error("context deadline exceeded");
      },
    });
    const of = async (ms: number): Promise<string | undefined> => {
      await clock.pass(ms);
      return agent.checks()[0]?.output;
    };
    await agent.registerCheck(
      check({
        id: "d",
        name: "d",
        args: ["true"],
        dockerContainerId: "box",
        intervalMs: 1_000,
        timeoutMs: 1_000,
      }),
    );
    assert.match((await of(0)) ?? "", /deadline exceeded/);
    for (let times = 0; times < 3; times++)
      assert.match(
        (await of(1_000)) ?? "",
        /the previous command is still running in container box$/,
      );
    assert.equal(running, 1);
    running = 0; // the exec has exited
    await of(1_000);
    assert.equal(running, 1, "the next exec has started");
  });

  it("deregisters a service only after its check has been critical for at least one minute", async () => {
    const { agent, clock } = await startAgent();
    const dead = check({ ttlMs: 1_000, deregisterCriticalServiceAfterMs: 1_000 });
    await agent.registerService(service("web", { checks: [dead] }), KEEP_EXISTING_CHECKS);
    await clock.pass(60_000);
    assert.equal(agent.services().length, 1);
    await clock.pass(30_000);
    assert.equal(agent.services().length, 0);
  });

  it("starts the deregistration timer at the first critical result and ignores wall clock changes", async () => {
    const { agent, clock } = await startAgent({
      settings: { deregisterMinMs: 1_000, reapIntervalMs: 1_000 },
    });
    const nightly = check({ ttlMs: 1_200_000, deregisterCriticalServiceAfterMs: 60_000 });
    await agent.registerService(service("nightly", { checks: [nightly] }), KEEP_EXISTING_CHECKS);
    clock.wallShiftMs = 50 * 365 * 86_400_000;
    await clock.pass(1_200_000 + 59_000);
    assert.equal(agent.services().length, 1, "its TTL ran out less than a minute ago");
    clock.wallShiftMs = -3_600_000;
    await clock.pass(2_000);
    assert.equal(agent.services().length, 0);
  });

  it("resets the deregistration timer of a critical service when it is re-registered", async () => {
    const { agent, clock } = await startAgent({
      settings: { deregisterMinMs: 1_000, reapIntervalMs: 1_000 },
      web: async () => ({ status: 500 }),
    });
    const web = service("web", {
      checks: [{ ...HTTP, intervalMs: 1_000, deregisterCriticalServiceAfterMs: 10_000 }],
    });
    await agent.registerService(web, KEEP_EXISTING_CHECKS);
    await clock.pass(9_000);
    await agent.registerService(web, KEEP_EXISTING_CHECKS);
    await clock.pass(9_000);
    assert.equal(agent.services().length, 1);
    await clock.pass(3_000);
    assert.equal(agent.services().length, 0);
  });

  it("includes the last output when a TTL expires", async () => {
    const { agent, clock } = await startAgent();
    await agent.registerCheck(check({ id: "t", name: "t", ttlMs: 5_000 }));
    await clock.pass(4_000);
    await agent.report("t", "passing", "alive");
    await clock.pass(4_999);
    assert.equal(agent.checks()[0]?.status, "passing");
    await clock.pass(1);
    assert.equal(
      agent.checks()[0]?.output,
      "TTL expired (last output before timeout follows): alive",
    );
    await assert.rejects(
      agent.report("nobody", "passing", ""),
      /CheckID "nobody" does not have associated TTL/,
    );
  });

  it("extends a TTL by the time that the agent was stalled", async () => {
    const { agent, clock } = await startAgent();
    await agent.registerCheck(check({ id: "t", name: "t", ttlMs: 5_000, status: "passing" }));
    clock.stall(7_000);
    await clock.pass(3_000);
    assert.equal(agent.checks()[0]?.status, "passing");
    await clock.pass(3_000);
    assert.equal(agent.checks()[0]?.status, "critical");
  });

  it("mirrors a local service's health in an alias check", async () => {
    const { agent, clock } = await startAgent();
    await agent.registerCheck(check({ id: "a", name: "a", aliasService: "web" }));
    const of = async (): Promise<string | undefined> => {
      await clock.pass(0);
      return agent.checks('CheckID == "a"')[0]?.output;
    };
    assert.equal(await of(), "Service web could not be found on node ");
    await agent.registerService(service("web"), KEEP_EXISTING_CHECKS);
    assert.equal(await of(), "No checks found.");
    await agent.registerCheck(check({ id: "t", name: "beat", serviceId: "web", ttlMs: 1_000_000 }));
    assert.equal(await of(), 'Aliased check "beat" failing: ');
    await agent.report("t", "passing", "");
    assert.equal(await of(), "All checks passing.");
    await agent.deregisterService("web");
    assert.equal(await of(), "Service web could not be found on node ");
  });
});

describe("alias check of a service on another node", () => {
  const FAR = {
    node: "far",
    checkId: "c",
    name: "far check",
    status: "warning",
    output: "tired",
    serviceId: "db",
  };

  for (const [title, services, checks, expected] of [
    [
      "mirrors the service's worst check",
      ["db"],
      [FAR],
      ["warning", 'Aliased check "far check" failing: tired'],
    ],
    [
      "ignores the checks of other services",
      ["db"],
      [{ ...FAR, serviceId: "web" }],
      ["passing", "No checks found."],
    ],
    [
      "is critical when the service does not exist, regardless of the node's checks",
      ["web"],
      [FAR],
      ["critical", "Service db could not be found on node far"],
    ],
  ] as const) {
    it(title, async () => {
      const { agent, catalog, clock } = await startAgent();
      const near = catalog.backend.call;
      // Mock the catalog entry of the other node. The first query returns immediately, and later
      // queries block.
      let requested = 0;
      const meta = { index: 7, lastContactMs: 0, knownLeader: true };
      Object.assign(catalog.backend, {
        call: (method: string, request: { readonly node?: unknown }) => {
          if (request.node !== "far") return Reflect.apply(near, undefined, [method, request]);
          if (method === "Health.Node")
            return requested++ === 0
              ? Promise.resolve({ value: checks, meta })
              : new Promise(() => undefined);
          return Promise.resolve({
            value: { node: {}, services: services.map((id) => ({ id })) },
            meta,
          });
        },
      });
      await agent.registerCheck(
        check({ id: "a", name: "a", aliasNode: "far", aliasService: "db" }),
      );
      for (let turns = 0; turns < 3; turns++) await clock.pass(0);

      const [{ status, output } = { status: "", output: "" }] = agent.checks('CheckID == "a"');
      assert.deepEqual([status, output], expected);
    });
  }
});
