import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createAuthorizer, parseAclRules } from "../../../../src/model/acl/index.ts";
import { start } from "./started.ts";

const SCRIPT = { Name: "disk", Args: ["/bin/check-disk"], Interval: "10s" };

describe("script checks with ACLs enabled", () => {
  for (const [rule, status] of [
    ['host = "deny"', 403],
    ['host = "write"', 200],
    ["", 200],
  ] as const) {
    it(`are ${status === 200 ? "accepted" : "rejected"} for a token with ${rule || "no host rule"}`, async () => {
      const rules = `node_prefix "" { policy = "write" } service_prefix "" { policy = "write" } ${rule}`;
      const access = {
        authorizer: async () =>
          createAuthorizer([parseAclRules(rules)], "deny", { accessorId: "7c5a" }),
        setToken: async () => ({ isPersisted: true }),
      };
      const { port } = await start({}, { accessControl: true }, {}, { access });
      const register = (what: string, body: object): Promise<Response> =>
        fetch(`http://127.0.0.1:${port}/v1/agent/${what}/register`, {
          method: "PUT",
          body: JSON.stringify(body),
        });

      const docker = { ...SCRIPT, DockerContainerID: "c1" };
      const requested: readonly (readonly [string, object])[] = [
        ["check", SCRIPT],
        ["check", docker],
        ["service", { Name: "web", Check: SCRIPT }],
        ["service", { Name: "web", Connect: { SidecarService: { Checks: [docker] } } }],
      ];
      for (const [what, body] of requested) {
        const response = await register(what, body);
        assert.equal(response.status, status, JSON.stringify(body));
        assert.equal(
          response.headers.get("X-Kvorum-Missing-Permission"),
          status === 403 ? "host: write, token 7c5a" : null,
        );
      }
      assert.equal((await register("service", { Name: "web", Check: { TTL: "10s" } })).status, 200);
    });
  }
});
