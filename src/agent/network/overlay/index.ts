export type { EngineSettings } from "./engine-network.ts";
export { Overlay, type OverlayOptions, type OverlaySource } from "./overlay.ts";
