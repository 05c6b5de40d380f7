import assert from "node:assert/strict";
import { it } from "node:test";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { inNamespace } from "../../../support/in-namespace.ts";
import { API_SERVER_TOOLS, API_TOKEN, startApiServer } from "../../../support/kube-apiserver.ts";
import { createTempDirectory } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";
import { formAndReplaceServers } from "./site.ts";

const PODS = "/api/v1/namespaces/default/pods";

inNamespace(
  "agents find their servers in kube-apiserver",
  { file: import.meta.url, tools: [...API_SERVER_TOOLS, "iptables"] },
  () =>
    it("forms a cluster from labels, also after all servers are replaced", {
      timeout: 600_000,
    }, async () => {
      const directory = createTempDirectory("apiserver");
      await using scope = new Scope();
      const api = await startApiServer(directory, scope);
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
        secret: API_TOKEN,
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
