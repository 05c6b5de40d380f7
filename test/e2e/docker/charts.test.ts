import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, engineProgram, missingForEngine } from "./daemon.ts";
import { Host } from "./host.ts";

const MANIFESTS = fileURLToPath(new URL("charts", import.meta.url));
const SERVERS = ["prometheus", "traefik", "vault"];
const missing =
  missingForEngine() ?? [...SERVERS, "kubectl", "helm"].find((name) => !findCurrentProgram(name));
const TOKEN_FILE = "/var/run/secrets/kubernetes.io/serviceaccount/token";

const getProgram = (name: string): string => findCurrentProgram(name) ?? assert.fail(name);
/** Polls slowly, because each attempt starts a large program. */
const poll: typeof until = (what, condition) => until(what, condition, 180_000, 1_000);

/** Builds busybox with the servers' libraries. Pods mount the servers, which are slow to import. */
async function buildImage(archive: string): Promise<void> {
  await buildBusyboxArchive(archive);
  const script = `ldd "$@" 2>/dev/null | grep -oP '\\s\\K/\\S+' | sort -u | tar -rhf "$0" -T -`;
  const programs = ["/bin/sh", ...SERVERS.map(getProgram)];
  execFileSync("sh", ["-c", script, archive, ...programs], { stdio: "pipe" });
}

describe("Prometheus, Traefik and Vault on three servers with ACLs", { timeout: 600_000 }, () => {
  let directory = "";
  let network: Network | undefined;
  let hosts: readonly Host[] = [];
  let aclToken = "";

  const clusterTest = (name: string, test: () => Promise<void>): void => {
    it(name, async (t) => (missing === undefined ? test() : cannotRun(t, `${missing} (charts)`)));
  };
  /** Runs a client on the first host. */
  const run = (program: string, ...args: readonly string[]): Promise<string> => {
    const host = hosts[0] ?? assert.fail("the hosts have not started");
    const agent = [`KVORUM_HTTP_ADDR=${host.address}:8500`, `KVORUM_HTTP_TOKEN=${aclToken}`];
    const files = [`HOME=${directory}`, `KUBECONFIG=${directory}/kubeconfig`];
    return host.command("env", ...agent, ...files, program, ...args);
  };
  const kubectl = (words: string, ...more: readonly string[]): Promise<string> =>
    run(getProgram("kubectl"), ...words.split(" "), ...more);
  const runIn = (pod: string, script: string): Promise<string> =>
    kubectl(`exec ${pod} -- sh -ec`, script);
  /** Logs a pod in to Vault's leader, and returns the account that Vault has recognized. */
  const logIn = async (pod: string): Promise<string> => {
    const body = `'{"role": "web", "jwt": "'$(cat ${TOKEN_FILE})'"}'`;
    const url = "http://vault-active.infra:8200/v1/auth/kubernetes/login";
    const reply = await runIn(pod, `timeout 20 wget -qO- --post-data ${body} ${url}`);
    return JSON.parse(reply).auth.metadata.service_account_name;
  };

  before(async () => {
    if (missing !== undefined) return;
    directory = createTempDirectory("c");
    network = new Network(3, { isolated: true });
    const options = { engineCommand: [engineProgram()], agentFlags: [] };
    hosts = network.hosts.map((host, at) => {
      const name = `h${at + 1}`;
      return new Host({ ...host, ...options, name, directory: join(directory, name) });
    });
    const image = join(directory, "image.tar");
    await Promise.all([buildImage(image), ...hosts.map((host) => host.start())]);
    for (const host of hosts) {
      await host.command("mount", "-t", "tmpfs", "tmpfs", "/var/log");
      await host.engine("import", image, "busybox:1");
    }
    const output = await run(PROGRAM, "init");
    aclToken = /KVORUM_HTTP_TOKEN=(\S+)/.exec(output)?.[1] ?? assert.fail(output);
    const joinCommand = /swarm join --token \S+ \S+/.exec(output)?.[0] ?? assert.fail(output);
    for (const host of hosts.slice(1)) await host.docker(...joinCommand.split(" "));
    const kubeconfig = await poll("a kubeconfig", () => run(PROGRAM, "kubeconfig"));
    writeFileSync(join(directory, "kubeconfig"), kubeconfig, { mode: 0o600 });
    const values = SERVERS.map((name) => `--set=programs.${name}=${getProgram(name)}`);
    const flags = ["--namespace=infra", "--create-namespace", "--wait", ...values];
    await run(getProgram("helm"), "install", "infra", join(MANIFESTS, "infrastructure"), ...flags);
    await kubectl("apply -f", join(MANIFESTS, "application.yaml"));
  });
  after(async () => {
    await Promise.all(hosts.map((host) => host[Symbol.asyncDispose]()));
    network?.[Symbol.dispose]();
    if (directory !== "") removeDirectory(directory);
  });

  clusterTest("Traefik routes an IngressRoute from every node to every pod", async () => {
    for (const { name, address } of hosts) {
      const pods = new Set<string>();
      await poll(`${name} reaches both pods`, async () => {
        const page = await run("curl", "-fsS", "--noproxy", "*", "-m10", `http://${address}/shop/`);
        return pods.add(page).size === 2;
      });
    }
  });

  clusterTest("Vault logs a pod in by its account, also after losing its leader", async () => {
    const init = "vault operator init -key-shares=1 -key-threshold=1 -format=json";
    const keys = JSON.parse(await poll("Vault starts", () => runIn("-n infra vault-0", init)));
    const unseal = `vault operator unseal ${keys.unseal_keys_hex[0]}; vault status`;
    for (const pod of ["vault-0", "vault-1", "vault-2"])
      await poll(`${pod} is unsealed`, () => runIn(`-n infra ${pod}`, unseal));
    const vault = (words: string): Promise<string> =>
      runIn("-n infra vault-0", `VAULT_TOKEN=${keys.root_token} vault ${words}`);
    await vault("auth enable kubernetes");
    await vault("write auth/kubernetes/config kubernetes_host=https://kubernetes.default.svc");
    const bounds = "bound_service_account_names=web bound_service_account_namespaces=default";
    await vault(`write auth/kubernetes/role/web ${bounds}`);
    assert.equal(await poll("a login succeeds", () => logIn("deploy/web")), "web");
    await assert.rejects(logIn("-n infra deploy/traefik"), /403 Forbidden/);

    await poll("Vault has three voters", async () => {
      const peers = await vault("operator raft list-peers");
      return peers.match(/true$/gm)?.length === 3;
    });
    assert.match(await kubectl("delete pod -n infra -l vault-active=true"), /deleted/);
    assert.equal(await poll("the next leader serves a login", () => logIn("deploy/web")), "web");
  });

  clusterTest("Prometheus discovers and scrapes pods, containers and servers", async () => {
    const path = "/api/v1/namespaces/infra/services/prometheus/proxy/api/v1/query";
    const seriesCounts = {
      web_up: 2,
      'up{job="servers"}': 3,
      'up{job="containers"}': 3,
      'container_memory_working_set_bytes{pod=~"web-.*",container="main"}': 2,
      'container_cpu_usage_seconds_total{namespace="infra",pod=~"traefik-.*"}': 1,
    };
    for (const [selector, count] of Object.entries(seriesCounts))
      await poll(`${count} series of ${selector} are positive`, async () => {
        const query = new URLSearchParams({ query: `${selector} > 0` });
        return JSON.parse(await kubectl(`get --raw ${path}?${query}`)).data.result.length === count;
      });
  });

  clusterTest("a pod that mounts /var/log finds logs in the kubelet's format", async () => {
    const read = "grep started /var/log/containers/$(hostname)_default_main-*.log";
    const line = await poll("the log is copied", () => runIn("deploy/web", read));
    assert.match(line, /^\d{4}-\S+Z stdout F started\n$/);
  });
});
