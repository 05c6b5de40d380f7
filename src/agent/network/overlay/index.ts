export { OverlayNetworkManager } from "./overlay.ts";
