import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { SERVICE_OPTION_LABELS } from "../../src/model/workload/service-options.ts";
import { listProjectFiles, readProjectFile } from "./files.ts";

const VOLUME_FIELDS = ["Volumes", "Scratch", "Files", "Persistent"];
/** The stored fields that `model/workload/view` normalizes, and functions that bypass it. */
const STORED_NAMES = [
  ...["TaskTemplate", "Replicated", "ReplicatedJob", "Global", "GlobalJob", "Identity"],
  ...["Suspended", "UpdateConfig", "RollbackConfig", "DependsOn", "EndpointSpec"],
  ...["RestartPolicy", "ContainerRestart", "InitContainers", "Sidecars", "Placement"],
  ...["Reservations", "Probes", "Hooks", "Healthcheck", "StopGracePeriod"],
  ...VOLUME_FIELDS,
  "getServiceOptions",
];
/** `ContainerSpec` is also the name of a type, so only its uses as a field count. */
const STORED_NAME = new RegExp(
  `\\b(${STORED_NAMES.join("|")})\\b|(?<=\\.)ContainerSpec\\b|\\bContainerSpec(?=:| = \\{\\})`,
  "g",
);

/** The files that need the stored form, and the names that they may use. */
const EXCEPTIONS: Readonly<Record<string, readonly string[]>> = {
  // Compares stored specs.
  "src/workloads/orchestrator/plan/updates/spec-changes.ts": [...STORED_NAMES, "ContainerSpec"],
  // Translate task volumes to the engine's volumes and mounts.
  "src/workloads/agent/tasks/docker/mounts.ts": VOLUME_FIELDS,
  "src/workloads/agent/tasks/docker/volumes.ts": VOLUME_FIELDS,
  "src/workloads/agent/tasks/file-volumes.ts": ["Volumes"],
  // Passes the check to Docker Engine, which merges it with the image's.
  "src/workloads/agent/tasks/docker/container.ts": ["Healthcheck"],
  // Sets the field of this name in Docker Engine's API, for a container that has no spec.
  "src/workloads/agent/tasks/docker/volume-keeper.ts": ["RestartPolicy"],
  // Builds the spec of an exec session.
  "src/workloads/agent/tasks/streams/target.ts": ["ContainerSpec"],
};

const sources = listProjectFiles().filter((path) => /^src\/.*\.tsx?$/.test(path));

function removeComments(source: string): string {
  return source.replace(/^\s*(\/\/.*|\/\*[\s\S]*?\*\/)/gm, "");
}

function listStoredNames(source: string): readonly string[] {
  const code = removeComments(source).replace(/"[^"\n]*"|: ContainerSpec\b/g, "");
  return [...new Set(code.match(STORED_NAME))];
}

describe("the view of a spec", () => {
  it("is the only way in which the planner and the runner read the fields that it covers", () => {
    const violations = sources
      .filter((path) => /^src\/workloads\/(orchestrator\/plan|agent\/tasks)\//.test(path))
      .flatMap((path) =>
        listStoredNames(readProjectFile(path))
          .filter((name) => !EXCEPTIONS[path]?.includes(name))
          .map((name) => `${path} uses ${name}; see src/model/workload/README.md`),
      );
    assert.deepEqual(violations, []);
  });

  it("is checked by finding field accesses and patterns, but not types or comments", () => {
    const reads = "const { Probes } = spec.ContainerSpec; spec.Mode.Global;";
    assert.deepEqual(listStoredNames(reads), ["Probes", "ContainerSpec", "Global"]);
    assert.deepEqual(listStoredNames("// Probes\nlet spec: ContainerSpec = {};"), []);
  });
});

describe("the labels of service options", () => {
  it("are named only in model/workload, which parses them", () => {
    const quoted = Object.values(SERVICE_OPTION_LABELS).map((label) => `"${label}"`);
    const violations = sources
      .filter((path) => !path.startsWith("src/model/workload/"))
      .flatMap((path) => {
        const source = readProjectFile(path);
        return quoted.filter((label) => source.includes(label)).map((label) => `${path}: ${label}`);
      });
    assert.deepEqual(violations, []);
  });
});
