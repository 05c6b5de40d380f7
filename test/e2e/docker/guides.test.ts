// Follows three guides on one cluster, with real PostgreSQL and restic. Pebble stands in for Let's
// Encrypt, and busybox for the application.
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { Lab } from "../guides/lab.ts";
import { missingForSite } from "./bad-day/site.ts";
import { buildBusyboxArchive, engineProgram } from "./daemon.ts";
import { missingForPebble, Pebble } from "./pebble.ts";
import { buildPostgresArchive, POSTGRES_ENV } from "./postgres-cluster.ts";

const MISSING = missingForSite ?? missingForPebble;
const RECEIVER = "http.createServer((request, response) => response.end('ok')).listen(9000)";
const SERVE = "echo $$GREETING > /tmp/index.html; trap exit TERM; httpd -f -p 8080 -h /tmp & wait";
const OVERRIDE = {
  services: {
    web: { pull_policy: "never", command: ["sh", "-c", SERVE] },
    db: { pull_policy: "never", command: ["start-postgres"], environment: POSTGRES_ENV },
  },
};

describe("the guides to a Compose site", { timeout: 900_000 }, () => {
  let lab: Lab;

  before(async () => {
    if (MISSING) return;
    lab = new Lab(3, [engineProgram()]);
    const { directory, outside } = lab;
    const pebble = new Pebble(outside.host, directory);
    const busybox = join(directory, "busybox.tar");
    const postgres = await buildPostgresArchive(directory);
    await Promise.all([lab.boot(), pebble.start(90 * 86_400), buildBusyboxArchive(busybox)]);
    await pebble.addRecord("shop.example.com", "10.0.0.1");
    outside.host.spawn("receiver", [process.execPath, "-e", RECEIVER]);
    for (const machine of lab.machines) {
      await machine.host.engine("import", busybox, "registry.example.com/shop:1.0");
      await machine.host.engine("import", postgres, "postgres:17");
      machine.write("/etc/kvorum/pebble.hcl", pebble.hcl);
      machine.write("restic.password", "example-password");
    }
    const first = lab.machine("node-1");
    first.write("compose.override.yaml", JSON.stringify(OVERRIDE));
    first.write("slack-url.txt", `http://${outside.host.address}:9000/`);
    first.write(
      ".curlrc",
      `cacert ${directory}/pebble-root\nresolve shop.example.com:443:10.0.0.1\n`,
    );
  });
  after(() => lab?.[Symbol.asyncDispose]());

  it("run it in production", async (t) => {
    if (MISSING) return cannotRun(t, MISSING);
    await lab.follow("docs/guides/production.md");
  });

  it("take a node through maintenance", async (t) => {
    if (MISSING) return cannotRun(t, MISSING);
    // The page starts with the database on node-2, and no other copy.
    await lab.machine("node-1").run(`node=$(kvorum volume ls | grep -o 'node-[123]')
      [ $node = node-2 ] || { kvorum volume move shop_pg node-2 && kvorum volume rm shop_pg@$node; }`);
    await lab.follow("docs/guides/maintenance.md");
  });

  it("recover its database", async (t) => {
    if (MISSING) return cannotRun(t, MISSING);
    await lab.follow("docs/guides/database-recovery.md");
  });
});
