import { join } from "node:path";
import { buildBusyboxArchive, oldEngineProgram } from "../docker/daemon.ts";
import type { Lab } from "./lab.ts";

// Without the variable, this build sometimes connects to the store from a container's namespace.
export const CLUSTER_STORE_ENGINE = [
  "env",
  "_OVERLAY_HOST_MODE=1",
  oldEngineProgram(),
  "--userland-proxy=false",
];

/** Follows the guide on three machines that have `CLUSTER_STORE_ENGINE`. */
export async function followClusterStoreGuide(lab: Lab): Promise<void> {
  const image = join(lab.directory, "busybox.tar");
  await Promise.all([lab.boot(), buildBusyboxArchive(image)]);
  for (const { host } of lab.machines) await host.engine("import", image, "busybox");
  await lab.follow("docs/guides/docker-cluster-store.md");
}
