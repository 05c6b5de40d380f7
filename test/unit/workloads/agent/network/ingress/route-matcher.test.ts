import assert from "node:assert/strict";
import { it } from "node:test";
import { RouteMatcher } from "../../../../../../src/workloads/agent/network/ingress/route-matcher.ts";

const RULES = [
  ["", "", "default"],
  ["", "/any", "prefix"],
  ["*.shop.test", "/", "prefix"],
  ["www.shop.test", "/api/", "prefix"],
  ["www.shop.test", "/api", "exact"],
  ["www.shop.test", "/api/v2", "prefix"],
  ["www.shop.test", "/api/v2", "prefix"],
] as const;

it("prefers specific hosts, then long paths, then exact paths, then older routes", () => {
  const matcher = new RouteMatcher(
    RULES.map(([host, path, match], port) => ({ host, path, match, backend: { id: "", port } })),
  );
  for (const [host, path, rule] of [
    ["www.shop.test", "/api", 4],
    ["WWW.Shop.test.:8080", "/api", 4],
    ["www.shop.test", "/api/", 3],
    ["www.shop.test", "/api/v22", 3],
    ["www.shop.test", "/api/v2/items", 5],
    ["www.shop.test", "/apiary", 2],
    ["eu.shop.test", "/any", 2],
    ["a.b.shop.test", "/any/thing", 1],
    ["shop.test", "/ANY", 0],
    ["[::1]:80", "/any", 1],
  ] as const)
    assert.equal(matcher.find(host, path)?.backend?.port, rule, `${host} ${path}`);
  assert.equal(new RouteMatcher([]).find("shop.test", "/"), undefined);
});
