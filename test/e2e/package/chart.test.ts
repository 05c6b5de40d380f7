import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { parseAllDocuments } from "yaml";
import { ROOT } from "../../architecture/files.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";

const ALL_OPTIONS =
  "tls.secretName=a,gossip.secretName=b,acl.secretName=c,backup.url=s3://backups/store";
const KEY = "gossip.secretName=b";
const CLIENTS = `${KEY},clients.enabled=true`;
const SECURE_CLIENTS = `${ALL_OPTIONS},${CLIENTS},clients.tls.secretName=d,clients.acl.secretName=e`;
const HELM = process.getuid?.() === 0 ? findCurrentProgram("helm") : undefined;
const VARIABLES: Readonly<Record<string, string>> = {
  POD_IP: "10.0.0.1",
  NODE_NAME: "node-1",
  GOSSIP_KEY: randomBytes(32).toString("base64"),
  KVORUM_HTTP_TOKEN: randomUUID(),
};

interface Container {
  readonly env: readonly { readonly name: string; readonly value?: string }[];
  readonly ports: readonly { readonly containerPort: number }[];
  readonly readinessProbe: { readonly httpGet: { readonly scheme: string } };
}

/** Returns the `spec` of each object by `KIND/NAME`. */
function render(helm: string, values: string) {
  const args = ["template", "store", join(ROOT, "packaging/helm/kvorum"), `--set=${values}`];
  const manifest = execFileSync("unshare", ["--net", helm, ...args], { stdio: "pipe" }).toString();
  const objects = parseAllDocuments(manifest).map((document) => document.toJS());
  return new Map(objects.map(({ kind, metadata, spec }) => [`${kind}/${metadata.name}`, spec]));
}

/** Returns the agent's configuration with its variables expanded, as the kubelet would. */
function expandConfig({ env }: Container): string {
  let text = env.at(-1)?.value ?? "";
  for (const { name } of env) text = text.replaceAll(`$(${name})`, VARIABLES[name] ?? "");
  assert.doesNotMatch(text, /\$\(/);
  return text;
}

for (const [title, object, values, scheme] of [
  ["one server", "StatefulSet/store", `${KEY},replicas=1`, "HTTP"],
  ["servers that begin to use a key", "StatefulSet/store", `${KEY},gossip.step=1`, "HTTP"],
  ["servers with all options", "StatefulSet/store", ALL_OPTIONS, "HTTPS"],
  ["client agents", "DaemonSet/store-agent", CLIENTS, "HTTP"],
  ["client agents with all options", "DaemonSet/store-agent", SECURE_CLIENTS, "HTTPS"],
] as const)
  it(`the chart renders valid settings and matching probes for ${title}`, (t) => {
    if (HELM === undefined) return cannotRun(t, "root and Helm");
    const directory = createTempDirectory("chart");
    t.after(() => removeDirectory(directory));
    const dataDirectory = `config.data_dir=${directory}`;
    const objects = render(HELM, `${values},${dataDirectory},clients.${dataDirectory}`);
    const container: Container = objects.get(object).template.spec.containers[0];
    const config = expandConfig(container);
    assert.equal(container.readinessProbe.httpGet.scheme, scheme);
    assert.equal(container.ports[0]?.containerPort, JSON.parse(config).ports?.https ?? 8500);
    writeFileSync(join(directory, "local.json"), config);
    assert.match(execFileSync(PROGRAM, ["validate", directory]).toString(), /is valid/);
  });

it("the chart sends a pod only to the client agent of its own node", (t) => {
  if (HELM === undefined) return cannotRun(t, "root and Helm");
  const objects = render(HELM, CLIENTS);
  const { labels } = objects.get("DaemonSet/store-agent").template.metadata;
  assert.deepEqual(objects.get("Service/store-agent").selector, labels);
  assert.equal(objects.get("Service/store-agent").internalTrafficPolicy, "Local");
  const serverSelector = Object.entries(objects.get("Service/store").selector);
  assert(serverSelector.some(([name, value]) => labels[name] !== value));
});

it("the chart generates no gossip key that the next rendering would replace", (t) => {
  if (HELM === undefined) return cannotRun(t, "root and Helm");
  assert.throws(() => render(HELM, "replicas=3"), /Set gossip.secretName.*gossip.step=1/);
  assert(!render(HELM, KEY).has("Secret/store-gossip"));
  for (const value of ["gossip.key", "config.encrypt"])
    assert(render(HELM, `${value}=${VARIABLES["GOSSIP_KEY"]}`).has("Secret/store-gossip"));
});

it("the chart refuses two gossip keys, and an unknown step", (t) => {
  if (HELM === undefined) return cannotRun(t, "root and Helm");
  assert.throws(() => render(HELM, `${KEY},gossip.key=a`), /Set only one/);
  assert.throws(() => render(HELM, `${KEY},gossip.step=4`), /must be 1, 2 or 3/);
});

it("the chart requires separate credentials for client agents", (t) => {
  if (HELM === undefined) return cannotRun(t, "root and Helm");
  for (const value of ["tls.secretName", "acl.secretName"])
    assert.throws(() => render(HELM, `${CLIENTS},${value}=a`), new RegExp(`set clients.${value}`));
});
