import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, it } from "node:test";
import type { ClusterOverview } from "../../../src/model/index.ts";
import { printLogOnFailure } from "../../support/log-tail.ts";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, engineProgram, missingForEngine } from "./daemon.ts";
import { Host } from "./host.ts";
import { missingForPebble, Pebble } from "./pebble.ts";

const KUBECTL = findCurrentProgram("kubectl");
const LIFETIME_SECONDS = 36;
/** Promotes voters quickly, but keeps slow elections, which a loaded machine does not trigger. */
const CLUSTER_HCL =
  'autopilot { server_stabilization_time = "100ms" } performance { raft_multiplier = 5 }';
const SITES = ["shop.example.com", "blog.example.com"] as const;
const SERVE = ["sh", "-c", "echo ok > /tmp/index.html; exec httpd -f -h /tmp"];
/** Accepts an upgrade on port 81, and then echoes what it receives. */
const SERVE_WEBSOCKETS = `cat > /tmp/echo <<'END'
while read -r line && [ \${#line} -gt 1 ]; do :; done
printf 'HTTP/1.1 101 Switching Protocols\\r\\nConnection: Upgrade\\r\\nUpgrade: websocket\\r\\n\\r\\n'
exec cat
END
nc -ll -p 81 -e sh /tmp/echo &`;
const COMPOSE_FILE = {
  name: "shop",
  services: {
    web: {
      image: "busybox:1",
      pull_policy: "never",
      command: ["sh", "-c", `${SERVE_WEBSOCKETS} ${SERVE[2]}`.replaceAll("$", "$$$$")],
      deploy: {
        labels: { "kvorum.route": `${SITES[0]}:80,${SITES[0]}/echo:81` },
        placement: { constraints: ["node.hostname==h2"] },
      },
    },
    db: { image: "busybox:1", pull_policy: "never", command: SERVE },
  },
};
const DATABASE_POLICY = {
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: { name: "db" },
  spec: { podSelector: { matchLabels: { run: "db" } }, ingress: [{ from: [{ podSelector: {} }] }] },
};
const VISITOR = join(import.meta.dirname, "visitor.mjs");

it("keeps a Compose service and an Ingress on HTTPS, and their databases private, while agents restart", {
  timeout: 700_000,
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
  const flags = [`-hcl=${CLUSTER_HCL}`, `-hcl=${pebble.hcl}`];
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
  for (const host of hosts)
    printLogOnFailure(host.name, host.name, () =>
      host.readAgentLog().split("\n").slice(-40).join("\n"),
    );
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
  const runPod = (name: string, node: Host, ...flags: readonly string[]): Promise<string> => {
    const overrides = { spec: { nodeSelector: { "kubernetes.io/hostname": node.name } } };
    return kubectl(
      ...["run", name, "--image=busybox:1", `--overrides=${JSON.stringify(overrides)}`, ...flags],
      ...["--command", "--", ...SERVE],
    );
  };
  const policyFile = join(directory, "policy.json");
  writeFileSync(policyFile, JSON.stringify(DATABASE_POLICY));
  await kubectl("apply", "-f", policyFile);
  await kubectl("create", "namespace", "other");
  await runPod("blog", third, "--port=80", "--expose");
  await runPod("db", second);
  await runPod("stranger", second, "--namespace=other");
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
  const [readyFile, stopFile] = [join(directory, "ready"), join(directory, "stop")];
  const addresses = hosts.map(({ address }) => address);
  const visit = JSON.stringify({ addresses, sites: SITES, readyFile, stopFile });
  const visitor = outside.spawn("visitor", [process.execPath, VISITOR, visit]);
  await until("the WebSockets are open", () => existsSync(readyFile) || !visitor.running);
  assert(visitor.running, visitor.log());

  const { Leader } = (await getOverview(second)).Quorum;
  const leader = hosts.find(({ name }) => name === Leader) ?? assert.fail("no leader");
  // On a loaded machine, an election may have made a node that runs a site the leader.
  leader.signalAgent("SIGKILL");
  const killedAt = Date.now();
  const survivors = hosts.filter((host) => host !== leader);
  if (leader !== first) await leader.startAgent();
  await waitForSites(survivors, killedAt);
  if (leader === first) await leader.startAgent();

  const { Problems } = await getOverview(second);
  const [problem, ...others] = Problems.filter(({ Code }) => Code.startsWith("certificate"));
  assert.deepEqual([problem?.Resource, problem?.Count, others], ["Ingress default/blog", 1, []]);
  assert.match(problem?.Message ?? "", /^nowhere.example.com: Validation failed/);
  const output = await request(second, "https://nowhere.example.com/", "-k", "-w", "%{certs}");
  assert.match(new X509Certificate(output).subject, /Kvorum default certificate/);

  const web = await second.engine("ps", "-q", "--filter=name=web");
  await until("the current agent has started its DNS proxy", () => {
    const log = second.readAgentLog();
    return log.lastIndexOf("Started the DNS proxy") > log.lastIndexOf("Started DNS server");
  });
  for (const host of hosts) {
    await host.stopAgent();
    assert.equal(await second.engine("exec", web, "wget", "-qO-", "http://db"), "ok");
    const stoppedAt = Date.now();
    await host.startAgent();
    // Only an agent that has adopted the proxy and reached the leader can pass on a renewal.
    if (host === third) await waitForSites(hosts, stoppedAt);
    else await until(`${host.name} is back`, async () => (await getOverview(host)).Quorum.Leader);
  }
  writeFileSync(stopFile, "");
  await visitor.exited;
  const { requests, failures, echoes } = JSON.parse(visitor.log());
  assert.deepEqual({ failures, echoes }, { failures: [], echoes: hosts.length });
  assert(requests > 0);
  for (const host of hosts)
    assert.equal(host.readAgentLog().match(/Started the proxy|Replacing the proxy/g)?.length, 1);

  const shopDatabase = await until("the shop reaches its database", async () => {
    const command = ["sh", "-c", "wget -O - http://tasks.db 2>&1"];
    return /\(([\d.]+):80\)/.exec(await second.engine("exec", web, ...command))?.[1];
  });
  const getPodIp = (pod: string) => kubectl("get", "pod", pod, "-o=jsonpath={.status.podIP}");
  const reaches = async (pod: readonly string[], address: string): Promise<boolean> => {
    const script = `timeout 3 wget -q -O - http://${address} || true`;
    return (await kubectl("exec", ...pod, "--", "sh", "-c", script)).startsWith("ok");
  };
  const stranger = ["stranger", "--namespace=other"];
  const [blog, blogDatabase] = await Promise.all([getPodIp("blog"), getPodIp("db")]);
  await until("the blog reaches its database", () => reaches(["blog"], blogDatabase));
  await until("the other namespace reaches the blog", () => reaches(stranger, blog));
  assert.deepEqual(
    await Promise.all([reaches(stranger, blogDatabase), reaches(stranger, shopDatabase)]),
    [false, false],
  );
});
