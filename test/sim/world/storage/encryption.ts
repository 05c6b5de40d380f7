import { addMasterKey, findKeyFile } from "../../disk/key-file.ts";
import type { Feature } from "../interfaces.ts";

const ROTATE_EVERY_MS = 15_000;

/** Encrypts the data directories of the first server and of most other agents. */
export const encryptionFeature: Feature = {
  name: "encryption",
  share: 0.3,
  create(world, random) {
    for (const [at, { disk }] of world.agents.entries())
      if (at === 0 || random.chance(0.7)) addMasterKey(disk);
    return { settings: ({ disk }) => ({ data_key_file: findKeyFile(disk) }) };
  },
};

/** Restarts agents with a new or a first master key, so that faults interrupt re-encryption. */
export const keyRotationsFeature: Feature = {
  name: "key-rotations",
  share: 0.6,
  requires: ["faults", "encryption"],
  create: (world, random) => ({
    run: async () =>
      world.repeatFault("key-rotations", ROTATE_EVERY_MS, () => {
        const agent = random.pick(world.agents);
        if (agent.running === undefined) return false;
        addMasterKey(agent.disk);
        agent.restart();
        return true;
      }),
  }),
};
