import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { parse } from "yaml";
import { ROOT } from "../../architecture/files.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";

const ALL_OPTIONS =
  "tls.secretName=a,gossip.secretName=b,acl.secretName=c,backup.url=s3://backups/store";
const VARIABLES: Readonly<Record<string, string>> = {
  POD_IP: "10.0.0.1",
  GOSSIP_KEY: randomBytes(32).toString("base64"),
  KVORUM_HTTP_TOKEN: randomUUID(),
};

interface Container {
  readonly env: readonly { readonly name: string; readonly value?: string }[];
  readonly ports: readonly { readonly containerPort: number }[];
  readonly readinessProbe: { readonly httpGet: { readonly scheme: string } };
}

function renderContainer(helm: string, values: string): Container {
  const chart = join(ROOT, "packaging/helm/kvorum");
  const args = ["template", chart, "--show-only=templates/statefulset.yaml", `--set=${values}`];
  const manifest = execFileSync("unshare", ["--net", helm, ...args], { encoding: "utf8" });
  return parse(manifest).spec.template.spec.containers[0];
}

/** Returns the agent's configuration with its variables expanded, as the kubelet would. */
function expandConfig({ env }: Container): string {
  let text = env.at(-1)?.value ?? "";
  for (const { name } of env) text = text.replaceAll(`$(${name})`, VARIABLES[name] ?? "");
  assert.doesNotMatch(text, /\$\(/);
  return text;
}

for (const [title, values, scheme] of [
  ["one server", "replicas=1", "HTTP"],
  ["all options", ALL_OPTIONS, "HTTPS"],
] as const)
  it(`the chart renders valid settings and matching probes for ${title}`, (t) => {
    const helm = findCurrentProgram("helm");
    if (helm === undefined || process.getuid?.() !== 0) return cannotRun(t, "root and Helm");
    const directory = createTempDirectory("chart");
    t.after(() => removeDirectory(directory));
    const container = renderContainer(helm, `${values},config.data_dir=${directory}`);
    const config = expandConfig(container);
    assert.equal(container.readinessProbe.httpGet.scheme, scheme);
    assert.equal(container.ports[0]?.containerPort, JSON.parse(config).ports?.https ?? 8500);
    writeFileSync(join(directory, "local.json"), config);
    assert.match(execFileSync(PROGRAM, ["validate", directory]).toString(), /is valid/);
  });
