// The surroundings of the production guide, with real PostgreSQL and restic. Pebble stands in for
// Let's Encrypt, and busybox for the application.
import { join } from "node:path";
import type { Lab } from "../guides/lab.ts";
import { missingForSite } from "./bad-day/site.ts";
import { buildBusyboxArchive } from "./daemon.ts";
import { missingForPebble, Pebble } from "./pebble.ts";
import { buildPostgresArchive, POSTGRES_ENV } from "./postgres-cluster.ts";

export const missingForGuideSite: string | undefined = missingForSite ?? missingForPebble;
export const SHOP_IMAGE = "registry.example.com/shop:1.0";
/** Responds with 500 if the greeting is `Broken`, although the health check still passes. */
export const CART_PATH = "/cgi-bin/cart";

const RECEIVER = "http.createServer((request, response) => response.end('ok')).listen(9000)";
const SERVE = `mkdir -p /tmp/cgi-bin; echo $$GREETING > /tmp/index.html
[ $$GREETING = Broken ] && status='500 Error' || status='200 OK'
cat > /tmp${CART_PATH} <<END
#!/bin/sh
printf 'HTTP/1.0 $$status\\r\\nContent-Length: 0\\r\\n\\r\\n'
END
chmod +x /tmp${CART_PATH}; trap exit TERM; httpd -f -p 8080 -h /tmp & wait`;
const OVERRIDE = {
  services: {
    web: { pull_policy: "never", command: ["sh", "-c", SERVE] },
    db: { pull_policy: "never", command: ["start-postgres"], environment: POSTGRES_ENV },
  },
};

/** Boots the machines, and provides everything that the guide expects its reader to have. */
export async function prepareGuideSite(lab: Lab): Promise<void> {
  const { directory, outside } = lab;
  const pebble = new Pebble(outside.host, directory);
  const busybox = join(directory, "busybox.tar");
  const postgres = await buildPostgresArchive(directory);
  await Promise.all([lab.boot(), pebble.start(90 * 86_400), buildBusyboxArchive(busybox)]);
  await pebble.addRecord("shop.example.com", "10.0.0.1");
  outside.host.spawn("receiver", [process.execPath, "-e", RECEIVER]);
  for (const machine of lab.machines) {
    await machine.host.engine("import", busybox, SHOP_IMAGE);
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
}
