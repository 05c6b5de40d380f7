import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import type { TLSSocket } from "node:tls";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { createWebhookCredentials } from "../../../support/webhooks.ts";
import { lookUp, serve } from "./support.ts";

function buildPod(n: number, status: object = {}, port?: string): object {
  const ports = [
    { name: "serf", containerPort: 9301, hostPort: 7301 },
    { name: "inner", containerPort: 9302 },
  ];
  return {
    metadata: { annotations: { "consul.hashicorp.com/auto-join-port": port } },
    spec: { containers: [{ ports }] },
    status: { phase: "Running", podIP: `127.0.1.${n}`, hostIP: `127.0.2.${n}`, ...status },
  };
}

const FIRST_PAGE = [
  buildPod(1, { conditions: [{ type: "Ready", status: "True" }] }),
  buildPod(2, { conditions: [{ type: "Ready", status: "False" }] }),
  buildPod(3, { phase: "Pending" }),
];
const SECOND_PAGE = ["serf", "inner", "9000", "unknown"].map((port, at) =>
  buildPod(4 + at, {}, port),
);

/** Serves two pages of pods to the token `hunter2` and to any client certificate. */
async function startApiServer(t: TestContext) {
  const { cert, key, caBundle } = await createWebhookCredentials("127.0.0.1");
  const requests: URL[] = [];
  const server = await serve(
    t,
    ({ url = "", headers, socket }) => {
      const hasCertificate = (socket as TLSSocket).getPeerX509Certificate() !== undefined;
      if (headers.authorization !== "Bearer hunter2" && !hasCertificate)
        return [401, JSON.stringify({ message: `${headers.authorization} is unknown` })];
      const parsed = new URL(url, "https://127.0.0.1");
      requests.push(parsed);
      const page = parsed.searchParams.has("continue")
        ? { items: SECOND_PAGE }
        : { items: FIRST_PAGE, metadata: { continue: "next" } };
      return [200, JSON.stringify({ kind: "PodList", ...page })];
    },
    { cert, key, requestCert: true, rejectUnauthorized: false },
  );
  const formatKubeconfig = (
    user: object,
    trust: object = { "certificate-authority-data": caBundle },
  ) =>
    JSON.stringify({
      "current-context": "b",
      contexts: ["a", "b"].map((name) => ({ name, context: { cluster: name, user: name } })),
      clusters: [{ name: "b", cluster: { server, ...trust } }],
      users: [{ name: "b", user }],
    });
  return { server, requests, cert, key, ca: atob(caBundle), formatKubeconfig };
}

describe("auto-join with provider=k8s [slow]", () => {
  const ENTRY = "provider=k8s kubeconfig=/k/config";

  it("lists the ready pods on all pages, with their annotated ports", async (t) => {
    const { requests, formatKubeconfig } = await startApiServer(t);
    const files = { "/k/config": formatKubeconfig({ token: "hunter2" }) };
    const selectors = 'namespace=kv label_selector="app=kv,role in (a)" field_selector="x!=y"';
    const expected = ["127.0.1.1", "127.0.1.4:9301", "127.0.1.5:9302", "127.0.1.6:9000"];
    assert.deepEqual(await lookUp(`${ENTRY} ${selectors}`, { files }), expected);
    assert.equal(requests[1]?.pathname, "/api/v1/namespaces/kv/pods");
    assert.deepEqual(Object.fromEntries(requests[1].searchParams), {
      labelSelector: "app=kv,role in (a)",
      fieldSelector: "x!=y",
      limit: "100",
      continue: "next",
    });
    const onHosts = await lookUp(`${ENTRY} host_network=true`, { files });
    assert.deepEqual(onHosts, ["127.0.2.1", "127.0.2.4:7301", "127.0.2.6:9000"]);
    assert.equal(requests[2]?.pathname, "/api/v1/namespaces/default/pods");
  });

  it("authenticates with a token file, a client certificate or a credential plugin", async (t) => {
    const { cert, key, formatKubeconfig } = await startApiServer(t);
    const plugin = {
      command: "printenv",
      args: ["CREDENTIAL"],
      env: [{ name: "CREDENTIAL", value: '{"status": {"token": "hunter2"}}' }],
    };
    const certificate = { "client-certificate": "cert", "client-key-data": btoa(key) };
    for (const user of [{ tokenFile: "token" }, certificate, { exec: plugin }]) {
      const files = {
        "/k/config": formatKubeconfig(user),
        "/k/token": "hunter2\n",
        "/k/cert": cert,
      };
      assert.equal((await lookUp(ENTRY, { files })).length, 4);
    }
  });

  it("finds KUBECONFIG, the file in the home directory, or the service account", async (t) => {
    const { server, ca, formatKubeconfig } = await startApiServer(t);
    const config = formatKubeconfig({ token: "hunter2" });
    const account = "/var/run/secrets/kubernetes.io/serviceaccount";
    const pod = {
      KUBERNETES_SERVICE_HOST: "127.0.0.1",
      KUBERNETES_SERVICE_PORT: new URL(server).port,
    };
    const accountFiles = { [`${account}/token`]: "hunter2", [`${account}/ca.crt`]: ca };
    const denied = { ...accountFiles, "/h/.kube/config": new KvorumError("disk", "EACCES") };
    for (const env of [{ HOME: "/h" }, { ...pod, KUBECONFIG: "/h/.kube/config" }])
      await assert.rejects(lookUp("provider=k8s", { env, files: denied }), /EACCES/);
    for (const options of [
      { env: { ...pod, HOME: "/h" }, files: denied },
      { env: { KUBECONFIG: "/none:/empty:/c" }, files: { "/empty": "", "/c": config } },
      { env: { HOME: "/h" }, files: { "/h/.kube/config": config } },
      { env: pod, files: accountFiles },
      ...["", 'current-context: ""\nclusters: null'].map((text) => ({
        env: { ...pod, HOME: "/h" },
        files: { ...accountFiles, "/h/.kube/config": text },
      })),
    ])
      assert.equal((await lookUp("provider=k8s", options)).length, 4);
    await assert.rejects(lookUp("provider=k8s"), /Found no kubeconfig/);
    await assert.rejects(lookUp(ENTRY, { files: { "/k/config": "" } }), /no current-context/);
    await assert.rejects(lookUp(ENTRY, { env: pod }), /\/k\/config does not exist/);
  });

  it("reports the cause of a failure without the token", async (t) => {
    const { formatKubeconfig } = await startApiServer(t);
    const lookUpWith = (config: string) => lookUp(ENTRY, { files: { "/k/config": config } });
    await assert.rejects(lookUpWith(formatKubeconfig({ token: "hunter3" })), {
      message: "Kubernetes responded with status 401: Bearer hidden is unknown",
    });
    await assert.rejects(lookUpWith("users:\n  token: hunter2: x"), {
      message: "/k/config has invalid YAML in line 2",
    });
    await assert.rejects(lookUpWith(formatKubeconfig({ token: "hunter2" }, {})), /x509/);
  });
});
