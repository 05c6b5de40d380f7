import { sleepUnlessAborted } from "../../../../api/client/index.ts";
import type { Terminal } from "../../../../cli/command.ts";
import type { EngineApiClient } from "../../../../cli/docker/engine-api.ts";
import { realClock } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";
import { listDeliveries, type ServiceSpec } from "../../../../model/workload/index.ts";
import { POLL_INTERVAL_MS } from "./wait.ts";
import { readClusterInventory } from "./workload-api.ts";

/** How long `up` waits for second copies. The cluster continues to copy afterwards. */
const COPY_TIMEOUT_MS = 30_000;

/**
 * Waits until a second node has the images and files of the services, and warns about those that
 * only one node has.
 */
export async function waitForSpareCopies(
  api: EngineApiClient,
  terminal: Terminal,
  services: readonly ServiceSpec[],
): Promise<void> {
  const needs = services.flatMap(({ Name, TaskTemplate }) =>
    listDeliveries(TaskTemplate).map((name) => ({ service: Name, name })),
  );
  const deadline = realClock.now() + COPY_TIMEOUT_MS;
  while (needs.length > 0) {
    const inventory = await readClusterInventory(api).catch((error: unknown) => {
      crashOnBug(error);
      terminal.error(`Warning: cannot check the spare copies: ${getErrorMessage(error)}`);
    });
    if (inventory?.deliveries === undefined || inventory.nodes.length <= 1) return;
    const known = new Map(inventory.deliveries.map((each) => [each.name, each]));
    const unsafe = needs.filter(({ name }) => known.get(name)?.state !== "safe");
    if (
      realClock.now() >= deadline ||
      unsafe.every(({ name }) => known.get(name)?.state === "failed")
    ) {
      for (const { service, name } of unsafe)
        terminal.error(
          `Warning: ${service} depends on one node until another has its image and files: ${known.get(name)?.error ?? "copying continues"}`,
        );
      return;
    }
    await sleepUnlessAborted(POLL_INTERVAL_MS);
  }
}
