// A real kube-apiserver without controllers, for tests in their own network namespace.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { stringify } from "yaml";
import type { Scope } from "../../src/lib/util/scope.ts";
import { TestApi } from "./kubernetes-api.ts";
import { RunningProgram } from "./processes.ts";
import { findCurrentProgram } from "./programs.ts";
import { createWebhookCredentials } from "./webhooks.ts";

const SERVER = "https://127.0.0.1:6443";
export const API_TOKEN = "hunter2";
const [ETCD = "etcd", API_SERVER = "kube-apiserver"] = ["etcd", "kube-apiserver"].map((name) =>
  findCurrentProgram(name),
);
const KUBECONFIG = {
  "current-context": "test",
  contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
  clusters: [{ name: "test", cluster: { server: SERVER, "certificate-authority": "ca" } }],
  users: [{ name: "test", user: { token: API_TOKEN } }],
};

export const API_SERVER_TOOLS = [ETCD, API_SERVER];

/** Starts the server, and writes its kubeconfig to `config` in `directory`. Does not wait for it. */
export async function startApiServer(directory: string, scope: Scope): Promise<TestApi> {
  const { cert, key, caBundle } = await createWebhookCredentials("127.0.0.1");
  const ca = atob(caBundle);
  const files = {
    cert,
    key,
    ca,
    tokens: `${API_TOKEN},admin,1,system:masters`,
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
    scope.defer(() => program.kill());
  }
  return TestApi.connect(SERVER, ca, API_TOKEN);
}
