import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { applyRequestSchema } from "../../../../../src/model/workload/index.ts";
import {
  ComposeError,
  type TranslatedProject,
} from "../../../../../src/workloads/api/compose/index.ts";
import { formatBuildFlags } from "../../../../../src/workloads/cli/docker/compose/build.ts";
import { RESTRICTING_KEYS, SPECIFICATION_KEYS } from "./specification-keys.ts";
import { readCompose, readStack } from "./support.ts";

/**
 * Creates a project that defines every service, network, volume, secret and config that the samples
 * refer to.
 */
function createDocument(): Record<string, unknown> {
  return {
    services: {
      app: {
        image: "idle:1",
        networks: { n: {} },
        volumes: ["v:/v"],
        secrets: ["s"],
        configs: ["c"],
      },
      other: { image: "idle:1", user: "other", volumes: ["v:/other"] },
    },
    networks: { n: {} },
    volumes: { v: {} },
    secrets: { s: { external: true } },
    configs: { c: { external: true } },
  };
}
const FILES = {
  one: "A=1",
  two: "B=2",
  "more.yml": "services: { more: { image: $B } }",
  "sub/.env": "B=b",
  quoted: `A="1"`,
};

function setPath(document: Record<string, unknown>, path: string, value: unknown): void {
  const keys = path.split(".");
  let owner = document;
  for (const [index, key] of keys.slice(0, -1).entries()) {
    if (typeof owner[key] !== "object") owner[key] = keys[index + 1] === "0" ? [] : {};
    owner = owner[key] as Record<string, unknown>;
  }
  owner[keys.at(-1) ?? ""] = value;
}

/** Returns everything that a project sends to the cluster or to the builder. */
function describeEffect({
  project,
  services,
  networks,
  secrets,
  configs,
}: TranslatedProject): string {
  const lists = Object.entries({ services, networks, secrets, configs });
  const request = Object.fromEntries(
    lists.map(([kind, all]) => [kind, all.map(({ spec }) => spec)]),
  );
  // Validate the request, because the schema rejects any field that the leader would silently drop.
  applyRequestSchema(JSON.parse(JSON.stringify(request)), "request");
  const local = services.map((each) => [
    formatBuildFlags(project, each),
    each.service.build?.context,
    each.service.attach,
    Object.values(each.service.depends_on ?? {}).filter(({ restart }) => restart),
  ]);
  return JSON.stringify([request, local]);
}

for (const read of [readCompose, readStack])
  describe(`the keys of the Compose Specification in ${read.name}`, () => {
    const load = (document: object) =>
      read({ "compose.yaml": JSON.stringify(document), ...FILES }, { V: "v" });

    it("are never silently ignored, and are applied or rejected if they are security restrictions [slow]", async () => {
      const problems: string[] = [];
      const baselines = new Map<string, string>();
      for (const [path, sample, context = {}] of SPECIFICATION_KEYS) {
        const document = createDocument();
        for (const [other, value] of Object.entries(context))
          setPath(document, other, structuredClone(value));
        const baseline = JSON.stringify(document);
        const before =
          baselines.get(baseline) ?? (await load(document).then(describeEffect, () => "invalid"));
        baselines.set(baseline, before);
        setPath(document, path, sample);
        const isNamed = (at: { readonly path: string; readonly line: number }): boolean =>
          at.line > 0 &&
          at.path !== "" &&
          (`${path}.`.startsWith(`${at.path}.`) || at.path.startsWith(path));
        // docker stack reads every env file in the raw format.
        if (read === readStack && sample === "raw") continue;
        try {
          const after = await load(document);
          if (describeEffect(after) !== before) continue;
          if (!after.warnings.some(isNamed)) problems.push(`${path} is dropped silently`);
          else if (RESTRICTING_KEYS.test(path)) problems.push(`${path} is ignored`);
        } catch (error) {
          const isRejection =
            error instanceof ComposeError &&
            error.diagnostics.some(
              (each) => isNamed(each) && each.message.startsWith("not supported"),
            );
          if (!isRejection) problems.push(`${path}: ${error}`);
        }
      }
      assert.deepEqual(problems, []);
    });
  });
