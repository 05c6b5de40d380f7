import { runInSandbox } from "../sandbox/sandbox.ts";
import type { RaftWorld, RaftWorldOptions } from "./raft-world.ts";

/** Creates a Raft world in the sandbox, where its storage reaches simulated disks. */
export function runRaftWorld<T>(
  options: RaftWorldOptions,
  use: (world: RaftWorld) => Promise<T>,
): Promise<T> {
  return runInSandbox({ ...options, reusesModules: true }, (modules, sandbox) =>
    use(new modules.RaftWorld(sandbox, options)),
  );
}
