import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, engineProgram, missingForEngine } from "./daemon.ts";
import { FAST_ELECTION_HCL, Host } from "./host.ts";

const KUBECTL = findCurrentProgram("kubectl") ?? "";
const missing = missingForEngine() ?? (KUBECTL === "" ? "kubectl" : undefined);
const ACCOUNT_DIRECTORY = "/var/run/secrets/kubernetes.io/serviceaccount";
// With `--request-timeout`, kubectl would not use the pod's token.
const LIST = "timeout 30 kubectl get configmaps -o name";
const ROOT_CA = "configmap/kube-root-ca.crt";

/** Builds a pod that has this machine's kubectl, and the libraries that it needs. */
function buildPod(name: string, host: Host, spec: object = {}): object {
  // kubectl needs the dynamic loader, but `ldd` lists that only for programs with libraries.
  const libraries = execFileSync("ldd", ["/bin/sh"], { encoding: "utf8" }).match(/\/\S+/g) ?? [];
  const files = [KUBECTL, ...libraries];
  const container = {
    name: "main",
    image: "busybox:1",
    imagePullPolicy: "Never",
    command: ["sh", "-c", "trap 'exit 0' TERM; sleep 1000 & wait"],
    volumeMounts: [
      { name: "vault", mountPath: "/vault" },
      ...files.map((path, at) => ({ name: `f${at}`, mountPath: at === 0 ? "/bin/kubectl" : path })),
    ],
  };
  const serviceAccountToken = { path: "token", audience: "vault", expirationSeconds: 600 };
  const volumes = [
    { name: "vault", projected: { sources: [{ serviceAccountToken }] } },
    ...files.map((path, at) => ({ name: `f${at}`, hostPath: { path } })),
  ];
  const nodeSelector = { "kubernetes.io/hostname": host.name };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name, labels: { app: name } },
    spec: { serviceAccountName: "app", nodeSelector, containers: [container], volumes, ...spec },
  };
}

describe("the Kubernetes API inside pods, on three servers", { timeout: 400_000 }, () => {
  let directory = "";
  let network: Network | undefined;
  let hosts: readonly Host[] = [];

  const getHost = (at: number): Host => hosts[at] ?? assert.fail("no such host");
  const clusterTest = (name: string, run: () => Promise<void>): void => {
    it(name, async (t) => (missing === undefined ? run() : cannotRun(t, `${missing} (pods)`)));
  };
  /** Runs kubectl on the second host, whose server stays up. */
  const kubectl = (words: string): Promise<string> => {
    const files = [`--kubeconfig=${directory}/kubeconfig`, `--cache-dir=${directory}`];
    return getHost(1).command(KUBECTL, ...files, ...words.split(" "));
  };
  const apply = (...items: readonly object[]): Promise<string> => {
    writeFileSync(`${directory}/list`, JSON.stringify({ apiVersion: "v1", kind: "List", items }));
    return kubectl(`apply --validate=false -f ${directory}/list`);
  };
  /** Runs a script in a pod of the second host, through that host's engine. */
  const runIn = async (pod: string, script: string): Promise<string> => {
    const filters = [`label=com.docker.swarm.service.name=${pod}`, "ancestor=busybox:1"];
    const id = await getHost(1).engine("ps", "-q", ...filters.map((one) => `--filter=${one}`));
    return getHost(1).engine("exec", id, "sh", "-c", script);
  };
  const untilPrints = (pod: string, script: string, pattern: RegExp): Promise<boolean> => {
    const check = async (): Promise<boolean> => {
      assert.match(await runIn(pod, `${script} 2>&1; true`), pattern);
      return true;
    };
    return until(`${pod} prints ${pattern}`, check, undefined, 500);
  };

  before(async () => {
    if (missing !== undefined) return;
    directory = createTempDirectory("a");
    network = new Network(3, { isolated: true });
    hosts = network.hosts.map(
      (host, at) =>
        new Host({
          ...host,
          name: `h${at + 1}`,
          directory: join(directory, String(at + 1)),
          engineCommand: [engineProgram()],
          agentFlags: [`-hcl=${FAST_ELECTION_HCL}`],
        }),
    );
    const [first, own] = [getHost(0), getHost(1)];
    const image = join(directory, "busybox.tar");
    await Promise.all([buildBusyboxArchive(image), ...hosts.map((host) => host.start())]);
    await own.engine("import", image, "busybox:1");
    await first.docker("swarm", "init", "--listen-addr", first.address);
    const token = await first.docker("swarm", "join-token", "-q", "manager");
    for (const host of hosts.slice(1)) {
      const flags = ["--listen-addr", host.address, "--token", token];
      await host.docker("swarm", "join", ...flags, `${first.address}:2377`);
    }
    const kubeconfig = await until("a kubeconfig", () =>
      own.command("env", `KVORUM_HTTP_ADDR=${own.address}:8500`, PROGRAM, "kubeconfig"),
    );
    writeFileSync(join(directory, "kubeconfig"), kubeconfig, { mode: 0o600 });
    await apply(
      { apiVersion: "v1", kind: "ServiceAccount", metadata: { name: "app" } },
      buildPod("client", own),
      buildPod("on-host", own, { hostNetwork: true }),
    );
  });
  after(async () => {
    await Promise.all(hosts.map((host) => host[Symbol.asyncDispose]()));
    network?.[Symbol.dispose]();
    if (directory !== "") removeDirectory(directory);
  });

  clusterTest("gives kubectl in a pod what RBAC grants to its account", async () => {
    await untilPrints("client", LIST, /User "system:serviceaccount:default:app" cannot list/);
    await kubectl("create rolebinding app --clusterrole=view --serviceaccount=default:app");
    assert.equal(await runIn("client", LIST), ROOT_CA);
    await untilPrints("on-host", LIST, /^configmap/);
    const byName = `kubectl -s https://kubernetes.default.svc --certificate-authority=${ACCOUNT_DIRECTORY}/ca.crt`;
    const whoAmI = (file: string): string => `${byName} --token=$(cat ${file}) auth whoami`;
    assert.match(
      await runIn("client", whoAmI(`${ACCOUNT_DIRECTORY}/token`)),
      /pod-name +\[client\]/,
    );
    await untilPrints("client", whoAmI("/vault/token"), /Unauthorized|not enabled/);
    const token = await kubectl("create token app --duration=10m");
    assert.match(await kubectl(`--token=${token.trim()} auth can-i list pods`), /^yes/);
  });

  clusterTest("applies egress policies to the Service", async () => {
    const connect = "nc -w 1 10.96.0.1 443 < /dev/null && echo open || echo closed";
    const allow = (...egress: readonly object[]): Promise<string> =>
      apply({
        apiVersion: "networking.k8s.io/v1",
        kind: "NetworkPolicy",
        metadata: { name: "egress" },
        spec: { podSelector: {}, policyTypes: ["Egress"], egress },
      });
    await allow({ ports: [{ port: 80 }] });
    await untilPrints("client", connect, /closed$/);
    await allow({
      to: [{ ipBlock: { cidr: `${getHost(0).address}/32` } }],
      ports: [{ port: 6443 }],
    });
    await untilPrints("client", LIST, /^configmap/);
  });

  clusterTest("follows a CA rotation", async () => {
    const read = `cat ${ACCOUNT_DIRECTORY}/ca.crt`;
    const previous = await runIn("client", read);
    await getHost(0).docker("swarm", "ca", "--rotate", "--detach");
    await until("only the new CA is in the pod", async () => {
      const current = await runIn("client", read);
      return current.includes("CERTIFICATE") && !current.includes(previous);
    });
    await untilPrints("client", LIST, /^configmap/);
  });

  clusterTest("keeps working after the loss of a server", async () => {
    const listServers = "kubectl get endpoints kubernetes -o jsonpath={..ip} 2> /dev/null | wc -w";
    await untilPrints("client", `(${listServers})`, /^3$/);
    await getHost(0).kill();
    await untilPrints("client", LIST, /^configmap/);
    await untilPrints("client", `(${listServers})`, /^2$/);
    for (let turn = 0; turn < 3; turn++) assert.equal(await runIn("client", LIST), ROOT_CA);
  });

  clusterTest("ends a token with its pod", async () => {
    const token = await runIn("on-host", `cat ${ACCOUNT_DIRECTORY}/token`);
    const canI = `kubectl --token=${token} -s https://10.96.0.1 --certificate-authority=${ACCOUNT_DIRECTORY}/ca.crt auth can-i list pods`;
    assert.equal(await runIn("client", canI), "yes");
    await kubectl("delete pod on-host");
    await untilPrints("client", canI, /must be logged in/);
  });
});
