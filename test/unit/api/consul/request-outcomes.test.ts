import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ClientLimitError } from "../../../../src/api/consul/errors.ts";
import {
  CancelledError,
  FIXED_LIMIT_DETAIL,
  KvorumError,
  NoLeaderError,
} from "../../../../src/lib/util/errors.ts";
import { start } from "./started.ts";
import { sendRaw } from "./wire-client.ts";

const UNAVAILABLE = new KvorumError("unavailable", "Server is closing");
const CASES: readonly (readonly [
  title: string,
  error: Error | undefined,
  query: string,
  recorded: readonly string[],
])[] = [
  ["counts a success", undefined, "", ["ok"]],
  ["counts an unavailable server", UNAVAILABLE, "", ["errors"]],
  ["counts a full queue", new KvorumError("too-many-requests", "full"), "", ["overload"]],
  ["does not blame the agent for a client that leaves at once", new CancelledError(), "", ["ok"]],
  ["skips a client's own limit", new ClientLimitError("Too many requests", 1), "", []],
  [
    "skips an invalid request with status 500",
    new KvorumError("internal", "invalid session"),
    "",
    [],
  ],
  [
    "skips a fixed limit",
    new KvorumError("too-many-requests", "", { detail: FIXED_LIMIT_DETAIL }),
    "",
    [],
  ],
  ["skips a denial", new KvorumError("permission-denied", "Permission denied"), "", []],
  ["skips a missing leader", new NoLeaderError(), "", []],
  ["skips another datacenter", UNAVAILABLE, "?dc=far", []],
  ["skips a request with an index to wait for", UNAVAILABLE, "?index=5", []],
];

describe("the record of request outcomes", () => {
  for (const [title, error, query, expected] of CASES)
    it(`${title}, on the fast path and in Koa`, async () => {
      const recorded: string[] = [];
      const outcomes = {
        record: (requestKind: string, fault = { kind: "ok" }) =>
          void recorded.push(`${requestKind} ${fault.kind}`),
      };
      const apply = (): boolean => {
        if (error !== undefined) throw error;
        return true;
      };
      const { port } = await start({ "KV.Apply": apply }, {}, {}, { outcomes });
      const head = `PUT /v1/kv/a${query} HTTP/1.1\r\nHost: x\r\n`;
      await sendRaw(port, `${head}Content-Length: 0\r\n\r\n`);
      await sendRaw(port, `${head}Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n`);
      assert.deepEqual(
        recorded,
        [...expected, ...expected].map((kind) => `PUT /v1/kv/ ${kind}`),
      );
    });
});
