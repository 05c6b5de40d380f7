import { assert } from "../../lib/util/assert.ts";
import type { Route } from "./route.ts";

/** All routes of one path. */
export interface HttpEndpoint {
  /** An exact path such as `/v1/status/leader`, or a prefix such as `/v1/kv/`. */
  readonly pattern: string;
  readonly subtree: boolean;
  readonly byMethod: ReadonlyMap<string, Route>;
  /** The fallback for methods without their own route. */
  readonly fallback: Route | undefined;
  /** The value of the `Allow` header, such as `OPTIONS,GET,PUT`. */
  readonly allow: string;
}

/** The result of a lookup: an endpoint, a redirect that appends a slash, or no match. */
export type RouteMatch =
  | { readonly kind: "endpoint"; readonly endpoint: HttpEndpoint }
  | { readonly kind: "slash" }
  | undefined;

/**
 * Finds endpoints by decoded, cleaned path, the way Go's `ServeMux` does: exact paths first, then
 * the longest subtree.
 */
export class RouteTable {
  readonly endpoints: readonly HttpEndpoint[];
  readonly #exact = new Map<string, RouteMatch>();
  readonly #subtrees = new Map<string, RouteMatch>();
  /**
   * Path prefixes that have no longer prefix registered below them. A lookup can stop at the first
   * match in this set.
   */
  readonly #leaves = new Set<string>();
  readonly #maxSlashes: number;

  constructor(routes: readonly Route[]) {
    const byPattern = new Map<string, Route[]>();
    for (const route of routes) {
      const pattern = getPattern(route);
      const same = byPattern.get(pattern) ?? [];
      assert(
        !same.some((other) => other.method === route.method),
        `one route for ${route.method} ${route.path}`,
      );
      byPattern.set(pattern, [...same, route]);
    }
    this.endpoints = [...byPattern].map(([pattern, same]) => buildEndpoint(pattern, same));
    for (const endpoint of this.endpoints) {
      const found: RouteMatch = { kind: "endpoint", endpoint };
      if (endpoint.subtree) this.#subtrees.set(endpoint.pattern, found);
      else this.#exact.set(endpoint.pattern, found);
    }
    const subtrees = [...this.#subtrees.keys()];
    for (const pattern of subtrees)
      if (!subtrees.some((other) => other !== pattern && other.startsWith(pattern)))
        this.#leaves.add(pattern);
    for (const pattern of subtrees) {
      const bare = pattern.slice(0, -1);
      if (!this.#exact.has(bare)) this.#exact.set(bare, { kind: "slash" });
    }
    this.#maxSlashes = Math.max(0, ...subtrees.map((pattern) => pattern.split("/").length - 1));
  }

  find(path: string): RouteMatch {
    return this.#exact.get(path) ?? this.#longestSubtree(path);
  }

  #longestSubtree(path: string): RouteMatch {
    let best: RouteMatch;
    let slash = path.indexOf("/", 1);
    for (let count = 2; slash !== -1 && count <= this.#maxSlashes; count++) {
      const prefix = path.slice(0, slash + 1);
      const found = this.#subtrees.get(prefix);
      if (found !== undefined) {
        best = found;
        if (this.#leaves.has(prefix)) return best;
      }
      slash = path.indexOf("/", slash + 1);
    }
    return best;
  }
}

function getPattern(route: Route): string {
  const star = route.path.indexOf("*");
  return star === -1 ? route.path : route.path.slice(0, star);
}

function buildEndpoint(pattern: string, routes: readonly Route[]): HttpEndpoint {
  const named = routes.filter((route) => route.method !== "*" && route.method !== "OPTIONS");
  return {
    pattern,
    subtree: routes.some((route) => route.path.includes("*")),
    byMethod: new Map(
      routes.filter((route) => route.method !== "*").map((route) => [route.method, route]),
    ),
    fallback: routes.find((route) => route.method === "*"),
    allow: ["OPTIONS", ...named.map((route) => route.method)].join(","),
  };
}
