import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { Validator } from "@seriousme/openapi-schema-validator";
import { OPENAPI_PATH } from "../../scripts/manual/http/openapi.ts";
import { PAGES } from "../../scripts/manual/http/pages/index.ts";
import { writeEntryWithExpiry } from "../../src/api/consul/routes/kv.ts";
import { utf8ToByteString } from "../../src/lib/util/byte-string.ts";
import {
  type CatalogNode,
  type Check,
  type KvEntry,
  type ServiceInstance,
  type Session,
  writeAgentService,
  writeCheck,
  writeInstanceWithChecks,
  writeLocalServiceHealth,
  writeNode,
  writeNodeServiceList,
  writeNodeServices,
  writeService,
  writeServiceNode,
  writeSession,
} from "../../src/model/index.ts";
import { OpenApiChecker } from "../support/openapi.ts";
import { readProjectFile } from "./files.ts";

// These rows have every optional field, so the encoders emit all of theirs. `Required` makes the
// compiler ask for a value when a row type gains a field.
const INDEXES = { createIndex: 1, modifyIndex: 2 };
const entry: Required<KvEntry> = {
  key: utf8ToByteString("a"),
  value: utf8ToByteString("b"),
  flags: 1n,
  lockIndex: 1,
  session: "s",
  expiresAfterMs: 1,
  ...INDEXES,
};
const session: Required<Session> = {
  id: "s",
  name: "report",
  node: "n",
  lockDelayNs: 1,
  behavior: "release",
  ttl: "10s",
  isLease: true,
  taskId: "t",
  nodeChecks: ["a"],
  serviceChecks: [{ id: "b", namespace: "" }],
  checks: ["c"],
  ...INDEXES,
};
const node: Required<CatalogNode> = {
  id: "i",
  node: "n",
  address: "10.0.0.1",
  datacenter: "dc1",
  taggedAddresses: { wan: "10.0.0.2" },
  meta: { zone: "a" },
  ...INDEXES,
};
const service: Required<ServiceInstance> = {
  node: "n",
  id: "web-1",
  kind: "connect-proxy",
  service: "web",
  tags: ["v2"],
  address: "10.0.0.1",
  taggedAddresses: { wan: { address: "10.0.0.2", port: 80 } },
  meta: { zone: "a" },
  port: 80,
  ports: [{ name: "http", port: 80, isDefault: true }],
  socketPath: "/run/web",
  weights: { passing: 1, warning: 1 },
  enableTagOverride: true,
  proxy: { DestinationServiceName: "db" },
  connect: { Native: true },
  ...INDEXES,
};
const check: Required<Check> = {
  node: "n",
  checkId: "c",
  name: "alive",
  status: "passing",
  notes: "note",
  output: "ok",
  serviceId: "web-1",
  serviceName: "web",
  serviceTags: ["v2"],
  type: "tcp",
  definition: { TCP: "10.0.0.1:80" },
  ...INDEXES,
};

const ENCODED = {
  KeyEntry: writeEntryWithExpiry(entry),
  Session: writeSession(session),
  Node: writeNode(node),
  Instance: writeService(service),
  Check: writeCheck(check, "[]", { interval: "10s", timeout: "1s" }),
  CatalogInstance: writeServiceNode({ node, service }),
  InstanceHealth: writeInstanceWithChecks({ node, service, checks: [check] }),
  NodeServiceMap: writeNodeServices({ node, services: [service] }),
  NodeServiceList: writeNodeServiceList({ node, services: [service] }, false),
  AgentService: writeAgentService(service, "hash"),
  AgentServiceHealth: writeLocalServiceHealth({ status: "passing", service, checks: [check] }),
};

describe("the OpenAPI file [slow]", () => {
  let checker: OpenApiChecker;
  before(() => {
    checker = new OpenApiChecker();
  });

  it("is valid OpenAPI 3.1", async () => {
    const validator = new Validator();
    const result = await validator.validate(JSON.parse(readProjectFile(OPENAPI_PATH)));
    assert.deepEqual(result, { valid: true });
    assert.equal(validator.version, "3.1");
  });

  for (const [name, text] of Object.entries(ENCODED)) {
    it(`has exactly the fields that the encoder of ${name} can emit`, () => {
      const value = JSON.parse(text);
      const documented = PAGES.flatMap(({ responses }) =>
        Object.keys(responses[name]?.fields ?? {}),
      );
      assert.deepEqual(Object.keys(value).sort(), documented.sort());
      assert.deepEqual(checker.checkObject(name, value), []);
    });
  }

  it("rejects a response with an unknown field, header or status", () => {
    const checkRead = (status: number, field: object, header: object): string => {
      const headers = { "content-type": "application/json", ...header };
      const body = Buffer.from(JSON.stringify([{ ...JSON.parse(ENCODED.KeyEntry), ...field }]));
      return checker.checkResponse("GET", "/v1/kv/a/b", { status, headers, body }).join();
    };
    assert.equal(checkRead(200, {}, {}), "");
    assert.match(checkRead(200, { Owner: "me" }, {}), /Owner/);
    assert.match(checkRead(200, { Flags: "1" }, {}), /Flags must be integer/);
    assert.match(checkRead(200, {}, { "x-kvorum-owner": "me" }), /undocumented header/);
    assert.match(checkRead(200, {}, { "x-consul-query-backend": "streaming" }), /constant/);
    assert.match(checkRead(418, {}, {}), /undocumented status/);
  });

  it("rejects a response that differs from a documented constant", () => {
    const checkPut = (path: string, value: unknown): string => {
      const headers = { "content-type": "application/json" };
      const body = Buffer.from(JSON.stringify(value));
      return checker.checkResponse("PUT", path, { status: 200, headers, body }).join();
    };
    const read = { Results: [], Errors: null, Index: 0, ConsistencyLevel: "" };
    assert.equal(checkPut("/v1/txn", read), "");
    assert.match(checkPut("/v1/txn", { ...read, Index: 7 }), /constant/);
    assert.match(checkPut("/v1/txn", { ...read, ConsistencyLevel: "leader" }), /constant/);
    for (const route of ["catalog/register", "catalog/deregister", "session/destroy/a"]) {
      assert.equal(checkPut(`/v1/${route}`, true), "");
      assert.match(checkPut(`/v1/${route}`, false), /constant/);
    }
  });

  it("rejects a request with an unknown nested field", () => {
    const body = { Name: "web", Check: { Intervall: "10s" } };
    assert.match(
      checker.checkRequestBody("PUT", "/v1/agent/service/register", body).join(),
      /Intervall/,
    );
  });
});
