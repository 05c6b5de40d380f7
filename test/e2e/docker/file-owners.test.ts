import assert from "node:assert/strict";
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { getNestedField } from "../../../src/lib/util/objects.ts";
import { buildPodSpec, CORE, TestApi } from "../../support/kubernetes-api.ts";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, engineProgram, missingForEngine } from "./daemon.ts";
import { Host } from "./host.ts";

const missing = missingForEngine();
const WAIT_MS = 120_000;

describe("the files of tasks on an engine with userns-remap", { timeout: 600_000 }, () => {
  const directory = createTempDirectory("owners");
  let network: Network | undefined;
  let host: Host | undefined;
  let kubernetes: TestApi | undefined;

  before(async () => {
    if (missing !== undefined) return;
    network = new Network(1);
    const place = network.hosts[0] ?? assert.fail("no host");
    const engineCommand = [engineProgram(), "--iptables=false", "--userns-remap=daemon"];
    host = new Host({ ...place, name: "h1", directory: join(directory, "1"), engineCommand });
    await host.boot();
    // The remapped root must reach the engine's directory.
    chmodSync(directory, 0o711);
    const ranges = join(directory, "ranges");
    writeFileSync(ranges, "daemon:200000:65536\n");
    for (const file of ["/etc/subuid", "/etc/subgid"])
      await host.command("mount", "--bind", ranges, file);
    await host.command("ip", "route", "del", "default");
    await host.startEngine();
    await host.startAgent();
    const archive = join(directory, "base.tar");
    await buildBusyboxArchive(archive);
    await host.engine("import", archive, "base:1");
    await host.docker("swarm", "init", "--listen-addr", host.address);
    const url = `http://${host.address}:8500/v1/kubernetes/credentials`;
    const credentials: unknown = JSON.parse(
      await host.command("curl", "-sS", "-XPUT", "-d{}", url),
    );
    const read = (key: string): string => String(getNestedField(credentials, key));
    const api = TestApi.connect(read("Server"), read("CertificateAuthority"), read("Token"));
    kubernetes = api;
    const secret = {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "key" },
      stringData: { key: "x" },
    };
    await until("the API is ready", () => api.create(`${CORE}/secrets`, secret));
  });

  after(async () => {
    await kubernetes?.[Symbol.asyncDispose]();
    await host?.[Symbol.asyncDispose]();
    network?.[Symbol.dispose]();
    removeDirectory(directory);
  });

  function hostTest(title: string, run: (host: Host, api: TestApi) => Promise<void>): void {
    it(title, (t) =>
      host && kubernetes ? run(host, kubernetes) : cannotRun(t, missing ?? "a host"),
    );
  }

  /** Creates a pod that runs a script with a volume at `/v`. */
  function createPod(
    api: TestApi,
    name: string,
    script: string,
    volume: object,
    securityContext = {},
  ) {
    const volumeMounts = [{ name: "v", mountPath: "/v" }];
    const spec = buildPodSpec(
      { image: "base:1", command: ["sh", "-ec", script], volumeMounts },
      { restartPolicy: "Never", securityContext, volumes: [{ name: "v", ...volume }] },
    );
    return api.create(`${CORE}/pods`, { apiVersion: "v1", kind: "Pod", metadata: { name }, spec });
  }

  async function runPod(...args: Parameters<typeof createPod>): Promise<void> {
    const [api, name] = args;
    await createPod(...args);
    const pod = await until(
      `pod ${name} has ended`,
      async () => {
        const reply = await api.send("GET", `${CORE}/pods/${name}`);
        assert.match(
          String(reply.at("status.phase")),
          /Succeeded|Failed/,
          JSON.stringify(reply.at("status")),
        );
        return reply;
      },
      WAIT_MS,
    );
    assert.equal(pod.at("status.phase"), "Succeeded", JSON.stringify(pod.at("status")));
  }

  hostTest("include a secret that only the task's user can read", async (on, api) => {
    await on.docker("secret", "create", "s", join(directory, "ranges"));
    await on.docker(
      ...["service", "create", "-d", "--no-resolve-image", "--name=reader", "--user=1000"],
      ...["--secret=source=s,uid=1000,mode=0400", "base:1", "sh", "-c"],
      "cat /run/secrets/s 2>&1; exec sleep 1000",
    );
    const readLog = async () =>
      (await on.docker("service", "logs", "--raw", "reader")) || undefined;
    assert.match(await until("the task has logged", readLog, WAIT_MS), /^daemon:/);
    const volume = { secret: { secretName: "key", defaultMode: 0o400 } };
    await Promise.all([
      runPod(api, "scratch", "touch /v/f", { emptyDir: {} }, { runAsUser: 1000 }),
      runPod(api, "root", "cat /v/key", volume),
      runPod(api, "member", "cat /v/key", volume, { runAsUser: 1000, fsGroup: 2000 }),
    ]);
  });

  hostTest("get the fsGroup of a later pod, unless the root already has it", async (on, api) => {
    const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
    const claim = {
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      metadata: { name: "data" },
      spec,
    };
    await api.create(`${CORE}/persistentvolumeclaims`, claim);
    const volume = { persistentVolumeClaim: { claimName: "data" } };
    const outside = join(directory, "ranges");
    await runPod(
      api,
      "writer",
      `mkdir -m 700 /v/db; echo x >/v/db/f; ln -s ${outside} /v/link`,
      volume,
    );
    const user = { runAsUser: 1001, fsGroup: 1001 };
    await runPod(api, "appender", "echo y >>/v/db/f; mkdir -m 700 /v/own", volume, user);
    assert.equal(await on.command("stat", "-c%g", outside), "0\n");
    const lazy = { ...user, fsGroupChangePolicy: "OnRootMismatch" };
    await runPod(api, "lazy", "ls -ld /v/own | grep ^drwx--", volume, lazy);
  });

  hostTest("include an NFS volume of the engine for as long as the pod exists", async (on, api) => {
    const volumes = await on.engine("volume", "ls", "-q");
    // The host runs no NFS server, so the mount itself fails.
    await createPod(api, "nfs", "true", { nfs: { server: on.address, path: "/srv" } });
    const message = new RegExp(`mount :/srv.*addr=${on.address},nfsvers=4\\.1`);
    await until(
      "the pod reports the failed mount",
      async () => {
        assert.match(
          JSON.stringify((await api.send("GET", `${CORE}/pods/nfs`)).at("status")),
          message,
        );
        return true;
      },
      WAIT_MS,
    );
    await api.send("DELETE", `${CORE}/pods/nfs`);
    await until(
      "the volume is gone",
      async () => (await on.engine("volume", "ls", "-q")) === volumes,
      WAIT_MS,
    );
  });
});
