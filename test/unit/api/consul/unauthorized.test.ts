import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import {
  type AgentAclService,
  type HttpServer,
  startHttpServer,
} from "../../../../src/api/consul/index.ts";
import { HTTP_API_ROUTES } from "../../../../src/api/consul/routes/index.ts";
import { DENY_ALL } from "../../../../src/model/acl/index.ts";
import { ScriptedBackend, TestLog, testOptions } from "./scripted-backend.ts";

/**
 * An authorizer that denies every local operation. Forwarded requests are authorized by the
 * servers.
 */
const access: AgentAclService = {
  authorizer: async () => DENY_ALL,
  setToken: async () => assert.fail("an unauthorized client set a token"),
};
/**
 * Routes that the agent does not authorize, because they reveal nothing but the version or the
 * caller's own permissions, or because the servers authorize them.
 */
const OPEN = new Set([
  "GET /v1/agent/catalog-access",
  "GET /v1/agent/journal",
  "GET /v1/agent/version",
  "GET /v1/agent/connect/ca/roots",
  "POST /v1/agent/connect/authorize",
  "PUT /v1/event/fire/*name",
]);
const BODIES: Readonly<Record<string, string>> = { "PUT /v1/agent/token/*name": '{"Token":"x"}' };

describe("an agent with ACLs enabled", () => {
  let server: HttpServer;
  before(async () => {
    const touched = (): never => assert.fail("an unauthorized request reached the swarm");
    const options = testOptions(new ScriptedBackend({}), { accessControl: true }, new TestLog(), {
      swarm: { needsNoToken: () => false, response: touched, logs: touched },
    });
    server = await startHttpServer({ ...options, access, listenAddresses: ["127.0.0.1:0"] });
  });
  after(() => server[Symbol.asyncDispose]());

  for (const [method, path] of [
    ["POST", "swarm/leave"],
    ["GET", "services/web/logs"],
    ["DELETE", "services/web"],
  ] as const) {
    it(`denies an unauthorized swarm request: ${method} ${path}`, async () => {
      const response = await fetch(`http://${server.addresses[0]}/v1/engine/${path}`, { method });
      assert.deepEqual([response.status, await response.text()], [403, "Permission denied"]);
    });
  }

  const agentRoutes = HTTP_API_ROUTES.filter(
    ({ path, method }) =>
      /^\/v1\/(agent|event)\/|^\/debug\//.test(path) && method !== "*" && method !== "OPTIONS",
  );
  for (const { method, path } of agentRoutes) {
    const name = `${method} ${path}`;
    if (OPEN.has(name)) continue;
    it(`denies or returns no data to an unauthorized client: ${name}`, async () => {
      const sample = path.includes("/check/") ? "service:web" : "web";
      const register = path.endsWith("/register") ? '{"Name":"web","TTL":"10s"}' : "";
      const target = `http://${server.addresses[0]}${path.replace(/\*.*/, sample)}${path.includes("maintenance") ? "?enable=true" : ""}`;
      const response = await fetch(target, {
        method,
        ...(method === "GET" ? {} : { body: BODIES[name] ?? register }),
      });
      const text = (await response.text()).trim();
      assert.ok(
        response.status >= 400 || text === "[]" || text === "{}",
        `${response.status} ${text.slice(0, 200)}`,
      );
    });
  }
});
