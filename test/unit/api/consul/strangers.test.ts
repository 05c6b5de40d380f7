import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { type AccessPort, type HttpServer, startHttp } from "../../../../src/api/consul/index.ts";
import { ROUTES } from "../../../../src/api/consul/routes/index.ts";
import { DENY_ALL } from "../../../../src/model/acl/index.ts";
import { ScriptedBackend, TestLog, testOptions } from "./scripted-backend.ts";

/** Who may do nothing. What the servers are asked, they refuse themselves. */
const access: AccessPort = { authorizer: async () => DENY_ALL, setToken: async () => assert.fail("a stranger has set a token") };
/** They tell nothing of the agent; whether an event may be fired, and what of the journal may be seen, the servers decide. */
const OPEN = new Set(["GET /v1/agent/journal", "GET /v1/agent/connect/ca/roots", "POST /v1/agent/connect/authorize", "PUT /v1/event/fire/*name"]);
const BODIES: Readonly<Record<string, string>> = { "PUT /v1/agent/token/*name": '{"Token":"x"}' };

describe("with access control, an agent", () => {
  let server: HttpServer;
  before(async () => {
    const touched = (): never => assert.fail("a stranger has reached the swarm");
    const options = testOptions(new ScriptedBackend({}), { accessControl: true }, new TestLog(), {
      swarm: { needsNoToken: () => false, answer: touched, logs: touched },
    });
    server = await startHttp({ ...options, access, listenAddresses: ["127.0.0.1:0"] });
  });
  after(() => server[Symbol.asyncDispose]());

  for (const [method, path] of [
    ["POST", "swarm/leave"],
    ["GET", "services/web/logs"],
    ["DELETE", "services/web"],
  ] as const) {
    it(`lets no stranger at its place in the swarm: ${method} ${path}`, async () => {
      const answer = await fetch(`http://${server.addresses[0]}/v1/engine/${path}`, { method });
      assert.deepEqual([answer.status, await answer.text()], [403, "Permission denied"]);
    });
  }

  const own = ROUTES.filter(({ path, method }) => /^\/v1\/(agent|event)\/|^\/debug\//.test(path) && method !== "*" && method !== "OPTIONS");
  for (const { method, path } of own) {
    const name = `${method} ${path}`;
    if (OPEN.has(name)) continue;
    it(`shows and does nothing of its own for a stranger: ${name}`, async () => {
      const sample = path.includes("/check/") ? "service:web" : "web";
      const register = path.endsWith("/register") ? '{"Name":"web","TTL":"10s"}' : "";
      const target = `http://${server.addresses[0]}${path.replace(/\*.*/, sample)}${path.includes("maintenance") ? "?enable=true" : ""}`;
      const answer = await fetch(target, { method, ...(method === "GET" ? {} : { body: BODIES[name] ?? register }) });
      const text = (await answer.text()).trim();
      assert.ok(answer.status >= 400 || text === "[]" || text === "{}", `${answer.status} ${text.slice(0, 200)}`);
    });
  }
});
