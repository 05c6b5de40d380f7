import type { DockerCommandContext } from "../../../cli/docker/command.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import type { VolumeList } from "../../../model/workload/index.ts";
import { callAgent } from "../backups/api.ts";

/** Keeps the warning readable on a node with many volumes. */
const MAX_NAMED_VOLUMES = 5;

/** Warns about the volumes that stay on a drained node, because their workloads wait for it. */
export async function warnOfRemainingVolumes(
  { api, terminal }: DockerCommandContext,
  nodeId: string,
): Promise<void> {
  if (!api.isAgentApi) return;
  // The drain has succeeded, even if the volumes cannot be listed.
  const list = await callAgent<VolumeList>(api, "GET", "/v1/volumes").catch(crashOnBug);
  if (!list) return;
  const names = list.volumes
    .filter((volume) => volume.nodeId === nodeId)
    .filter(({ state, spec }) => (state === "in-use" || state === "held") && !spec?.HostPath)
    .map(({ name }) => name);
  if (names.length === 0) return;
  const omitted = names.length - MAX_NAMED_VOLUMES;
  const shown = names.slice(0, MAX_NAMED_VOLUMES).join(", ");
  terminal.error(
    `Warning: these volumes stay on the drained node: ${shown}${omitted > 0 ? ` and ${omitted} more` : ""}. ` +
      "To move them, repeat this command with --move-volumes.",
  );
}
