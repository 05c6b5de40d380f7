import { confirm } from "../../../cli/confirm.ts";
import type { DockerCommandContext } from "../../../cli/docker/command.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import type { VolumeDetails } from "../../../model/workload/index.ts";
import { callAgent } from "../backups/api.ts";

/** Shorter than the IDs that `volume ls` prints, and so perhaps a mistyped name. */
const SHORT_ID_PREFIX = /^[0-9a-z]{1,11}$/;

/**
 * Warns if a reference matches only the start of a volume's ID, and on a terminal asks whether to
 * go on. Returns false if the user declines.
 */
export async function confirmIdPrefix(
  { api, terminal }: DockerCommandContext,
  reference: string,
): Promise<boolean> {
  if (!api.isAgentApi || !SHORT_ID_PREFIX.test(reference)) return true;
  // The command itself reports a reference that matches no volume, or several.
  const path = `/v1/volume/info/${reference}`;
  const [volume, ...others] =
    (await callAgent<VolumeDetails[]>(api, "GET", path).catch(crashOnBug)) || [];
  if (volume === undefined || others.some(({ id }) => id !== volume.id)) return true;
  if (volume.name === reference || !volume.id.startsWith(reference)) return true;
  terminal.error(
    `Warning: no volume is named ${reference}, but the ID of ${volume.name} starts with it.`,
  );
  const isInteractive = process.stdin.isTTY && process.stdout.isTTY;
  return !isInteractive || confirm(`Delete the data of ${volume.name}?`);
}
