/**
 * Reports whether adding a Linux capability grants extra privileges. Only `NET_BIND_SERVICE` is
 * exempt, because containers have it by default. Many Helm charts drop all capabilities and then
 * add this one back.
 */
export function isPrivilegedCapability(capability: string): boolean {
  return capability.toUpperCase().replace(/^CAP_/, "") !== "NET_BIND_SERVICE";
}

/**
 * Normalizes, deduplicates and sorts capability names. For example, `net_admin` becomes
 * `CAP_NET_ADMIN`.
 */
export function normalizeCapabilities(names: readonly string[]): string[] {
  const all = names
    .map((name) => name.trim().toUpperCase())
    .map((name) => (name === "ALL" || name.startsWith("CAP_") ? name : `CAP_${name}`));
  return [...new Set(all)].sort();
}
