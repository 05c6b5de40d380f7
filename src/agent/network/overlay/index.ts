export type { DockerNetworkSettings } from "./engine-network.ts";
export {
  type OverlayClusterClient,
  OverlayNetworkManager,
  type OverlayNetworkManagerOptions,
} from "./overlay.ts";
