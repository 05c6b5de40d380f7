import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, it } from "node:test";
import type { ClusterOverview } from "../../../src/model/index.ts";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, engineProgram, missingForEngine } from "./daemon.ts";
import { FAST_ELECTION_HCL, Host } from "./host.ts";
import { missingForPebble, Pebble } from "./pebble.ts";

const KUBECTL = findCurrentProgram("kubectl");
const LIFETIME_SECONDS = 36;
const SITES = ["shop.example.com", "blog.example.com"] as const;
const SERVE = ["sh", "-c", "echo ok > /tmp/index.html; exec httpd -f -h /tmp"];
const COMPOSE_FILE = {
  name: "shop",
  services: {
    web: {
      image: "busybox:1",
      pull_policy: "never",
      command: SERVE,
      deploy: {
        labels: { "kvorum.route": `${SITES[0]}:80` },
        placement: { constraints: ["node.hostname==h2"] },
      },
    },
  },
};

it("obtains certificates for a Compose service and an Ingress, and renews them after a leader kill", {
  timeout: 400_000,
}, async (t) => {
  const missing = missingForEngine() ?? missingForPebble ?? (KUBECTL ? undefined : "kubectl");
  if (missing !== undefined) return cannotRun(t, `${missing} (ACME)`);
  const directory = createTempDirectory("a");
  after(() => removeDirectory(directory));
  using network = new Network(4, { isolated: true });
  const createHost = (number: number, agentFlags: readonly string[] = []): Host =>
    new Host({
      ...(network.hosts[number - 1] ?? assert.fail()),
      name: `h${number}`,
      directory: join(directory, String(number)),
      engineCommand: [engineProgram()],
      agentFlags,
    });
  await using outside = createHost(4);
  const pebble = new Pebble(outside, directory);
  const flags = [`-hcl=${FAST_ELECTION_HCL}`, `-hcl=${pebble.hcl}`];
  await using first = createHost(1, flags);
  await using second = createHost(2, flags);
  await using third = createHost(3, flags);
  const hosts = [first, second, third];
  const image = join(directory, "busybox.tar");
  await Promise.all([
    buildBusyboxArchive(image),
    pebble.start(LIFETIME_SECONDS),
    ...hosts.map((host) => host.start()),
  ]);
  await Promise.all(hosts.map((host) => host.engine("import", image, "busybox:1")));
  await first.docker("swarm", "init", "--listen-addr", first.address);
  const token = await first.docker("swarm", "join-token", "-q", "manager");
  for (const host of [second, third]) {
    const options = ["--listen-addr", host.address, "--token", token];
    await host.docker("swarm", "join", ...options, `${first.address}:2377`);
  }
  // Followers answer the challenges. The name `nowhere` has no record.
  await pebble.addRecord(SITES[0], third.address);
  await pebble.addRecord(SITES[1], second.address);

  const kvorum = (...args: readonly string[]): Promise<string> =>
    first.command("env", `KVORUM_HTTP_ADDR=${first.address}:8500`, PROGRAM, ...args);
  const kubeconfig = join(directory, "kubeconfig");
  writeFileSync(kubeconfig, await until("a kubeconfig", () => kvorum("kubeconfig")));
  const kubectl = (...args: readonly string[]): Promise<string> =>
    first.command(KUBECTL ?? "", `--kubeconfig=${kubeconfig}`, `--cache-dir=${directory}`, ...args);
  const placement = JSON.stringify({ spec: { nodeSelector: { "kubernetes.io/hostname": "h3" } } });
  await kubectl(
    ...["run", "blog", "--image=busybox:1", "--port=80", "--expose", `--overrides=${placement}`],
    ...["--command", "--", ...SERVE],
  );
  const rules = [`${SITES[1]}/*=blog:80,tls=absent`, "nowhere.example.com/*=blog:80"];
  await kubectl("create", "ingress", "blog", ...rules.map((rule) => `--rule=${rule}`));
  await until("an event names the Secret", async () =>
    /SecretNotFound.*Secret absent/.test(await kubectl("get", "events")),
  );
  const composeFile = join(directory, "compose.yaml");
  writeFileSync(composeFile, JSON.stringify(COMPOSE_FILE));
  await kvorum("compose", "-f", composeFile, "up", "-d");

  const request = ({ address }: Host, url: string, ...options: readonly string[]) =>
    pebble.curl("--connect-to", `::${address}:`, ...options, url);
  /** Waits until the nodes serve both sites with trusted certificates that were issued later. */
  const waitForSites = async (nodes: readonly Host[], issuedAfter: number): Promise<void> => {
    for (const site of SITES)
      for (const node of nodes)
        await until(`${node.name} serves ${site} over HTTPS`, async () => {
          const output = await request(node, `https://${site}/`, "--fail", "-w", "%{certs}");
          const { validFrom } = new X509Certificate(output);
          return output.startsWith("ok\n") && Date.parse(validFrom) > issuedAfter;
        });
  };
  await waitForSites(hosts, 0);
  for (const site of SITES) {
    const output = await request(first, `http://${site}/a?b`, "-w", "%{redirect_url}");
    assert(output.endsWith(`https://${site}/a?b`), output);
  }

  const getOverview = async ({ address }: Host): Promise<ClusterOverview> => {
    const url = `http://${address}:8500/v1/internal/ui/overview`;
    return JSON.parse(await second.command("curl", "-sS", "--noproxy", "*", url));
  };
  await until("three servers vote", async () => (await getOverview(second)).Quorum.Voters === 3);
  const { Leader } = (await getOverview(second)).Quorum;
  const leader = hosts.find(({ name }) => name === Leader) ?? assert.fail("no leader");
  // On a loaded machine, an election may have made a node that runs a site the leader.
  leader.signalAgent("SIGKILL");
  const killedAt = Date.now();
  const survivors = hosts.filter((host) => host !== leader);
  if (leader !== first) await leader.startAgent();
  await waitForSites(survivors, killedAt);

  const { Problems } = await getOverview(second);
  const [problem, ...others] = Problems.filter(({ Code }) => Code.startsWith("certificate"));
  assert.deepEqual([problem?.Resource, problem?.Count, others], ["Ingress default/blog", 1, []]);
  assert.match(problem?.Message ?? "", /^nowhere.example.com: Validation failed/);
  const output = await request(second, "https://nowhere.example.com/", "-k", "-w", "%{certs}");
  assert.match(new X509Certificate(output).subject, /Kvorum default certificate/);
});
