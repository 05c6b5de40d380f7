// The surroundings of the production guide, with real PostgreSQL and restic. Pebble stands in for
// Let's Encrypt, and busybox for the application.
import { join } from "node:path";
import type { RunningProgram } from "../../support/processes.ts";
import type { Lab } from "../guides/lab.ts";
import { missingForSite } from "./bad-day/site.ts";
import { buildBusyboxArchive } from "./daemon.ts";
import { missingForPebble, Pebble } from "./pebble.ts";
import { buildPostgresArchive, POSTGRES_ENV } from "./postgres-cluster.ts";

export const missingForGuideSite: string | undefined = missingForSite ?? missingForPebble;
export const SHOP_IMAGE = "registry.example.com/shop:1.0";
/** Fails if the greeting is `Broken` (500), `Refusing` (400) or `Hanging`. */
export const CART_PATH = "/cgi-bin/cart";

const RECEIVER = `http.createServer((request, response) =>
  request.on("end", () => response.end("ok")).pipe(process.stdout, { end: false })).listen(9000)`;
const SERVE = `mkdir -p /tmp/cgi-bin; echo $$GREETING > /tmp/index.html
case $$GREETING in Broken) status='500 Error';; Refusing) status='400 Bad';; *) status='200 OK';; esac
cat > /tmp${CART_PATH} <<END
#!/bin/sh
[ $$GREETING = Hanging ] && sleep 9999
printf 'HTTP/1.0 $$status\\r\\nContent-Length: 0\\r\\n\\r\\n'
END
chmod +x /tmp${CART_PATH}; trap exit TERM; httpd -f -p 8080 -h /tmp & wait`;

function buildOverride(): object {
  const postgres = { pull_policy: "never", environment: POSTGRES_ENV };
  const web = {
    pull_policy: "never",
    command: ["sh", "-c", SERVE],
    deploy: { labels: { "kvorum.update.compare": "30s" } },
  };
  return {
    services: { web, db: { ...postgres, command: ["start-postgres"] }, nightly: postgres },
  };
}

/**
 * Boots the machines, and provides everything that the guide expects its reader to have. Returns the
 * receiver of alerts, which logs them.
 */
export async function prepareGuideSite(lab: Lab): Promise<RunningProgram> {
  const { directory, outside } = lab;
  const pebble = new Pebble(outside.host, directory);
  const busybox = join(directory, "busybox.tar");
  const postgres = await buildPostgresArchive(directory);
  await Promise.all([lab.boot(), pebble.start(90 * 86_400), buildBusyboxArchive(busybox)]);
  await pebble.addRecord("shop.example.com", "10.0.0.1");
  const receiver = outside.host.spawn("receiver", [process.execPath, "-e", RECEIVER]);
  for (const machine of lab.machines) {
    await machine.host.engine("import", busybox, SHOP_IMAGE);
    await machine.host.engine("import", postgres, "postgres:17");
    machine.write("/etc/kvorum/pebble.hcl", pebble.hcl);
    machine.write("restic.password", "example-password");
  }
  const first = lab.machine("node-1");
  first.write("compose.override.yaml", JSON.stringify(buildOverride()));
  first.write("slack-url.txt", `http://${outside.host.address}:9000/`);
  first.write(
    ".curlrc",
    `cacert ${directory}/pebble-root\nresolve shop.example.com:443:10.0.0.1\n`,
  );
  return receiver;
}
