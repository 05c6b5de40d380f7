import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { stringify } from "yaml";
import { inNamespace } from "../../../support/in-namespace.ts";
import { TestApi } from "../../../support/kubernetes-api.ts";
import { createTempDirectory, RunningProgram } from "../../../support/processes.ts";
import { findCurrentProgram } from "../../../support/programs.ts";
import { until } from "../../../support/until.ts";
import { createWebhookCredentials } from "../../../support/webhooks.ts";
import { formAndReplaceServers } from "./site.ts";

const SERVER = "https://127.0.0.1:6443";
const PODS = "/api/v1/namespaces/default/pods";
const TOKEN = "hunter2";
const [ETCD = "etcd", API_SERVER = "kube-apiserver"] = ["etcd", "kube-apiserver"].map((name) =>
  findCurrentProgram(name),
);
const KUBECONFIG = {
  "current-context": "test",
  contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
  clusters: [{ name: "test", cluster: { server: SERVER, "certificate-authority": "ca" } }],
  users: [{ name: "test", user: { token: TOKEN } }],
};

inNamespace(
  "agents find their servers in kube-apiserver",
  { file: import.meta.url, tools: [ETCD, API_SERVER, "iptables"] },
  () =>
    it("forms a cluster from labels, also after all servers are replaced", {
      timeout: 600_000,
    }, async (t) => {
      const directory = createTempDirectory("apiserver");
      const { cert, key, caBundle } = await createWebhookCredentials("127.0.0.1");
      const ca = atob(caBundle);
      const files = {
        cert,
        key,
        ca,
        tokens: `${TOKEN},admin,1,system:masters`,
        config: stringify(KUBECONFIG),
      };
      for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
      const commands = {
        [ETCD]: `--data-dir=${directory}/etcd`,
        // The disabled features need a newer etcd.
        [API_SERVER]: `--etcd-servers=http://127.0.0.1:2379 --bind-address=127.0.0.1
          --advertise-address=127.0.0.1 --endpoint-reconciler-type=none
          --feature-gates=WatchList=false,SizeBasedListCostEstimate=false --watch-cache=false
          --tls-cert-file=${directory}/cert --tls-private-key-file=${directory}/key
          --token-auth-file=${directory}/tokens --disable-admission-plugins=ServiceAccount
          --service-account-issuer=test --service-account-key-file=${directory}/cert
          --service-account-signing-key-file=${directory}/key --authorization-mode=RBAC`,
      };
      for (const [command, flags] of Object.entries(commands)) {
        const logFile = join(directory, "log");
        const program = new RunningProgram({ command, args: flags.split(/\s+/), logFile });
        t.after(() => program.kill());
      }
      const api = TestApi.connect(SERVER, ca, TOKEN);
      const createPod = async (name: string) => {
        const metadata = { name, labels: { app: "kv", role: "server" } };
        const pod = { metadata, spec: { containers: [{ name: "a", image: "a" }] } };
        const created = await api.send("POST", PODS, pod);
        assert.equal(created.status, 201);
        return created.body as object;
      };
      // Pending pods fill the first page, so that the servers are on the second.
      await until("kube-apiserver", () => createPod("pending"), 120_000);
      for (let at = 0; at < 100; at++) await createPod(`pending-${at}`);

      await formAndReplaceServers({
        entry: `provider=k8s kubeconfig=${directory}/config label_selector="app=kv,role=server"`,
        secret: TOKEN,
        async add(podIP) {
          const name = `server-${podIP}`;
          const status = {
            phase: "Running",
            podIP,
            conditions: [{ type: "Ready", status: "True" }],
          };
          const pod = { ...(await createPod(name)), status };
          assert.equal((await api.send("PUT", `${PODS}/${name}/status`, pod)).status, 200);
        },
        async remove(podIP) {
          assert.equal((await api.send("DELETE", `${PODS}/server-${podIP}`)).status, 200);
        },
      });
    }),
);
