/**
 * Returns the URL path for a key. Like Consul's client, it keeps slashes and drops a leading one.
 * Segments that a server would normalize away are escaped.
 */
export function buildKvUrlPath(key: string): string {
  const clean = key.startsWith("/") ? key.slice(1) : key;
  const parts = clean
    .split("/")
    .map((part) => (/^\.\.?$/.test(part) ? part.replaceAll(".", "%2E") : encodeURIComponent(part)));
  return `/v1/kv/${parts.join("/")}`.replace(/\/(?=\/)/g, "/%2F").replace(/%2F\//g, "%2F");
}
