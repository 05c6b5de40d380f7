import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Clock } from "../../../../../../src/lib/platform/index.ts";
import type { IngressRoute } from "../../../../../../src/model/workload/index.ts";
import { RouteMatcher } from "../../../../../../src/workloads/agent/network/ingress/route-matcher.ts";
import { RouteSettler } from "../../../../../../src/workloads/agent/network/ingress/route-settler.ts";

const OPEN: IngressRoute = {
  host: "a.test",
  path: "/",
  match: "prefix",
  backend: { id: "web", port: 80 },
};
const ADMIN: IngressRoute = { ...OPEN, path: "/admin", options: { Allow: ["::1"] } };

/** Returns a request's delay, some time after the routes have gone through these states. */
function getDelayMs(states: readonly IngressRoute[][], path: string, elapsedMs = 0): number {
  let now = 0;
  const settler = new RouteSettler({ now: () => now } as Clock, 2_000);
  const matchers = states.map((routes) => new RouteMatcher(routes));
  const route = matchers.pop()?.find("a.test", path) ?? assert.fail("no route");
  for (const matcher of matchers) settler.recordChange(matcher);
  now = elapsedMs;
  return settler.getDelayMs(route, "a.test", path);
}

describe("a request after a change of routes", () => {
  it("waits until a new route has settled", () => {
    assert.equal(getDelayMs([[], [OPEN]], "/admin", 500), 1_500);
    assert.equal(getDelayMs([[], [OPEN]], "/admin", 2_000), 0);
  });

  it("waits if its restricted route was removed, also after another change", () => {
    for (const broad of [OPEN, { ...OPEN, options: { Deny: ["192.0.2.1"] } }])
      for (const path of ["/admin/x", "/x/..;/admin"])
        assert.equal(getDelayMs([[broad, ADMIN], [broad], [broad]], path), 2_000, path);
  });

  it("does not wait if the change gives it no new access", () => {
    assert.equal(getDelayMs([[OPEN, ADMIN], [OPEN]], "/shop"), 0);
    assert.equal(getDelayMs([[OPEN], [OPEN, ADMIN]], "/admin"), 0);
    assert.equal(getDelayMs([[OPEN], [{ ...OPEN, backend: { id: "new", port: 80 } }]], "/"), 0);
  });
});
