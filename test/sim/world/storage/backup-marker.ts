import { initializeDestination, openDestination } from "../../../../src/daemon/backup/index.ts";
import type { FeatureRun, World, WorldAgent } from "../interfaces.ts";

/** Gives a directory its marker, as `kvorum backup init --directory` does. */
export async function markBackupDirectory(world: World, directory: string): Promise<void> {
  const platform = world.createOperatorPlatform(world.agents);
  await initializeDestination(await openDestination(directory, { platform }), "dc1", directory);
}

/** Returns the hooks that give each agent a marked backup directory on its own disk. */
export function backUpToOwnDisk(
  name: string,
  backup: Readonly<Record<string, unknown>> = {},
): Required<Pick<FeatureRun, "prepare" | "settings">> {
  const getDirectory = ({ disk }: WorldAgent): string => `${disk.mountPoint}/${name}`;
  return {
    settings: (agent) => ({ backup: { ...backup, directory: getDirectory(agent) } }),
    async prepare(world) {
      for (const agent of world.agents) await markBackupDirectory(world, getDirectory(agent));
    },
  };
}
