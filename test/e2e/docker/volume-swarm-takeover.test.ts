// Takes over the volume of a stack that Docker's own Swarm mode is running.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { Scope } from "../../../src/lib/util/scope.ts";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, engineProgram, missingForEngine } from "./daemon.ts";
import { Host } from "./host.ts";

/** Swarm mode refuses an engine with live restore. */
const ENGINE_FLAGS = ["--userland-proxy=false", "--iptables=false", "--ip6tables=false"];
const TIMEOUT_MS = 120_000;

/** Returns a stack whose service appends `version` to a log in its volume. */
function buildStack(version: string): string {
  const script = `printf ${version} >> /d/log; trap 'exit 0' TERM; sleep 1000 & wait`;
  const db = {
    image: "base:1",
    command: ["sh", "-c", script],
    volumes: ["data:/d"],
    networks: ["host"],
  };
  const networks = { host: { external: true, name: "host" } };
  return JSON.stringify({ version: "3.8", services: { db }, volumes: { data: {} }, networks });
}

it("a stack waits for Swarm's task, and then starts on its data", {
  timeout: 600_000,
}, async (t) => {
  const missing = missingForEngine();
  if (missing !== undefined) return cannotRun(t, missing);
  await using scope = new Scope();
  const directory = createTempDirectory("v");
  scope.defer(() => removeDirectory(directory));
  const engineCommand = [engineProgram(), ...ENGINE_FLAGS];
  const hosts = scope
    .use(new Network(2))
    .hosts.map((host, at) =>
      scope.use(
        new Host({ ...host, name: `h${at}`, directory: join(directory, `${at}`), engineCommand }),
      ),
    );
  const [manager = assert.fail(), old = assert.fail()] = hosts;
  const archive = join(directory, "image.tar");
  await buildBusyboxArchive(archive);
  for (const host of hosts) {
    await host.start();
    await host.engine("import", archive, "base:1");
  }
  const kvorum = (words: string): Promise<string> =>
    manager.command(
      "sh",
      "-c",
      `KVORUM_HTTP_ADDR=${manager.address}:8500 ${PROGRAM} ${words} 2>&1`,
    );
  const file = join(directory, "stack.json");
  const log = join(directory, "1/d/volumes/shop_data/_data/log");
  const waitForLog = (text: string): Promise<unknown> =>
    until(`the log is ${text}`, async () => (await old.command("cat", log)) === text, TIMEOUT_MS);

  await old.engine(
    "swarm",
    "init",
    "--listen-addr",
    `${old.address}:12377`,
    "--advertise-addr",
    `${old.address}:12377`,
  );
  writeFileSync(file, buildStack("a"));
  await old.engine("stack", "deploy", "--resolve-image=never", "-c", file, "shop");
  await waitForLog("a");

  await manager.docker("swarm", "init", "--listen-addr", manager.address);
  const token = await manager.docker("swarm", "join-token", "-q", "worker");
  await old.docker(
    "swarm",
    "join",
    "--listen-addr",
    old.address,
    "--token",
    token,
    `${manager.address}:2377`,
  );
  await until("the volume is listed", async () =>
    /shop_data.*stack shop/.test(await kvorum("volume ls")),
  );
  writeFileSync(file, buildStack("b"));
  const output = await kvorum(`stack deploy --detach --resolve-image=never -c ${file} shop`);
  assert.match(output, /on h1 can also write to volume shop_data/);
  await until("the service waits", async () =>
    /container shop_db\.1\.\w+ on h1 is still using shop_data/.test(await kvorum("why shop_db")),
  );

  await old.engine("stack", "rm", "shop");
  await old.engine("swarm", "leave", "--force");
  await waitForLog("ab");
});
