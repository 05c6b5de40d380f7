import { type IngressRoute, restrictsAccess } from "../../../../model/workload/index.ts";
import { toCanonicalPath } from "./paths.ts";

/** Lists the host patterns that match a host name, from the most specific to the least. */
export function listHostPatterns(host: string): readonly string[] {
  const dot = host.indexOf(".");
  return dot > 0 ? [host, `*${host.slice(dot)}`, ""] : [host, ""];
}

/**
 * Selects the route for a request, with the precedence of Kubernetes: the most specific host, then
 * the longest path, then an exact path over a prefix, and default routes last. Among equal routes,
 * a closed one wins.
 */
export class RouteMatcher {
  /** Routes by host pattern, in order of precedence, with canonical paths. */
  readonly #byHost = new Map<string, IngressRoute[]>();
  readonly #defaults = new Map<string, IngressRoute>();

  constructor(routes: readonly IngressRoute[]) {
    for (const route of routes) {
      const { host, match } = route;
      if (match === "default") {
        if (!this.#defaults.has(host)) this.#defaults.set(host, route);
        continue;
      }
      const siblings = this.#byHost.get(host) ?? [];
      const path = toCanonicalPath(Buffer.from(route.path).toString("latin1"));
      siblings.push({ ...route, path: match === "prefix" ? path.replace(/\/$/, "") : path });
      this.#byHost.set(host, siblings);
    }
    for (const siblings of this.#byHost.values()) siblings.sort(comparePrecedence);
  }

  /** `authority` is the Host header, and `path` is a result of `toCanonicalPath`. */
  find(authority: string, path: string): IngressRoute | undefined {
    const patterns = listHostPatterns(authority.toLowerCase().replace(/\.?(:\d*)?$/, ""));
    let looseMatch: IngressRoute | undefined;
    for (const pattern of patterns) {
      for (const route of this.#byHost.get(pattern) ?? []) {
        if (matchesPath(route, path)) return chooseRoute(route, looseMatch);
        if (matchesLoosely(route, path)) looseMatch ??= route;
      }
    }
    const fallback = patterns.map((pattern) => this.#defaults.get(pattern)).find(Boolean);
    return fallback && chooseRoute(fallback, looseMatch);
  }
}

/** Lets a loose match replace only an open route, so that it never lifts another restriction. */
function chooseRoute(route: IngressRoute, looseMatch?: IngressRoute): IngressRoute | undefined {
  if (route.isUnrouted === true) return undefined;
  return looseMatch === undefined || restrictsAccess(route.options) ? route : looseMatch;
}

function matchesLoosely({ loose, match, path: own }: IngressRoute, path: string): boolean {
  if (loose === undefined) return false;
  const start = path.slice(0, own.length);
  const isEqual = loose.ignoresCase ? start.toLowerCase() === own.toLowerCase() : start === own;
  const next = path[own.length];
  return isEqual && (loose.isPartial || next === undefined || (match === "prefix" && next === "/"));
}

function comparePrecedence(a: IngressRoute, b: IngressRoute): number {
  return (
    b.path.length - a.path.length ||
    Number(b.match === "exact") - Number(a.match === "exact") ||
    Number(b.options?.Closed !== undefined) - Number(a.options?.Closed !== undefined)
  );
}

function matchesPath(route: IngressRoute, path: string): boolean {
  if (path === route.path) return true;
  return route.match === "prefix" && path.startsWith(route.path) && path[route.path.length] === "/";
}
