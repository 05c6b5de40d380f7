import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getResource } from "../../../../../src/model/index.ts";
import type { BuiltInKind } from "../../../../../src/model/kubernetes/index.ts";
import {
  deleteObject,
  writeObject,
} from "../../../../../src/workloads/orchestrator/kubernetes/registry/requests.ts";
import { buildWorkload, KubeSwarm } from "./support.ts";

const ENFORCE = "pod-security.kubernetes.io/enforce";
const VERSION = `${ENFORCE}-version`;
const WARN = "pod-security.kubernetes.io/warn";
const POD_CONTEXT = { runAsNonRoot: true, seccompProfile: { type: "RuntimeDefault" } };
const CONTEXT = { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } };
const ROOT_POD = { spec: { containers: [{ name: "main", image: "web:1" }] } };

/** Writes an object as a client does. Returns the failure's code and message, or the warnings. */
async function write(
  swarm: KubeSwarm,
  kind: BuiltInKind,
  object: object,
  { isOperator = true, dryRun = false, team = "default" } = {},
): Promise<string> {
  const [namespace, name] = kind === "Namespace" ? ["", team] : ["default", "web"];
  const seen = getResource(swarm.view.resources, kind, namespace, name)?.modifyIndex ?? 0;
  const result = await writeObject(
    swarm.context,
    { target: { kind, namespace, name }, object: { ...object }, seen, status: false, dryRun },
    { isOperator, allowsHost: true, canRegister: () => true },
  );
  if (result.kind === "failed") return `${result.failure.code} ${result.failure.message}`;
  return result.warnings?.join("\n") ?? "";
}

const setLabels = (swarm: KubeSwarm, labels: object, options = {}) =>
  write(swarm, "Namespace", { metadata: { labels } }, options);
const tryPod = (swarm: KubeSwarm, pod: object) => write(swarm, "Pod", pod, { dryRun: true });

/** Builds a pod that meets `restricted`, except for the given fields. */
function buildPod(container: object = {}, spec: object = {}): object {
  const containers = [{ name: "main", image: "web:1", securityContext: CONTEXT, ...container }];
  return { spec: { containers, securityContext: POD_CONTEXT, ...spec } };
}
const withContext = (fields: object) => buildPod({ securityContext: { ...CONTEXT, ...fields } });
const withPodContext = (fields: object) =>
  buildPod({}, { securityContext: { ...POD_CONTEXT, ...fields } });
const withVolume = (source: object) => buildPod({}, { volumes: [{ name: "data", ...source }] });
const withSysctl = (name: string) => withPodContext({ sysctls: [{ name, value: "1" }] });
const withCapability = (name: string) =>
  withContext({ capabilities: { drop: ["ALL"], add: [name] } });

/** Pods by a part of the message that refuses them. */
const BREAK_BASELINE = {
  "image: process": buildPod({ image: "process", command: ["true"] }),
  hostNetwork: buildPod({}, { hostNetwork: true }),
  hostPID: buildPod({}, { hostPID: true }),
  hostIPC: buildPod({}, { hostIPC: true }),
  privileged: buildPod({ securityContext: { privileged: true } }),
  "non-default": withCapability("NET_RAW"),
  hostPath: withVolume({ hostPath: { path: "/data" } }),
  hostPort: buildPod({ ports: [{ containerPort: 80, hostPort: 80 }] }),
  probe: buildPod({ livenessProbe: { tcpSocket: { host: "db", port: 80 } } }),
  hook: buildPod({ lifecycle: { preStop: { httpGet: { host: "db", port: 80 } } } }),
  appArmorProfile: withContext({ appArmorProfile: { type: "Unconfined" } }),
  seccompProfile: withPodContext({ seccompProfile: { type: "Unconfined" } }),
  somaxconn: withSysctl("net.core.somaxconn"),
};
const BREAK_RESTRICTED = {
  nfs: withVolume({ nfs: { server: "files", path: "/data" } }),
  allowPrivilegeEscalation: withContext({ allowPrivilegeEscalation: true }),
  drop: withContext({ capabilities: {} }),
  NET_BIND_SERVICE: withCapability("CHOWN"),
  "runAsNonRoot=true": ROOT_POD,
  "runAsNonRoot=false": withContext({ runAsNonRoot: false }),
  runAsUser: withPodContext({ runAsUser: 0 }),
  RuntimeDefault: buildPod({}, { securityContext: { runAsNonRoot: true } }),
  'container "setup"': buildPod({}, { initContainers: [{ name: "setup", image: "web:1" }] }),
};

describe("Pod Security admission", () => {
  for (const [level, refused, admitted] of [
    ["baseline", BREAK_BASELINE, Object.values(BREAK_RESTRICTED)],
    [
      "restricted",
      { ...BREAK_BASELINE, ...BREAK_RESTRICTED },
      [withCapability("NET_BIND_SERVICE"), withSysctl("net.ipv4.tcp_rmem")],
    ],
  ] as const)
    it(`refuses only the pods that violate ${level}`, async () => {
      await using swarm = await KubeSwarm.start();
      assert.equal(await setLabels(swarm, { [ENFORCE]: level }), "");
      for (const [text, pod] of Object.entries(refused))
        assert.match(await tryPod(swarm, pod), new RegExp(`^403 .*"${level}:latest".*${text}`));
      for (const pod of admitted) assert.equal(await tryPod(swarm, pod), "");
    });

  it("refuses the settings for which it relies on validation", async () => {
    await using swarm = await KubeSwarm.start();
    await setLabels(swarm, { [ENFORCE]: "restricted" });
    const annotations = { "container.apparmor.security.beta.kubernetes.io/main": "unconfined" };
    for (const pod of [
      withContext({ seLinuxOptions: { type: "spc_t" } }),
      withContext({ procMount: "Unmasked" }),
      withContext({ windowsOptions: { hostProcess: true } }),
      withVolume({ gitRepo: { repository: "repo" } }),
      buildPod({}, { ephemeralContainers: [{ name: "debug", image: "web:1" }] }),
      { ...buildPod(), metadata: { annotations } },
    ])
      assert.match(await tryPod(swarm, pod), /^422/);
  });

  it("applies the standard of a pinned version", async () => {
    await using swarm = await KubeSwarm.start();
    await setLabels(swarm, { [ENFORCE]: "baseline", [VERSION]: "v1.31" });
    assert.equal(await tryPod(swarm, BREAK_BASELINE.probe), "");
    assert.match(await tryPod(swarm, withSysctl("net.ipv4.tcp_rmem")), /^403.*baseline:v1.31/);
  });

  it("lets an existing pod change its labels, but not its image", async () => {
    await using swarm = await KubeSwarm.start();
    await setLabels(swarm, { [WARN]: "restricted" });
    assert.match(await write(swarm, "Pod", ROOT_POD), /^would violate/);
    assert.match(await setLabels(swarm, { [ENFORCE]: "restricted" }), /^existing pods.*: web$/);
    await swarm.run(1000);
    const pod = swarm.get("Pod", "web");
    assert.equal(await tryPod(swarm, { ...pod, metadata: { labels: { a: "b" } } }), "");
    const edited = JSON.parse(JSON.stringify(pod).replaceAll("web:1", "web:2"));
    assert.match(await tryPod(swarm, edited), /^403/);
  });

  it("keeps the running revision, and holds back a new one until the level allows it", async () => {
    await using swarm = await KubeSwarm.start();
    const listImages = () => swarm.list("Pod").map(({ spec }) => spec.containers[0]?.image);
    await write(swarm, "Deployment", buildWorkload("web:1"));
    await swarm.run(1000);
    await setLabels(swarm, { [ENFORCE]: "restricted" });
    assert.match(await write(swarm, "Deployment", buildWorkload("web:2")), /^would violate/);
    await swarm.run(2000);
    assert.deepEqual(listImages(), ["web:1"]);
    const listFailing = () =>
      [...swarm.list("Deployment"), ...swarm.list("ReplicaSet")]
        .filter(({ status }) => status?.conditions?.some(({ type }) => type === "ReplicaFailure"))
        .map(({ kind }) => kind);
    assert.deepEqual(listFailing(), ["Deployment", "ReplicaSet"]);
    const event = swarm.list("Event").find(({ reason }) => reason === "FailedCreate");
    assert.match(event?.message ?? "", /is forbidden: violates PodSecurity "restricted:latest"/);
    await setLabels(swarm, { [ENFORCE]: "baseline" });
    await swarm.run(3000);
    assert.deepEqual(listImages(), ["web:2"]);
    assert.deepEqual(listFailing(), []);
  });

  it("enforces a stored label without any annotation", async () => {
    await using swarm = await KubeSwarm.start();
    const labels = { [ENFORCE]: "restricted" };
    const row = getResource(swarm.view.resources, "Namespace", "", "default") ?? assert.fail();
    const object = { ...row.object, metadata: { ...row.object.metadata, labels } };
    swarm.write([{ table: "resources", seen: undefined, put: { id: row.id, object } }]);
    assert.match(await write(swarm, "Deployment", buildWorkload("web:1")), /would violate/);
    await swarm.run(1000);
    assert.deepEqual(swarm.names("Pod"), []);
    assert.match(await tryPod(swarm, ROOT_POD), /^403/);
  });

  it("leaves no annotation on a namespace without the label", async () => {
    await using swarm = await KubeSwarm.start();
    await setLabels(swarm, { [ENFORCE]: "baseline" });
    const metadata = { ...swarm.get("Namespace", "default")?.metadata, labels: {} };
    await write(swarm, "Namespace", { metadata });
    assert.equal(swarm.get("Namespace", "default")?.metadata.annotations, undefined);
  });

  it("refuses a new invalid label, and treats a stored one as restricted", async () => {
    await using swarm = await KubeSwarm.start();
    for (const key of [ENFORCE, VERSION, WARN])
      assert.match(await setLabels(swarm, { [key]: "strict" }), /^422/);
    swarm.apply("Namespace", "default", {}, { labels: { [ENFORCE]: "strict" } });
    assert.equal(await setLabels(swarm, { [ENFORCE]: "strict", team: "a" }), "");
    assert.match(await tryPod(swarm, ROOT_POD), /^403.*restricted:latest/);
  });

  it("lets a tenant delete its namespace only while the policy is its own", async () => {
    await using swarm = await KubeSwarm.start();
    const tenant = { team: "shop", isOperator: false };
    const target = { kind: "Namespace", namespace: "", name: "shop" } as const;
    const request = { target, deletion: {}, evict: false, dryRun: true };
    const mayDelete = async (isOperator = false) =>
      (await deleteObject(swarm.context, request, { isOperator })).kind !== "failed";
    await setLabels(swarm, { [ENFORCE]: "baseline" }, tenant);
    assert.equal(await mayDelete(), true);
    const metadata = {
      ...swarm.get("Namespace", "shop")?.metadata,
      labels: { [ENFORCE]: "restricted" },
    };
    await write(swarm, "Namespace", { metadata }, { team: "shop" });
    // The metadata still has the annotation of the tenant's own policy.
    await write(swarm, "Namespace", { metadata }, tenant);
    assert.deepEqual([await mayDelete(), await mayDelete(true)], [false, true]);
    const ownerReferences = [{ apiVersion: "v1", kind: "Namespace", name: "gone", uid: "gone" }];
    assert.match(
      await write(swarm, "Namespace", { metadata: { ...metadata, ownerReferences } }, tenant),
      /^403.*owners/,
    );
    swarm.apply("Namespace", "shop", {}, { ownerReferences });
    await swarm.run(500);
    assert.equal(swarm.get("Namespace", "shop")?.status?.phase, "Active");
  });

  it("lets a tenant raise the level, but not lower it or turn off enforcement", async () => {
    await using swarm = await KubeSwarm.start();
    const edit = (labels: object) => setLabels(swarm, labels, { isOperator: false });
    for (const level of ["baseline", "restricted", "restricted"])
      assert.equal(await edit({ [ENFORCE]: level }), "");
    for (const labels of [
      {},
      { [ENFORCE]: "privileged" },
      { [ENFORCE]: "baseline" },
      { [ENFORCE]: "restricted", [VERSION]: "v1.0" },
    ])
      assert.match(await edit(labels), /^403.*operator = "write"/);
    assert.match(await tryPod(swarm, ROOT_POD), /^403/);
  });
});
