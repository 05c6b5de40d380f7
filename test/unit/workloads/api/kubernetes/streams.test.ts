import assert from "node:assert/strict";
import { IncomingMessage } from "node:http";
import { Socket } from "node:net";
import { Readable } from "node:stream";
import { describe, it } from "node:test";
import { constants, deflateSync } from "node:zlib";
import { type Pod, TASK_ID_ANNOTATION } from "../../../../../src/model/kubernetes/index.ts";
import type { PodStreamRequest } from "../../../../../src/workloads/api/kubernetes/index.ts";
import {
  parseLogRequest,
  parseRemoteCommandRequest,
} from "../../../../../src/workloads/api/kubernetes/streams/requests.ts";
import {
  encodeSpdyData,
  SpdyCodec,
  type SpdyFrame,
} from "../../../../../src/workloads/api/kubernetes/streams/spdy.ts";
import { SPDY_DICTIONARY } from "../../../../../src/workloads/api/kubernetes/streams/spdy-dictionary.ts";

const STATUS = { image: "", imageID: "", ready: false, restartCount: 0 };
const POD: Pod = {
  apiVersion: "v1",
  kind: "Pod",
  metadata: {
    namespace: "shop",
    name: "web",
    uid: "",
    creationTimestamp: "",
    annotations: { [TASK_ID_ANNOTATION]: "task" },
  },
  spec: {
    restartPolicy: "Always",
    terminationGracePeriodSeconds: 30,
    dnsPolicy: "ClusterFirst",
    containers: ["app", "proxy"].map((name) => ({
      name,
      image: "busybox",
      imagePullPolicy: "Never",
    })),
  },
  status: {
    containerStatuses: [
      { ...STATUS, name: "app", state: { running: {} } },
      { ...STATUS, name: "proxy", state: { waiting: { reason: "ContainerCreating" } } },
    ],
  },
};

function buildRequest(name: PodStreamRequest["name"], search: string): PodStreamRequest {
  const message = new IncomingMessage(new Socket());
  return { name, pod: POD, query: new URLSearchParams(search), message };
}

describe("pod stream requests", () => {
  it("translates log options and passes the pod name to the leader for verification", () => {
    const query = "container=app&tailLines=2&sinceSeconds=3&limitBytes=9&follow=true&timestamps=1";
    const options = { stdout: true, stderr: true, tail: 2, sinceMs: 7000, untilMs: 0 };
    assert.deepEqual(parseLogRequest(buildRequest("log", query), 10_000), {
      limitBytes: 9,
      request: {
        taskId: "task",
        instance: { namespace: "shop", name: "web" },
        container: "app",
        action: {
          kind: "logs",
          timestamps: true,
          options: { ...options, follow: true, previous: false },
        },
      },
    });
  });

  it("reads sinceTime with a zone offset", () => {
    const request = buildRequest("log", "container=app&sinceTime=1970-01-01T01:00:05%2B01:00");
    const { action } = parseLogRequest(request, 0).request;
    assert.equal(action.kind === "logs" && action.options.sinceMs, 5000);
  });

  for (const [query, message] of [
    ["", /choose one of: \[app proxy\]/],
    ["container=db", /container db is not valid for pod web/],
    ["container=proxy", /is waiting to start: ContainerCreating/],
    ["container=app&previous=true", /previous terminated container "app" in pod "web" not found/],
    ["container=app&tailLines=-1", /tailLines/],
    ["container=app&limitBytes=0", /limitBytes/],
    ["container=app&sinceTime=yesterday", /RFC 3339/],
    ["container=app&sinceSeconds=1&sinceTime=2020-01-01T00:00:00Z", /at most one of/],
  ] as const)
    it(`rejects logs?${query}`, () =>
      assert.throws(() => parseLogRequest(buildRequest("log", query), 0), message));

  it("rejects an exec request that has no command or selects none of stdin, stdout and stderr", () => {
    const parse = (query: string): unknown =>
      parseRemoteCommandRequest(buildRequest("exec", query));
    assert.throws(() => parse("container=app&stdout=true"), /at least one command/);
    assert.throws(() => parse("container=app&command=ls"), /at least 1 of stdin/);
  });
});

describe("SPDY codec", () => {
  const headers = Buffer.from("\0\0\0\x01\0\0\0\x04port\0\0\0\x0280");
  const compress = (block: Buffer): Buffer =>
    deflateSync(block, { dictionary: SPDY_DICTIONARY, finishFlush: constants.Z_SYNC_FLUSH });
  const encodeOpen = (block: Buffer): Buffer => {
    const head = [0x80, 3, 0, 1, 0, 0, 0, 10 + block.length];
    return Buffer.of(...head, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, ...block);
  };

  async function decode(chunks: readonly Buffer[]): Promise<readonly SpdyFrame[]> {
    using codec = new SpdyCodec();
    const frames: SpdyFrame[] = [];
    for await (const frame of codec.read(Readable.from(chunks))) frames.push(frame);
    return frames;
  }

  it("uses the dictionary that the protocol specifies", () => {
    assert.equal(compress(headers).readUInt32BE(2), 0xe3c6a7c2);
  });

  it("decodes frames that are split at any byte", async () => {
    const data = Buffer.from("hello");
    const last = encodeSpdyData(1, data, { isLast: true });
    const bytes = Buffer.concat([encodeOpen(compress(headers)), last]);
    for (let at = 0; at < bytes.length; at++)
      assert.deepEqual(await decode([bytes.subarray(0, at), bytes.subarray(at)]), [
        { kind: "open", id: 1, headers: new Map([["port", "80"]]) },
        { kind: "data", id: 1, data, isLast: true },
      ]);
  });

  it("rejects oversized frames, unsupported protocol versions and malformed headers", async () => {
    for (const bytes of [
      Buffer.of(0, 0, 0, 1, 0, 255, 255, 255),
      Buffer.of(0x80, 2, 0, 6, 0, 0, 0, 4, 0, 0, 0, 1),
      encodeOpen(Buffer.from("not zlib")),
      encodeOpen(compress(headers.subarray(0, -1))),
      encodeOpen(compress(Buffer.of(255, 255, 255, 255))),
    ])
      await assert.rejects(decode([bytes]), { code: "bad-request" }, bytes.toString("hex"));
  });
});
