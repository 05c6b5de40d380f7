import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { serializeServiceSpec } from "../../../../../src/workloads/api/docker/swarm/json/service.ts";
import { decodeGoJson } from "../../../../../src/workloads/api/docker/swarm/schemas/go-schema.ts";
import { serviceSpecGoSchema } from "../../../../../src/workloads/api/docker/swarm/schemas/service.ts";
import { normalizeServiceSpec } from "../../../../../src/workloads/api/docker/swarm/services/spec.ts";
import { mergeServiceSpecUpdate } from "../../../../../src/workloads/api/docker/swarm/services/write.ts";
import { app, getSpec, readCompose } from "../compose/support.ts";

const SERVICES: Readonly<Record<string, readonly string[]>> = {
  "a plain service": [],
  "a job": ["deploy: { mode: replicated-job }"],
  "a global job": ["deploy: { mode: global-job }"],
  "a service with ports and mounts": ['ports: ["80:80"]', 'volumes: ["/srv/a:/a", "/b"]'],
  "a service with policies": [
    "deploy: { restart_policy: { delay: 1s }, update_config: {}, rollback_config: { delay: 1s } }",
  ],
};

describe("a Compose service in the Engine API", () => {
  for (const [name, lines] of Object.entries(SERVICES))
    it(`has every default that Docker stores, and survives being sent back: ${name}`, async () => {
      const stored = getSpec(await readCompose(app(...lines)));
      const shown = JSON.parse(JSON.stringify(serializeServiceSpec(stored)));
      const normalized = normalizeServiceSpec(decodeGoJson(serviceSpecGoSchema, shown).value);
      assert.deepEqual(listMissingFields(normalized, shown), []);
      assert.deepEqual(mergeServiceSpecUpdate(stored, normalized, "1.52"), stored);
    });
});

function listMissingFields(expected: unknown, actual: unknown, path = ""): readonly string[] {
  if (typeof expected !== "object" || expected === null) return expected === actual ? [] : [path];
  return Object.entries(expected).flatMap(([key, value]) =>
    listMissingFields(value, Object(actual)[key], `${path}.${key}`),
  );
}
