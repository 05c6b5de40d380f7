import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { CHECK_PATIENCE_MS, PROGRAM_CHECKS_AT_ONCE } from "../../../../src/agent/discovery/limits.ts";
import { check, ONCE, service, startAgent } from "./support.ts";

const HTTP = check({ id: "h", name: "h", http: "http://10.0.0.9/", intervalMs: 10_000 });

describe("checks that an agent runs", () => {
  it("repeat, with their interval between the end of one and the next", async () => {
    let asked = 0;
    const { agent, clock } = await startAgent({
      web: async () => {
        asked++;
        return { status: asked === 1 ? 200 : asked === 2 ? 429 : 500 };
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
    assert.equal(asked, 3);
  });

  it("say that they send no body where servers want to hear it (HTTP)", async () => {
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

  it("spread over their interval", async () => {
    let begun = 0;
    let dice = 0;
    const { agent, clock } = await startAgent({
      int: (below) => (dice++ * 7_919) % below,
      web: async () => {
        begun++;
        return {};
      },
    });
    for (let number = 0; number < 300; number++) await agent.registerCheck({ ...HTTP, id: `h${number}` });
    await clock.pass(1_000);
    assert(begun > 6 && begun < 75, `a tenth of them has begun after a tenth of the interval, not ${begun}`);
    await clock.pass(9_000);
    assert.equal(agent.checks("Status == passing").length, 300);
  });

  it("are so many at once and no more while they are quick; those that hang delay nobody else", async () => {
    let begun = 0;
    const { agent, clock } = await startAgent({
      settings: { remotePrograms: true },
      run: ([program]) => {
        if (program === "hangs") begun++;
        return program === "hangs"
          ? new Promise(() => undefined)
          : Promise.resolve({ exitCode: 0, output: { kept: Buffer.alloc(0), totalBytes: 0 }, timedOut: false });
      },
    });
    const script = (id: string, args: readonly string[]) => check({ id, name: id, args, intervalMs: 10_000 });
    for (let number = 0; number < PROGRAM_CHECKS_AT_ONCE + 2; number++) await agent.registerCheck(script(`disk${number}`, ["hangs"]));
    await agent.registerCheck(script("web", ["works"]));
    await clock.pass(0);
    assert.equal(begun, PROGRAM_CHECKS_AT_ONCE);
    await clock.pass(CHECK_PATIENCE_MS);
    assert.equal(begun, PROGRAM_CHECKS_AT_ONCE + 2);
    assert.deepEqual(
      agent.checks("Status == passing").map(({ checkId }) => checkId),
      ["web"],
    );
  });

  it("end with what they have begun when they are taken out, and with the agent", async () => {
    const signals: (AbortSignal | undefined)[] = [];
    const hang = (signal: AbortSignal | undefined): Promise<never> => {
      signals.push(signal);
      return new Promise((_, reject) => signal?.addEventListener("abort", () => reject(new Error("given up"))));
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
    assert.equal(clock.pending, 0, "nothing keeps the process");
  });

  it("are critical with the reason where they cannot run", async () => {
    const { agent, clock } = await startAgent({ settings: { remotePrograms: true } });
    await agent.registerCheck(check({ id: "s", name: "s", args: ["true"], intervalMs: 1_000, status: "passing" }));
    await clock.pass(0);
    assert.deepEqual(
      agent.checks().map(({ status, output }) => [status, output]),
      [["critical", "This agent cannot run programs"]],
    );
  });

  it("take a program's exit code: 0 passing, 1 warning, others critical (Consul docs, checks: script)", async () => {
    const codes = [0, 1, 2, undefined];
    const output = { kept: Buffer.from("out\n"), totalBytes: 4 };
    const { agent, clock } = await startAgent({ settings: { remotePrograms: true }, run: async () => ({ exitCode: codes.shift(), output, timedOut: false }) });
    await agent.registerCheck(check({ id: "s", name: "s", args: ["x"], intervalMs: 1_000 }));
    const seen: (string | undefined)[] = [];
    for (let times = 0; times < 4; times++) {
      await clock.pass(times === 0 ? 0 : 1_000);
      seen.push(agent.checks()[0]?.status);
    }
    assert.deepEqual(seen, ["passing", "warning", "critical", "critical"]);
  });

  it("run within a container, by the Docker Engine's exec", async () => {
    const asked: string[] = [];
    const body = (text: string | Buffer) => ({ body: { kept: Buffer.from(text), totalBytes: text.length } });
    const { agent, clock } = await startAgent({
      settings: { remotePrograms: true },
      web: async (url) => {
        asked.push(url);
        if (url.endsWith("/exec")) return body('{"Id":"e1"}');
        return url.endsWith("/start") ? body(Buffer.from([1, 0, 0, 0, 0, 0, 0, 3, 0x68, 0x69, 0x0a])) : body('{"ExitCode":1}');
      },
    });
    await agent.registerCheck(check({ id: "d", name: "d", args: ["true"], dockerContainerId: "box", intervalMs: 1_000 }));
    await clock.pass(0);
    assert.deepEqual(asked, ["http://docker/containers/box/exec", "http://docker/exec/e1/start", "http://docker/exec/e1/json"]);
    assert.deepEqual(
      agent.checks().map(({ status, output, type }) => [status, output, type]),
      [["warning", "hi\n", "docker"]],
    );
  });

  it("start no second program in a container while the first one hangs there", async () => {
    let running = 0;
    const { agent, clock } = await startAgent({
      settings: { remotePrograms: true },
      web: async (url) => {
        const body = (text: string) => ({ status: 200, body: { kept: Buffer.from(text), totalBytes: text.length } });
        if (url.endsWith("/exec")) return body('{"Id":"e1"}');
        if (url.endsWith("/json")) return body(JSON.stringify({ Running: running > 0, ExitCode: 0 }));
        running++;
        throw new Error("context deadline exceeded");
      },
    });
    const of = async (ms: number): Promise<string | undefined> => {
      await clock.pass(ms);
      return agent.checks()[0]?.output;
    };
    await agent.registerCheck(check({ id: "d", name: "d", args: ["true"], dockerContainerId: "box", intervalMs: 1_000, timeoutMs: 1_000 }));
    assert.match((await of(0)) ?? "", /deadline exceeded/);
    for (let times = 0; times < 3; times++) assert.match((await of(1_000)) ?? "", /its program still runs in container box$/);
    assert.equal(running, 1);
    running = 0; // it has ended by itself
    await of(1_000);
    assert.equal(running, 1, "the next one has begun");
  });

  it("take their service out when they have been critical for long enough, at least a minute", async () => {
    const { agent, clock } = await startAgent();
    const dead = check({ ttlMs: 1_000, deregisterCriticalServiceAfterMs: 1_000 });
    await agent.registerService(service("web", { checks: [dead] }), ONCE);
    await clock.pass(60_000);
    assert.equal(agent.services().length, 1);
    await clock.pass(30_000);
    assert.equal(agent.services().length, 0);
  });

  it("count only the time that a check was found critical, by no clock that can be set", async () => {
    const { agent, clock } = await startAgent({ settings: { deregisterMinMs: 1_000, reapIntervalMs: 1_000 } });
    const nightly = check({ ttlMs: 1_200_000, deregisterCriticalServiceAfterMs: 60_000 });
    await agent.registerService(service("nightly", { checks: [nightly] }), ONCE);
    clock.wallShiftMs = 50 * 365 * 86_400_000;
    await clock.pass(1_200_000 + 59_000);
    assert.equal(agent.services().length, 1, "its TTL ran out less than a minute ago");
    clock.wallShiftMs = -3_600_000;
    await clock.pass(2_000);
    assert.equal(agent.services().length, 0);
  });

  it("begin to count anew with a registration", async () => {
    const { agent, clock } = await startAgent({ settings: { deregisterMinMs: 1_000, reapIntervalMs: 1_000 }, web: async () => ({ status: 500 }) });
    const web = service("web", { checks: [{ ...HTTP, intervalMs: 1_000, deregisterCriticalServiceAfterMs: 10_000 }] });
    await agent.registerService(web, ONCE);
    await clock.pass(9_000);
    await agent.registerService(web, ONCE);
    await clock.pass(9_000);
    assert.equal(agent.services().length, 1);
    await clock.pass(3_000);
    assert.equal(agent.services().length, 0);
  });

  it("say that nobody reported in time, with the last report (TTL)", async () => {
    const { agent, clock } = await startAgent();
    await agent.registerCheck(check({ id: "t", name: "t", ttlMs: 5_000 }));
    await clock.pass(4_000);
    await agent.report("t", "passing", "alive");
    await clock.pass(4_999);
    assert.equal(agent.checks()[0]?.status, "passing");
    await clock.pass(1);
    assert.equal(agent.checks()[0]?.output, "TTL expired (last output before timeout follows): alive");
    await assert.rejects(agent.report("nobody", "passing", ""), /CheckID "nobody" does not have associated TTL/);
  });

  it("wait as much longer for a report as the agent stood still and could hear none (TTL)", async () => {
    const { agent, clock } = await startAgent();
    await agent.registerCheck(check({ id: "t", name: "t", ttlMs: 5_000, status: "passing" }));
    clock.standStill(7_000);
    await clock.pass(3_000);
    assert.equal(agent.checks()[0]?.status, "passing");
    await clock.pass(3_000);
    assert.equal(agent.checks()[0]?.status, "critical");
  });

  it("follow another service (alias)", async () => {
    const { agent, clock } = await startAgent();
    await agent.registerCheck(check({ id: "a", name: "a", aliasService: "web" }));
    const of = async (): Promise<string | undefined> => {
      await clock.pass(0);
      return agent.checks('CheckID == "a"')[0]?.output;
    };
    assert.equal(await of(), "Service web could not be found on node ");
    await agent.registerService(service("web"), ONCE);
    assert.equal(await of(), "No checks found.");
    await agent.registerCheck(check({ id: "t", name: "beat", serviceId: "web", ttlMs: 1_000_000 }));
    assert.equal(await of(), 'Aliased check "beat" failing: ');
    await agent.report("t", "passing", "");
    assert.equal(await of(), "All checks passing.");
    await agent.deregisterService("web");
    assert.equal(await of(), "Service web could not be found on node ");
  });
});

describe("an alias of another node's service", () => {
  const FAR = { node: "far", checkId: "c", name: "far check", status: "warning", output: "tired", serviceId: "db" };

  for (const [say, services, checks, expected] of [
    ["is as bad as its checks", ["db"], [FAR], ["warning", 'Aliased check "far check" failing: tired']],
    ["takes no check of another service", ["db"], [{ ...FAR, serviceId: "web" }], ["passing", "No checks found."]],
    ["is critical when there is no such service, whatever its node's checks", ["web"], [FAR], ["critical", "Service db could not be found on node far"]],
  ] as const) {
    it(say, async () => {
      const { agent, catalog, clock } = await startAgent();
      const near = catalog.backend.call;
      // Of the other node the catalog tells this; what is asked again waits.
      let asked = 0;
      const meta = { index: 7, lastContactMs: 0, knownLeader: true };
      Object.assign(catalog.backend, {
        call: (method: string, request: { readonly node?: unknown }) => {
          if (request.node !== "far") return Reflect.apply(near, undefined, [method, request]);
          if (method === "Health.Node") return asked++ === 0 ? Promise.resolve({ value: checks, meta }) : new Promise(() => undefined);
          return Promise.resolve({ value: { node: {}, services: services.map((id) => ({ id })) }, meta });
        },
      });
      await agent.registerCheck(check({ id: "a", name: "a", aliasNode: "far", aliasService: "db" }));
      for (let turns = 0; turns < 3; turns++) await clock.pass(0);

      const [{ status, output } = { status: "", output: "" }] = agent.checks('CheckID == "a"');
      assert.deepEqual([status, output], expected);
    });
  }
});
