import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getWorstCheckResult } from "../../../../src/agent/discovery/checks/alias.ts";
import {
  decodeHealthCheckStatus,
  encodeHealthCheckRequest,
} from "../../../../src/agent/discovery/checks/grpc.ts";
import { CheckThresholds } from "../../../../src/agent/discovery/checks/schedule.ts";
import { truncateCheckOutput } from "../../../../src/agent/discovery/checks/ttl.ts";
import { parseDockerHost, stripFrameHeaders } from "../../../../src/lib/docker-client/index.ts";
import { formatCommandOutput } from "../../../../src/lib/platform/index.ts";

describe("DOCKER_HOST parsing", () => {
  it("parses socket and TCP addresses and defaults to the standard socket", () => {
    assert.deepEqual(parseDockerHost(""), {
      url: "http://docker",
      socketPath: "/var/run/docker.sock",
    });
    assert.deepEqual(parseDockerHost("unix:///run/user/1/docker.sock"), {
      url: "http://docker",
      socketPath: "/run/user/1/docker.sock",
    });
    assert.deepEqual(parseDockerHost("tcp://10.0.0.1:2375/"), {
      url: "http://10.0.0.1:2375",
      socketPath: undefined,
    });
    assert.throws(() => parseDockerHost("ssh://host"), {
      code: "unavailable",
      message: /^Invalid Docker host "ssh:\/\/host"/,
    });
  });
});

describe("Thresholds", () => {
  const run = (limits: readonly [number, number], statuses: string): string =>
    [...statuses]
      .reduce<{ readonly thresholds: CheckThresholds; readonly out: string }>(
        ({ thresholds, out }, letter) => ({
          thresholds,
          out:
            out +
            (thresholds.shouldReport({
              status: letter === "p" ? "passing" : letter === "w" ? "warning" : "critical",
            })
              ? letter
              : "."),
        }),
        {
          thresholds: new CheckThresholds({
            successBeforePassing: limits[0],
            failuresBeforeCritical: limits[1],
          }),
          out: "",
        },
      )
      .out.trim();
  for (const [limits, statuses, reported] of [
    [[0, 0], "pcwp", "pcwp"],
    [[1, 1], "pcwp", "pcwp"],
    [[3, 0], "ppcppwp", "..c..wp"],
    [[0, 2], "cpccc", ".p.cc"],
  ] as const) {
    it(`reports ${reported} for results ${statuses} with thresholds ${limits}`, () =>
      assert.equal(run(limits, statuses), reported));
  }
});

describe("check output and wire formats", () => {
  it("truncates TTL and script output in Consul's format", () => {
    assert.equal(truncateCheckOutput("abcdef", 6), "abcdef");
    assert.equal(truncateCheckOutput("abcdef", 4), "abcd ... (captured 4 of 6 bytes)");
    assert.equal(
      formatCommandOutput({ retained: Buffer.from("ef"), totalBytes: 6 }),
      "Captured 2 of 6 bytes\n...\nef",
    );
    assert.equal(formatCommandOutput({ retained: Buffer.from("ef"), totalBytes: 2 }), "ef");
  });

  it("selects the worst status of several checks", () => {
    const of = (...statuses: string[]) =>
      getWorstCheckResult(statuses.map((status) => ({ name: status, status, output: "o" })));
    assert.deepEqual(of("passing", "warning", "critical", "warning"), {
      status: "critical",
      output: 'Aliased check "critical" failing: o',
    });
    assert.equal(of("passing", "warning").status, "warning");
    assert.deepEqual(of("passing"), { status: "passing", output: "All checks passing." });
  });

  it("demultiplexes Docker stream frames", () => {
    const frame = (stream: number, text: string): Buffer =>
      Buffer.concat([Buffer.from([stream, 0, 0, 0, 0, 0, 0, text.length]), Buffer.from(text)]);
    assert.equal(
      stripFrameHeaders(Buffer.concat([frame(1, "out "), frame(2, "err")])).toString(),
      "out err",
    );
    assert.equal(stripFrameHeaders(Buffer.from([1, 0, 0])).toString(), "");
  });

  it("encodes and decodes gRPC health messages", () => {
    assert.deepEqual([...encodeHealthCheckRequest("")], []);
    assert.deepEqual([...encodeHealthCheckRequest("ab")], [0x0a, 2, 0x61, 0x62]);
    assert.deepEqual(
      [...encodeHealthCheckRequest("x".repeat(200))].slice(0, 3),
      [0x0a, 0xc8, 0x01],
    );
    const rows: readonly (readonly [reply: readonly number[], state: number | string])[] = [
      [[8, 1], 1],
      [[], 0],
      [[8, 0xac, 2], 300],
      [[0x12, 1, 0x41, 8, 1], 1],
      [[0x0a, 0xff], "unexpected EOF"],
      [[8], "unexpected EOF"],
      [[8, 0x80], "unexpected EOF"],
      [[0x11, 1, 2, 3], "unexpected EOF"],
      [[0x0f], "proto: illegal wireType 7"],
    ];
    for (const [reply, state] of rows)
      assert.equal(decodeHealthCheckStatus(Buffer.from(reply)), state, String(reply));
  });
});
