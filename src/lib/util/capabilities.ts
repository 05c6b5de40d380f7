/**
 * Reports whether adding a Linux capability grants extra privileges. Only `NET_BIND_SERVICE` is
 * exempt, because containers have it by default. Many Helm charts drop all capabilities and then
 * add this one back.
 */
export function isPrivilegedCapability(capability: string): boolean {
  return capability.toUpperCase().replace(/^CAP_/, "") !== "NET_BIND_SERVICE";
}
