import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { after, before, describe, it } from "node:test";
import type { RunningProgram } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { ServiceSite } from "./service-site.ts";
import { Traffic } from "./traffic.ts";

/** A primary that replaces its two workers one at a time, for each SIGUSR2. */
const PRIMARY = `
import cluster from "node:cluster";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
cluster.setupPrimary({ exec: fileURLToPath(new URL("users.mjs", import.meta.url)) });
const fork = () => once(cluster.fork(), "listening");
process.on("SIGUSR2", async () => {
  for (const old of Object.values(cluster.workers)) {
    await fork();
    old.process.kill("SIGTERM");
    await once(old, "exit");
  }
  console.log("reloaded");
});
await Promise.all([fork(), fork()]);
console.log("started");`;

const FIRST = { agent: "c1", port: 9001 };
/** A deploy replaces the instances of one agent at a time. */
const BATCHES = [
  [FIRST, { agent: "c1", port: 9002 }],
  [
    { agent: "c2", port: 9001 },
    { agent: "c2", port: 9002 },
  ],
];
const SLOTS = BATCHES.flat();
type Slot = typeof FIRST;

describe("no GET between the guide's services fails", { timeout: 900_000 }, () => {
  const site = new ServiceSite();
  const programs = new Map<Slot, RunningProgram>();
  const getProgram = (slot: Slot) => programs.get(slot) ?? assert.fail("The slot is empty");
  const getShopUrl = async () => `http://${site.agent("c3").address}:9000/`;
  let traffic: Traffic;

  before(async () => {
    await site.start();
    site.write("primary.mjs", PRIMARY);
    const closeFirst = "server.close(); await registration[Symbol.asyncDispose]();";
    site.write(
      "closes-first.mjs",
      site.read("users.mjs").replace(/await registration.drain.*/, closeFirst),
    );
    assert.match(site.read("closes-first.mjs"), /server.close/);
    for (const slot of SLOTS) programs.set(slot, site.run("users.mjs", slot.agent, slot.port));
    using operator = site.connect("s1");
    await operator.kv.put("shop/settings", "{}");
    site.run("shop.mjs", "c3", 9000);
    await waitForPassing(4);
    await until("the shop responds", async () => (await fetch(await getShopUrl())).ok);
    await until("DNS responds", lookUpUrl);
  });
  after(() => site[Symbol.asyncDispose]());

  /** Declares a test that calls the shop during an event, and with `dns` also the instances. */
  function during(event: string, run: () => Promise<void>, { dns = false } = {}): void {
    it(`${event}${dns ? ", also for a caller that uses only DNS" : ""}`, async (t) => {
      traffic = new Traffic(getShopUrl);
      const callers = dns ? [traffic, new Traffic(lookUpUrl)] : [traffic];
      try {
        await run();
        await traffic.progress(8);
      } finally {
        await Promise.all(callers.map((caller) => caller.stop()));
      }
      t.diagnostic(`${callers.map(({ responses }) => responses.length).join(" + ")} responses`);
      assert.deepEqual(
        callers.flatMap(({ failures }) => failures),
        [],
      );
    });
  }

  /** Finds an instance with two name servers and no cache. */
  async function lookUpUrl(): Promise<string> {
    const resolver = new Resolver();
    resolver.setServers(["c3", "c1"].map((name) => `${site.agent(name).address}:8600`));
    const [record = assert.fail("No record")] = await resolver.resolveSrv("users.service.consul");
    const [address] = await resolver.resolve4(record.name);
    return `http://${address}:${record.port}/`;
  }

  async function listPassing() {
    using client = site.connect("c3");
    return (await client.health.service("users", { passing: true })).value;
  }

  function waitForPassing(count: number): Promise<boolean> {
    return until(`${count} instances pass`, async () => (await listPassing()).length === count);
  }

  /** Replaces a process, and waits until the shop calls the new one. */
  async function replace(slot: Slot, signal: NodeJS.Signals, file = "users.mjs"): Promise<void> {
    getProgram(slot).signal(signal);
    const { code } = await getProgram(slot).exited;
    if (signal === "SIGTERM") assert.equal(code, 0);
    programs.set(slot, site.run(file, slot.agent, slot.port));
    await traffic.waitForPid(getProgram(slot).pid);
  }

  async function deploy(signal: NodeJS.Signals, file?: string): Promise<void> {
    for (const batch of BATCHES)
      await Promise.all(batch.map((slot) => replace(slot, signal, file)));
  }

  /** Gives each instance an HTTP check with a long interval, for its own port or another one. */
  async function setHttpChecks(otherPort?: number): Promise<void> {
    for (const { agent, port } of SLOTS) {
      using client = site.connect(agent);
      const HTTP = `http://${site.agent(agent).address}:${otherPort ?? port}/`;
      await client.agent.registerCheck({
        Name: `http-${port}`,
        ServiceID: `users-${port}`,
        HTTP,
        Interval: "30s",
        Status: "passing",
      });
    }
  }

  during("in a deploy that drains", () => deploy("SIGTERM", "closes-first.mjs"), { dns: true });

  during("in a deploy that closes each server before it deregisters", () => deploy("SIGTERM"));

  during(
    "while all agents restart in turn, and those of the instances twice",
    async () => {
      await setHttpChecks();
      for (const name of ["s1", "s2", "s3", "c1", "c2", "c3", "c1", "c2"]) {
        await site.agent(name).stop();
        await site.startAgents([site.agent(name)]);
        await waitForPassing(4);
      }
    },
    { dns: true },
  );

  during("while all checks fail for 15 s", async () => {
    await setHttpChecks(9999);
    await waitForPassing(0);
    await traffic.progress(300);
    await setHttpChecks();
    await waitForPassing(4);
  });

  // The program has no handler for SIGHUP.
  during("in a deploy by a signal that the service does not handle", () => deploy("SIGHUP"));

  during("when an instance enters maintenance mode and is killed", async () => {
    using client = site.connect(FIRST.agent);
    const options = { serviceId: `users-${FIRST.port}` };
    await client.agent.setMaintenance(true, options);
    await waitForPassing(3);
    await getProgram(FIRST).kill();
    await traffic.progress();
    await client.agent.setMaintenance(false, options);
    await replace(FIRST, "SIGKILL");
  });

  during("when an instance is killed", async () => {
    await getProgram(FIRST).kill();
    await traffic.progress();
    await replace(FIRST, "SIGKILL");
  });

  during("while an instance hangs", async () => {
    getProgram(FIRST).signal("SIGSTOP");
    await traffic.progress();
    getProgram(FIRST).signal("SIGCONT");
  });

  during("while both agents of the instances are down", async () => {
    const agents = [site.agent("c1"), site.agent("c2")];
    await Promise.all(agents.map((agent) => agent.kill()));
    await waitForPassing(0);
    await traffic.progress();
    await site.startAgents(agents);
    await waitForPassing(4);
  });

  during("while the caller's agent is down", async () => {
    await site.agent("c3").kill();
    // The shop can learn of this instance only from its fallback agent.
    const added = site.run("users.mjs", "c2", 9003);
    await traffic.waitForPid(added.pid);
    await Promise.all([added.terminate(), site.startAgents([site.agent("c3")])]);
  });

  during("when the leader is killed during a deploy", async () => {
    const leader = await until("there is a leader", async () => {
      const address = await site.agent("c3").api.leader();
      return site.servers.find(({ serverAddress }) => serverAddress === address);
    });
    await Promise.all([deploy("SIGTERM"), leader.kill()]);
    await site.startAgents([leader]);
  });

  during("when all servers are killed and restarted", async () => {
    await Promise.all(site.servers.map((server) => server.kill()));
    await traffic.progress();
    await site.startAgents(site.servers);
  });

  during("while node:cluster reloads the only instance", async () => {
    const primary = site.run("primary.mjs", "c1", 9003);
    await until("both workers listen", () => primary.log().includes("started"));
    await waitForPassing(5);
    await Promise.all(SLOTS.map((slot) => getProgram(slot).terminate()));
    await waitForPassing(1);
    primary.signal("SIGUSR2");
    await until("both workers are replaced", () => primary.log().includes("reloaded"));
  });
});
