import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  OrphanedContainerCleaner,
  type OrphanedContainerCleanerOptions,
} from "../../../../../src/workloads/agent/tasks/docker/orphan-cleaner.ts";
import {
  LABEL_NODE_ID,
  LABEL_VOLUME_KEEPER,
} from "../../../../../src/workloads/agent/tasks/labels.ts";

const OWNER = "/var/lib/kvorum/tasks";
const CURRENT_NODE = "a".repeat(25);
const PREVIOUS_NODE = "b".repeat(25);

const buildKeeper = (Id: string, nodeId: string, owner: string) => ({
  Id,
  Labels: { [LABEL_NODE_ID]: nodeId, [LABEL_VOLUME_KEEPER]: owner },
});

describe("OrphanedContainerCleaner", () => {
  it("removes only its own previous volume keeper after a reboot has erased its records", async () => {
    const requests: string[] = [];
    const engine = {
      list: async () => [
        buildKeeper("current", CURRENT_NODE, OWNER),
        buildKeeper("previous", PREVIOUS_NODE, OWNER),
        buildKeeper("foreign", PREVIOUS_NODE, "/srv/other/tasks"),
      ],
      call: async () => undefined,
      request: async ({ method, path }: { method: string; path: string }) =>
        requests.push(`${method} ${path.split("?")[0]}`),
    };
    const platform = { privateFiles: { createMemoryDirectory: async () => undefined } };
    const options = { engine, platform, nodeId: CURRENT_NODE, owner: OWNER };
    const cleaner = new OrphanedContainerCleaner(
      options as unknown as OrphanedContainerCleanerOptions,
    );
    await cleaner.removeContainers();
    assert.deepEqual(requests, ["DELETE /containers/previous"]);
  });
});
