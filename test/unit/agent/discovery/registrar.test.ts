import assert from "node:assert/strict";
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import type { JsonValue } from "../../../../src/lib/util/json.ts";
import { type ServiceDefinition, writeAgentServices } from "../../../../src/model/index.ts";
import { until } from "../../../support/until.ts";
import { check, KEEP_EXISTING_CHECKS, service, startAgent } from "./support.ts";

const directories: string[] = [];
async function createTempDir(): Promise<string> {
  const created = await mkdtemp(join(tmpdir(), "kvorum-agent-"));
  directories.push(created);
  return created;
}
after(() => Promise.all(directories.map((each) => rm(each, { recursive: true }))));

const TTL = check({ ttlMs: 60_000 });
const IN = { enable: true, reason: "", token: "" };

describe("agent registrations", () => {
  it("keeps a service's checks if the agent stops while it handles a request", async () => {
    const directory = await createTempDir();
    const { agent } = await startAgent({ directory });
    await agent.registerService(service("db", { checks: [TTL, TTL] }), KEEP_EXISTING_CHECKS);
    await Promise.all([agent.deregisterCheck("service:db:1"), agent[Symbol.asyncDispose]()]);
    await agent.registerService(service("web", { checks: [TTL] }), KEEP_EXISTING_CHECKS);
    await using restarted = (await startAgent({ directory })).agent;
    const ids = restarted.checks().map(({ checkId }) => checkId);
    assert.deepEqual(ids.toSorted(), ["service:db:2", "service:web"]);
  });

  it("restores services, sidecars, checks and maintenance after a restart", async () => {
    const dataDir = await createTempDir();
    const first = await startAgent({ directory: dataDir });
    await first.agent.registerService(
      service("web", { port: 80, checks: [TTL], connect: { native: false, sidecar: service("") } }),
      KEEP_EXISTING_CHECKS,
    );
    await first.agent.registerCheck(
      check({ id: "disk", name: "disk", http: "http://x/", intervalMs: 10_000 }),
    );
    await first.agent.serviceMaintenance("web", { ...IN, reason: "moving" });
    await first.agent[Symbol.asyncDispose]();

    const { agent } = await startAgent({ directory: dataDir });
    assert.deepEqual(
      agent
        .services()
        .map(({ id }) => id)
        .sort(),
      ["web", "web-sidecar-proxy"],
    );
    assert.deepEqual(
      agent
        .checks()
        .map(({ checkId }) => checkId)
        .sort(),
      [
        "_service_maintenance:web",
        "disk",
        "service:web",
        "service:web-sidecar-proxy:1",
        "service:web-sidecar-proxy:2",
      ],
    );
    assert.equal(agent.checks('CheckID == "_service_maintenance:web"')[0]?.notes, "moving");
    await agent.deregisterService("web");
    assert.deepEqual(
      [...agent.services(), ...agent.checks()].map((each) =>
        "checkId" in each ? each.checkId : each.id,
      ),
      ["disk"],
    );
    await agent[Symbol.asyncDispose]();
    assert.deepEqual(await readdir(join(dataDir, "services")), []);
  });

  it("skips a corrupt registration file", async () => {
    const dataDir = await createTempDir();
    const first = await startAgent({ directory: dataDir });
    await first.agent.registerService(service("web"), KEEP_EXISTING_CHECKS);
    await first.agent[Symbol.asyncDispose]();
    await writeFile(join(dataDir, "services", "0".repeat(64)), "{ torn");
    const { agent } = await startAgent({ directory: dataDir });
    assert.equal(agent.services().length, 1);
  });

  it("reports each damaged file until it is registered again or deleted", async () => {
    const dataDir = await createTempDir();
    const first = await startAgent({ directory: dataDir });
    await first.agent.registerService(service("web"), KEEP_EXISTING_CHECKS);
    await first.agent.registerCheck(check({ ...TTL, name: "disk" }));
    await first.agent[Symbol.asyncDispose]();
    const damage = async (directory: string): Promise<string> => {
      const name = (await readdir(join(dataDir, directory))).find((one) => one !== "state");
      const path = join(dataDir, directory, name ?? assert.fail(`${directory} is empty`));
      await writeFile(path, "{ torn");
      return path;
    };
    const [serviceFile, checkFile] = [await damage("services"), await damage("checks")];
    const { agent, clock, jobs } = await startAgent({ directory: dataDir });
    const waitForReport = (isExpected: (report: string) => boolean): Promise<boolean> =>
      until("the job's state", async () => {
        await clock.pass(10_000);
        return isExpected(JSON.stringify(jobs.listOverdue()));
      });
    await waitForReport((report) => report.includes(`${serviceFile} is damaged`));
    await agent.registerService(service("web"), KEEP_EXISTING_CHECKS);
    await waitForReport((report) => report.includes(`${checkFile} is damaged`));
    await rm(checkFile);
    await waitForReport((report) => report === "[]");
  });

  it("preserves a check's state on re-registration", async () => {
    const { agent } = await startAgent();
    await agent.registerService(service("web", { checks: [TTL] }), KEEP_EXISTING_CHECKS);
    await agent.report("service:web", "passing", "fine");
    await agent.registerService(service("web", { port: 81, checks: [TTL] }), KEEP_EXISTING_CHECKS);
    assert.deepEqual(
      agent.checks().map(({ status, output }) => [status, output]),
      [["passing", "fine"]],
    );
    assert.deepEqual(
      agent.transitions("service:web")?.map(({ from, to, output }) => [from, to, output]),
      [["critical", "passing", "fine"]],
    );
  });

  it("preserves maintenance mode when a service's checks are replaced", async () => {
    const { agent } = await startAgent();
    await agent.registerService(service("web", { checks: [TTL, TTL] }), KEEP_EXISTING_CHECKS);
    await agent.serviceMaintenance("web", IN);
    await agent.registerService(service("web", { checks: [TTL] }), { replaceExistingChecks: true });
    assert.deepEqual(
      agent
        .checks()
        .map(({ checkId }) => checkId)
        .sort(),
      ["_service_maintenance:web", "service:web"],
    );
  });

  it("uses the last definition's status when a new check ID is repeated, and keeps that status on re-registration", async () => {
    const { agent } = await startAgent();
    const several = (...statuses: readonly string[]) =>
      agent.registerService(
        service("web", {
          checks: statuses.map((status) => check({ id: "k", ttlMs: 60_000, status })),
        }),
        KEEP_EXISTING_CHECKS,
      );
    const status = () => agent.checks()[0]?.status;
    await several("", "warning");
    assert.equal(status(), "warning");
    await several("", "passing");
    assert.equal(status(), "warning");
  });

  it("keeps the old service name and tags on a local check when its service is renamed", async () => {
    const { agent, clock, catalog } = await startAgent();
    await agent.registerService(
      service("web", { id: "w", tags: ["a"], checks: [TTL] }),
      KEEP_EXISTING_CHECKS,
    );
    await agent.registerService(service("site", { id: "w", tags: ["b"] }), KEEP_EXISTING_CHECKS);
    await clock.pass(0);
    assert.deepEqual(
      agent.checks().map(({ serviceName, serviceTags }) => [serviceName, serviceTags]),
      [["web", ["a"]]],
    );
    assert.deepEqual(
      [...catalog.services.values()].map(({ service: name }) => name),
      ["site"],
    );
  });

  it("changes nothing when a registration is rejected", async () => {
    const { agent } = await startAgent();
    const script = check({ args: ["true"], intervalMs: 1_000 });
    await assert.rejects(
      agent.registerService(service("web", { checks: [TTL, script] }), KEEP_EXISTING_CHECKS),
      /Scripts are disabled on this agent from remote calls/,
    );
    assert.deepEqual([...agent.services(), ...agent.checks()], []);
  });
});

describe("service with a Unix socket path", () => {
  it("syncs the socket path to the catalog", async () => {
    const { agent, catalog, clock } = await startAgent();
    await agent.registerService(
      service("db", { socketPath: "/run/db.sock" }),
      KEEP_EXISTING_CHECKS,
    );
    await clock.pass(0);
    assert.deepEqual(
      [...catalog.services.values()].map(({ socketPath }) => socketPath),
      ["/run/db.sock"],
    );
    assert.match(
      writeAgentServices(agent.services()),
      /"Address":"","SocketPath":"\/run\/db.sock"/,
    );
  });
});

describe("sidecars", () => {
  it("allocates a stable port from the range and fails when the range is exhausted", async () => {
    const { agent } = await startAgent();
    const withSidecar = (name: string) =>
      agent.registerService(
        service(name, { port: 80, connect: { native: false, sidecar: service("") } }),
        KEEP_EXISTING_CHECKS,
      );
    await withSidecar("a");
    await withSidecar("b");
    await withSidecar("a");
    const port = (id: string) => agent.service(`${id}-sidecar-proxy`)?.service.port;
    assert.deepEqual([port("a"), port("b")], [21_000, 21_001]);
    await assert.rejects(
      withSidecar("c"),
      /No ports left for sidecars in the configured range \[21000, 21001\]/,
    );
    assert.equal(agent.service("c"), undefined);
  });

  it("handles concurrent registrations and deregistrations without port conflicts", async () => {
    const { agent } = await startAgent({ directory: await createTempDir() });
    const register = (name: string) =>
      agent.registerService(
        service(name, { port: 80, connect: { native: false, sidecar: service("") } }),
        KEEP_EXISTING_CHECKS,
      );
    await Promise.all([register("a"), register("b")]);
    const ports = (): readonly number[] =>
      agent.services('Kind == "connect-proxy"').map(({ port }) => port);
    assert.deepEqual(ports(), [21_000, 21_001]);
    await Promise.all([agent.deregisterService("a"), register("a")]);
    assert.equal(ports().length, 2);
  });

  it("preserves a sidecar's kind and Connect settings, and validates only the sidecar's checks and metadata", async () => {
    const { agent } = await startAgent();
    const withSidecar = (changes: Partial<ServiceDefinition>) =>
      agent.registerService(
        service("a", { port: 80, connect: { native: false, sidecar: service("", changes) } }),
        KEEP_EXISTING_CHECKS,
      );
    const proxy = { Upstreams: [{ DestinationName: "" }] };
    await withSidecar({
      kind: "mesh-gateway",
      proxy,
      weights: { passing: 0, warning: 0 },
      connect: { native: true, sidecar: undefined },
    });
    const created = agent.service("a-sidecar-proxy")?.service;
    assert.deepEqual(
      [created?.kind, created?.connect, created?.weights],
      ["mesh-gateway", { Native: true }, { passing: 1, warning: 0 }],
    );
    await assert.rejects(withSidecar({ meta: { "consul-x": "y" } }), {
      code: "internal",
      message:
        "Bad request: Invalid SidecarService: Couldn't load metadata pair ('consul-x', 'y'): Key prefix 'consul-' is reserved for internal use",
    });
  });

  it("does not deregister an independent service that is named like the sidecar of a deregistered service", async () => {
    const { agent } = await startAgent();
    await agent.registerService(service("a", { port: 80 }), KEEP_EXISTING_CHECKS);
    await agent.registerService(service("a-sidecar-proxy", { port: 81 }), KEEP_EXISTING_CHECKS);
    await agent.deregisterService("a");
    assert.deepEqual(
      agent.services().map(({ id }) => id),
      ["a-sidecar-proxy"],
    );
  });
});

describe("configured definitions", () => {
  const web = {
    name: "web",
    port: 80,
    tagged_addresses: { lan: { address: "10.0.0.2", port: 1 } },
    meta: { my_key: "v" },
    check: { id: "own", ttl: "10s", deregister_critical_service_after: "10m" },
  };

  it("deregisters definitions that were removed from the configuration on reload, but keeps API registrations", async () => {
    const { agent, clock } = await startAgent({
      definitions: {
        services: [web, { name: "db" }],
        checks: [{ name: "disk", ttl: "10s", status: "passing" }],
      },
    });
    await agent.registerService(service("own"), KEEP_EXISTING_CHECKS);
    await agent.report("own", "passing", "fine");
    assert.deepEqual(agent.service("web")?.service.meta, { my_key: "v" });
    assert.deepEqual(agent.service("web")?.service.taggedAddresses?.["lan"], {
      address: "10.0.0.2",
      port: 1,
    });
    await clock.pass(6_000);
    await agent.configure({ services: [web], checks: [] });
    assert.deepEqual(
      agent.services().map(({ id }) => id),
      ["web", "own"],
    );
    assert.deepEqual(
      agent.checks().map(({ checkId, status }) => `${checkId} ${status}`),
      ["own passing"],
    );
    await clock.pass(4_000); // a reload does not reset the TTL
    assert.deepEqual(
      agent.checks().map(({ status }) => status),
      ["critical"],
    );
  });

  it("overrides a persisted registration with the same ID", async () => {
    const dataDir = await createTempDir();
    const first = await startAgent({ directory: dataDir });
    await first.agent.registerService(service("web", { port: 1 }), KEEP_EXISTING_CHECKS);
    await first.agent[Symbol.asyncDispose]();
    const { agent } = await startAgent({
      directory: dataDir,
      definitions: { services: [web], checks: [] },
    });
    assert.equal(agent.service("web")?.service.port, 80);
    await agent[Symbol.asyncDispose]();
    assert.deepEqual(await readdir(join(dataDir, "services")), []);
  });

  it("skips an invalid definition and continues when the error is not fatal", async () => {
    const { agent } = await startAgent({
      definitions: {
        services: [{ port: 80 }, { name: "ok" }, { name: "nowhere", address: "0.0.0.0" }],
        checks: [{ name: "z", ttl: "1s", status: "bogus" }],
      },
    });
    assert.deepEqual([...agent.services(), ...agent.checks()].length, 1);
  });

  const fatal: readonly (readonly [
    services: readonly JsonValue[],
    checks: readonly JsonValue[],
    words: string,
  ])[] = [
    [
      [],
      [{ name: "x" }],
      "Failed to register check 'x': Check is not valid: TTL must be > 0 for TTL checks",
    ],
    [
      [],
      [{ name: "x", http: "y" }],
      "Failed to register check 'x': Check is not valid: Interval must be > 0 for Script, HTTP, or TCP checks",
    ],
    [
      [],
      [{ name: "y", args: ["true"], interval: "10s" }],
      "Failed to register check 'y': Scripts are disabled on this agent; to enable",
    ],
    [
      [{ name: "a", check: { name: "c" } }],
      [],
      'Failed to validate checks for service "a": TTL must be > 0 for TTL checks',
    ],
    [
      [{ name: "a", check: { args: ["true"], interval: "1s" } }],
      [],
      'Failed to register service "a": Scripts are disabled on this agent; to enable',
    ],
  ];
  for (const [services, checks, message] of fatal) {
    it(`fails startup as Consul does: ${message}`, async () => {
      await assert.rejects(startAgent({ definitions: { services, checks } }), (error: Error) =>
        error.message.startsWith(message),
      );
    });
  }
});
