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
