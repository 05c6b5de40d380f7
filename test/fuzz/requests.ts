import assert from "node:assert/strict";
import { decodeBody } from "../../src/api/consul/body.ts";
import {
  normalizeRequestLine,
  parseFastPathRequest,
} from "../../src/api/consul/connections/fast-path-request.ts";
import { QueryParams } from "../../src/api/consul/query.ts";
import { resolveRequestTarget } from "../../src/api/consul/resolve.ts";
import { HTTP_API_ROUTES } from "../../src/api/consul/routes/index.ts";
import { RouteTable } from "../../src/api/consul/table.ts";
import {
  DockerFrameReader,
  encodeDockerFrame,
  stripFrameHeaders,
} from "../../src/lib/docker-client/index.ts";
import { KvorumError } from "../../src/lib/util/errors.ts";
import {
  decodeCheckDefinition,
  decodeServiceDefinition,
  encodeCheckDefinition,
  encodeServiceDefinition,
} from "../../src/model/index.ts";
import { parseJsonBody } from "../../src/workloads/api/docker/body.ts";
import { decodeGoJson } from "../../src/workloads/api/docker/swarm/schemas/go-schema.ts";
import { serviceSpecGoSchema } from "../../src/workloads/api/docker/swarm/schemas/service.ts";
import { parseEngineRequestTarget } from "../../src/workloads/api/docker/target.ts";
import { assertSame, tryParse } from "./assertions.ts";
import type { FuzzTarget } from "./fuzz.ts";

const table = new RouteTable(HTTP_API_ROUTES);

/** Fuzzes HTTP request targets and the fast-path parser for complete requests. */
const targets: FuzzTarget = {
  name: "http-target",
  samples: [
    "GET /v1/kv/a%2Fb/c?recurse&separator=%2f&wait=10s HTTP/1.1\r\nHost: a:8500\r\nX-Consul-Token: t\r\n\r\n",
    "PUT /v1/kv/a?cas=1 HTTP/1.1\r\nHost: [::1]:8500\r\nContent-Length: 5\r\nConnection: keep-alive\r\n\r\nvalue",
    "GET /v1/health/service/web?passing;tag=a&filter=x+%3D%3D+1 HTTP/1.2\r\nHost: a\r\n\r\n",
  ],
  check(input) {
    const plain = parseFastPathRequest(input, undefined);
    if (plain !== undefined) {
      const { bodyBytes, block } = plain.headers;
      assert.equal(plain.body.length, bodyBytes);
      assert.ok(input.length > block.length + bodyBytes);
      assert.match(plain.target, /^\/v1\/[!-~]*$/);
      assertSame(
        parseFastPathRequest(normalizeRequestLine(input), plain.headers)?.target,
        plain.target,
        "node:http would see a different request target",
      );
    }
    const resolved = resolveRequestTarget(
      plain?.target ?? input.toString("latin1").split(" ")[1] ?? "",
      table,
    );
    if (resolved.kind === "endpoint") QueryParams.parse(resolved.rawQuery);
  },
};

const bodies: FuzzTarget = {
  name: "http-body",
  samples: [
    '{"Name":"web","ID":"w1","Tags":["a"],"Port":80,"Meta":{"v":"1"},"Weights":{"Passing":10},"Check":{"HTTP":"http://a/","Interval":"10s","Header":{"A":["b"]}}}',
    '{"name":"db","checks":[{"ttl":"30s","status":"passing"},{"args":["true"],"interval":"1m"}],"enable_tag_override":true,"connect":{"native":true}}',
  ],
  check(input) {
    const read = tryParse(() => decodeBody(input, decodeServiceDefinition, ""), KvorumError);
    if (read === undefined) return;
    assertSame(
      decodeServiceDefinition(encodeServiceDefinition(read)),
      { ...read, checks: [] },
      "the service changed in an encode/decode round trip",
    );
    for (const check of read.checks)
      assertSame(
        decodeCheckDefinition(encodeCheckDefinition(check)),
        check,
        "the check changed in an encode/decode round trip",
      );
  },
};

const SERVICE = {
  Name: "web",
  Labels: { a: "b" },
  TaskTemplate: {
    ContainerSpec: {
      Image: "idle:1",
      Args: ["x"],
      Env: ["A=1"],
      Mounts: [{ Type: "volume", Source: "d", Target: "/d" }],
      StopGracePeriod: 10_000_000_000,
    },
    Resources: { Limits: { NanoCPUs: 500_000_000, MemoryBytes: 50_000_000 } },
    RestartPolicy: { Condition: "any", MaxAttempts: 3 },
    Placement: { Constraints: ["node.role==manager"] },
  },
  Mode: { Replicated: { Replicas: 2 } },
  EndpointSpec: { Ports: [{ Protocol: "tcp", TargetPort: 80, PublishedPort: 8080 }] },
};

const engine: FuzzTarget = {
  name: "engine-api",
  samples: [
    JSON.stringify(SERVICE),
    '{"name":"x","taskTemplate":{"containerSpec":{"image":"y","healthcheck":{"Test":["NONE"]}}},"Mode":{"Global":{}}}',
    "/v1.41/services/create?a=b",
  ],
  check(input) {
    parseEngineRequestTarget(input.toString("latin1"));
    const body = tryParse(() => parseJsonBody(input), KvorumError);
    if (body === undefined) return;
    const read = tryParse(() => decodeGoJson(serviceSpecGoSchema, body), Error);
    if (read === undefined) return;
    const again = decodeGoJson(serviceSpecGoSchema, JSON.parse(JSON.stringify(read.value)));
    assertSame(
      JSON.parse(JSON.stringify(again.value)),
      JSON.parse(JSON.stringify(read.value)),
      "the service changed in an encode/decode round trip",
    );
  },
};

/** Container output in Docker's multiplexed stream format. */
const frames: FuzzTarget = {
  name: "engine-output",
  samples: [
    Buffer.concat([
      encodeDockerFrame(1, Buffer.from("out\n")),
      encodeDockerFrame(2, Buffer.from("err")),
    ]),
    encodeDockerFrame(1, Buffer.alloc(0)),
  ],
  check(input) {
    stripFrameHeaders(input);
    const read = (...chunks: readonly Buffer[]): unknown => {
      const reader = new DockerFrameReader();
      return tryParse(() => chunks.flatMap((chunk) => reader.take(chunk)), KvorumError);
    };
    assertSame(
      read(input.subarray(0, 5), input.subarray(5)),
      read(input),
      "the result depends on where the stream is split",
    );
  },
};

export const REQUESTS: readonly FuzzTarget[] = [targets, bodies, engine, frames];
