/**
 * Reports whether adding a Linux capability grants extra privileges. `NET_BIND_SERVICE` does not:
 * containers have it by default, and many Helm charts drop all capabilities and then add it back.
 */
export function isPowerfulCapability(capability: string): boolean {
  return capability.toUpperCase().replace(/^CAP_/, "") !== "NET_BIND_SERVICE";
}
