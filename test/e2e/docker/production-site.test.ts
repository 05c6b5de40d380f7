// The production guide's site, with agents that lack root, meets bad releases and a reboot.
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { NOBODY } from "../../support/ordinary-user.ts";
import type { RunningProgram } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { Lab } from "../guides/lab.ts";
import type { Machine } from "../guides/machine.ts";
import { ServiceUser } from "../guides/service-user.ts";
import { engineProgram } from "./daemon.ts";
import {
  CART_PATH,
  missingForGuideSite as MISSING,
  prepareGuideSite,
  SHOP_IMAGE,
} from "./guide-site.ts";

const DEADLINE_MS = 180_000;
const POLL_INTERVAL_MS = 2_000;
const CHECKED_VISITS = 210;
/**
 * Visits each node in turn, and prints each visit's start time, node and result. One visit in seven
 * is for the cart.
 */
const VISITOR = `
  const site = "shop.example.com";
  const options = { servername: site, headers: { Host: site }, ca: fs.readFileSync(process.argv[1]) };
  let count = 0;
  setInterval(() => {
    const startedAt = Date.now();
    const host = "10.0.0." + (1 + (++count % 3));
    const finish = (result) => console.log(startedAt, host, String(result));
    https
      .get({ ...options, host, path: count % 7 === 0 ? "${CART_PATH}" : "/" })
      .on("response", (response) => finish(response.on("error", () => {}).resume().statusCode))
      .on("error", finish);
  }, 50);`;
const WORKER = "date >> /logs/worker.log; date > /cache/thumb; trap exit TERM; sleep 9999 & wait";

/** Puts the database on node-1, beside a worker with a log and a cache directory. */
function buildStorageFile(directory: string): object {
  const deploy = { placement: { constraints: ["node.hostname==node-1"] } };
  const worker = {
    image: SHOP_IMAGE,
    pull_policy: "never",
    command: ["sh", "-c", WORKER],
    volumes: ["./logs:/logs", `${directory}/cache:/cache`],
    restart: "always",
    // The guide shows the output without this service.
    profiles: ["jobs"],
    deploy,
  };
  return { services: { db: { deploy }, worker } };
}

function setGreeting(greeting: string): string {
  return `sed -i 's/GREETING: .*/GREETING: ${greeting}/' compose.yaml`;
}

describe("the production guide's site, with agents that lack root", { timeout: 1_700_000 }, () => {
  let lab: Lab;
  let first: Machine;
  /** The directory of the database's volume, which only root can enter. */
  let mountPoint: string;
  let receiver: RunningProgram;
  let visitor: RunningProgram;
  const eventLogs = new Map<Machine, RunningProgram>();
  /** A backup reads the volume through a helper container. */
  let backupHelpers: readonly string[] = [];

  function step(title: string, run: (t: TestContext) => Promise<void>): void {
    it(title, async (t) => (MISSING ? cannotRun(t, MISSING) : run(t)));
  }

  function waitFor<T>(what: string, check: () => T | Promise<T>): Promise<unknown> {
    return until(what, check, DEADLINE_MS, POLL_INTERVAL_MS);
  }

  function waitForOutput(command: string, pattern: RegExp): Promise<unknown> {
    return waitFor(`${command} prints ${pattern}`, async () => {
      assert.match(await first.run(`${command} || true`), pattern);
      return true;
    });
  }

  /** Lists the results of the visits that began at or after a time, optionally to one address. */
  function listResults(since: number, address = "\\S+"): string[] {
    return [...visitor.log().matchAll(RegExp(`^(\\d+) ${address} (.*)\\n`, "gm"))]
      .filter(([, startedAt]) => Number(startedAt) >= since)
      .map(([, , result = ""]) => result);
  }

  async function assertVisitsSucceed(since: number): Promise<void> {
    await waitFor("visitors have come", () => listResults(since).length >= CHECKED_VISITS);
    assert.deepEqual(new Set(listResults(since)), new Set(["200"]));
  }

  /** Deploys a greeting that must be rejected, and returns the output. */
  async function assertRejected(greeting: string): Promise<string> {
    await first.run(setGreeting(greeting));
    const output = await first.run('! kvorum compose up --wait && date "+ended at %s%3N"');
    assert.match(output, /the new revision failed.*; \d+ of \d+ requests failed/);
    await assertVisitsSucceed(Number(/ended at (\d+)/.exec(output)?.[1]));
    return output;
  }

  /** Appends the name of each container that a machine's engine starts to the machine's log. */
  async function recordContainers(machine: Machine): Promise<void> {
    const docker = (await machine.run("command -v docker")).trim();
    const filters = ["--since=1", "--filter=type=container", "--filter=event=start"];
    const events = ["events", ...filters, "--format=started {{.Actor.Attributes.name}}"];
    const { host } = machine;
    eventLogs.set(machine, host.spawn("events", [docker, "-H", host.engineAddress, ...events]));
  }

  /** Lists the started containers, except the volume keeper, for which no task waits. */
  function listStarted(machine: Machine): readonly string[] {
    const log = eventLogs.get(machine)?.log() ?? "";
    return log.match(/(?<=^started )(?!kvorum-volume-keeper-).+/gm) ?? [];
  }

  function listHelpers(): readonly string[] {
    return lab.machines.flatMap(listStarted).filter((name) => !name.startsWith("shop_"));
  }

  function findContainer(service: string): Promise<string> {
    return first.host.engine("ps", "-qf", `name=^shop_${service}`);
  }

  async function query(sql: string): Promise<string> {
    return first.host.engine("exec", await findContainer("db"), "psql", "-XqAtc", sql);
  }

  function mountDisk(): Promise<string> {
    return first.run(`mount --bind disk ${mountPoint}`);
  }

  before(async () => {
    if (MISSING) return;
    lab = new Lab(3, [engineProgram(), `--group=${NOBODY}`]);
    first = lab.machine("node-1");
    const serviceUser = new ServiceUser(lab.directory);
    for (const machine of lab.machines) machine.serviceUser = serviceUser;
    receiver = await prepareGuideSite(lab);
    await Promise.all(lab.machines.map(recordContainers));
    mountPoint = `${first.host.engineRoot}/volumes/shop_pg/_data`;
    first.write("storage.yaml", JSON.stringify(buildStorageFile(lab.directory)));
    await first.run("export COMPOSE_FILE=compose.yaml:compose.override.yaml:storage.yaml");
    await first.run(`mkdir -p disk other-disk logs ${lab.directory}/cache ${mountPoint}`);
    await mountDisk();
  });
  after(() => lab?.[Symbol.asyncDispose]());

  step("is deployed, backed up and updated as the guide says", async () => {
    await lab.follow("docs/guides/production.md");
    await query("create table orders as select 42 as n");
    await first.run("kvorum compose --profile jobs up --wait worker");
    assert.equal(await first.run("stat -c %u /var/lib/kvorum/proxy"), `${NOBODY}\n`);
    backupHelpers = listHelpers();
  });

  step("rejects a bad release twice, and fails no visit after either verdict", async (t) => {
    const command = [process.execPath, "-e", VISITOR, join(lab.directory, "pebble-root")];
    visitor = lab.outside.host.spawn("visitor", command);
    await assertVisitsSucceed(0);
    for (const attempt of [1, 2]) {
      await assertRejected("Broken");
      const failures = listResults(0).filter((result) => result !== "200").length;
      t.diagnostic(`${failures} visits had failed by verdict ${attempt}`);
    }
  });

  step("rejects releases whose cart gets a 4xx status or hangs, and accepts a fix", async () => {
    await assertRejected("Refusing");
    assert.match(await assertRejected("Hanging"), /\([1-9]\d* hung\)/);
    const output = await first.run(`${setGreeting("Fixed")} && kvorum compose up --wait`);
    assert.match(output, /shop_web: 0 of \d+ requests failed on the new revision/);
    assert.equal(await first.run("curl -s https://shop.example.com/"), "Fixed\n");
  });

  step("runs the nightly job, and alerts when it fails or hangs", async () => {
    const runJob = (flags = ""): Promise<string> =>
      first.run(`kvorum service update --detach --force ${flags} shop_nightly`);
    await runJob();
    await waitForOutput("kvorum service logs shop_nightly", /ANALYZE/);
    await runJob(
      "--args 'sleep 9999' --label-add kvorum.schedule.timeout=5s --stop-grace-period 1s",
    );
    await waitFor("the alert has arrived", () => /shop_nightly.*longer than/.test(receiver.log()));
    await runJob("--args \"sh -c 'exit 3'\"");
    await waitForOutput("kvorum status", /shop_nightly.*\b(exit \(3\)|code 3)/s);
    await first.run("kvorum service rm shop_nightly");
  });

  step(
    "starts after a reboot with new log and cache directories, and serves no error",
    async () => {
      const cache = `${lab.directory}/cache`;
      await first.run(`mv logs logs.1 && mv ${cache} ${cache}.1 && mkdir logs ${cache}`);
      await first.run("sudo poweroff --force --force");
      const bootedAt = Date.now();
      await first.run("systemctl is-active kvorum");
      await recordContainers(first);
      await waitFor("the worker has written", () =>
        first.run(`cat logs/worker.log ${cache}/thumb`),
      );
      const listOwnResults = (): string[] => listResults(bootedAt, first.host.address);
      await waitFor("the node serves visitors", () => listOwnResults().includes("200"));
      assert.deepEqual(
        listOwnResults().filter((result) => /^5\d\d$/.test(result)),
        [],
      );
      await lab.outside.host.kill();
    },
  );

  step("waits for a missing or replaced disk, and has its data once that is back", async () => {
    await waitForOutput("kvorum status", /mount its disk/);
    assert.equal(await findContainer("db"), "");
    assert.equal(await first.run(`ls -A ${mountPoint}`), "");
    await first.run(`mount --bind other-disk ${mountPoint}`);
    await waitForOutput("kvorum status", /mount the earlier disk/);
    assert.equal(await first.run(`ls -A ${mountPoint}; umount ${mountPoint}`), "");
    await mountDisk();
    await waitFor("the order is back", async () => (await query("select n from orders")) === "42");
  });

  step("has started no task after a helper container", async () => {
    const started = listStarted(first);
    const isDatabase = (name: string): boolean => name.startsWith("shop_db");
    assert.ok(started.filter(isDatabase).length >= 2, `The log lacks a start: ${started}`);
    for (const name of started.slice(0, started.findIndex(isDatabase)))
      assert.match(name, /^shop_/);
    // One helper reads the data ID of the backed-up database, once that runs.
    assert.ok(listHelpers().length <= backupHelpers.length + 1, `${listHelpers()}`);
  });
});
