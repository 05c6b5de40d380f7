import type { JsonObject } from "../../../../lib/util/json.ts";

/**
 * Handles the calls with which an engine registers the plugin. It makes them once, and after a
 * failure it refuses the plugin's networks until it restarts.
 */
export const HANDSHAKE_HANDLERS: Readonly<Record<string, () => JsonObject>> = {
  "Plugin.Activate": () => ({ Implements: ["NetworkDriver", "IpamDriver"] }),
  "NetworkDriver.GetCapabilities": () => ({ Scope: "local", ConnectivityScope: "global" }),
  "IpamDriver.GetCapabilities": () => ({ RequiresMACAddress: false, RequiresRequestReplay: false }),
  "IpamDriver.GetDefaultAddressSpaces": () => ({
    LocalDefaultAddressSpace: "kvorum-local",
    GlobalDefaultAddressSpace: "kvorum-global",
  }),
};
