import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, it } from "node:test";
import { printLogOnFailure } from "../../support/log-tail.ts";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement, Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { Host } from "../docker/host.ts";
import { missingForPebble, Pebble } from "../docker/pebble.ts";

const SITE = "shop.example.com";
const PROXY = `http.createServer().on("connect", ({ url }, client) => {
  console.log(url);
  const [host, port] = url.split(":");
  client.write("HTTP/1.1 200 OK\\r\\n\\r\\n");
  stream.pipeline(client, net.connect(port, host), client, () => {});
}).listen(3128)`;

it("obtains a certificate through a proxy with the system's CAs, and renews it on request", {
  timeout: 200_000,
}, async (t) => {
  const missing = findMissingNetworkRequirement() ?? missingForPebble;
  if (missing !== undefined) return cannotRun(t, `${missing} (ACME)`);
  const directory = createTempDirectory("a");
  after(() => removeDirectory(directory));
  using network = new Network(1, { isolated: true });
  await using host = new Host({
    ...(network.hosts[0] ?? assert.fail()),
    name: "h1",
    directory,
    hasEngine: false,
  });
  const pebble = new Pebble(host, directory);
  await pebble.start(90 * 86_400);
  await pebble.addRecord(SITE, host.address);
  const proxy = host.spawn("proxy", [process.execPath, "-e", PROXY]);
  const env = `SSL_CERT_FILE=${directory}/pebble-ca HTTPS_PROXY=127.0.0.1:3128 NO_PROXY=none`;
  host.program = join(directory, "agent.sh");
  writeFileSync(host.program, `#!/bin/sh\nexec env ${env} ${PROGRAM} "$@"`, { mode: 0o755 });
  const flag = `-hcl=${pebble.hcl.replace(/ca_file = \S+/, "")}`;
  await host.startAgent(flag);
  printLogOnFailure(host.name, host.name, () => host.readAgentLog());
  await host.docker("swarm", "init", "--listen-addr", host.address);
  const kvorum = (line: string): Promise<string> =>
    host.command(
      "env",
      `KVORUM_HTTP_ADDR=${host.address}:8500`,
      "NO_PROXY=*",
      PROGRAM,
      ...line.split(" "),
    );
  const route = `kvorum.route=nowhere.example.com:80,${SITE}:80`;
  await kvorum(`service create -d --name web --replicas 0 --label ${route} process true`);

  const waitForCertificate = (previous?: X509Certificate): Promise<X509Certificate> =>
    until("the site has a trusted certificate with a new key", async () => {
      const options = ["--connect-to", `::${host.address}:`, "-w", "%{certs}"];
      const served = new X509Certificate(await pebble.curl(...options, `https://${SITE}/`));
      return previous?.publicKey.equals(served.publicKey) ? undefined : served;
    });
  const first = await waitForCertificate();
  assert.match(proxy.log(), /:14000/);
  await kvorum(`tls renew ${SITE}`);
  await waitForCertificate(first);
  await assert.rejects(kvorum("tls renew other.example.com"), /No route gets a certificate/);
  await until("the host without a record fails", () =>
    /nowhere.example.com.*Validation failed/.test(host.readAgentLog()),
  );
});
