import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { AuditRecord } from "../../../../src/lib/platform/index.ts";
import { createAuthorizer } from "../../../../src/model/acl/index.ts";
import { until } from "../../../support/until.ts";
import { ScriptedBackend, TestLog, testOptions } from "./scripted-backend.ts";
import { get, put, start } from "./started.ts";

describe("the audit log", () => {
  it("records writes and denied reads with the accessor ID, but never the token", async () => {
    const records: AuditRecord[] = [];
    const { platform } = testOptions(new ScriptedBackend({}), {}, new TestLog());
    const access = {
      authorizer: async () => createAuthorizer([], "deny", { accessorId: "7c5a" }),
      setToken: async () => ({ isPersisted: true }),
    };
    const options = {
      access,
      platform: { ...platform, audit: (record: AuditRecord) => records.push(record) },
    };
    const { port } = await start({ "KV.Apply": () => true }, { accessControl: true }, {}, options);

    await get(port, "/v1/kv/read");
    await put(port, "/v1/kv/a%20b?token=secret", "x");
    await get(port, "/v1/agent/self?token=secret");
    await until("both requests are recorded", () => records.length === 2);
    assert.deepEqual(
      records.map(({ method, path, accessorId, status }) => ({ method, path, accessorId, status })),
      [
        { method: "PUT", path: "/v1/kv/a b", accessorId: "7c5a", status: 200 },
        { method: "GET", path: "/v1/agent/self", accessorId: "7c5a", status: 403 },
      ],
    );
    assert.match(records[0]?.from ?? "", /^127\.0\.0\.1:\d+$/);
    assert.ok(!JSON.stringify(records).includes("secret"));
  });

  it("records the opening of a stream, but not its data [slow]", async () => {
    const paths: string[] = [];
    const { platform } = testOptions(new ScriptedBackend({}), {}, new TestLog());
    const options = {
      platform: { ...platform, audit: ({ path }: AuditRecord) => paths.push(path) },
    };
    const { port } = await start({}, {}, {}, options);
    const post = async (path: string, body: object): Promise<void> => {
      const init = { method: "POST", body: JSON.stringify(body) };
      const response = await fetch(`http://127.0.0.1:${port}/v1/workload/${path}`, init);
      assert.equal(response.status, 200, await response.text());
    };
    for (const operation of ["send", "receive", "keep-alive", "close"])
      await post(`stream/${operation}`, { key: "k" });
    await post("streams", { taskId: "t", action: { kind: "attach", stdin: false } });
    await until("a request is recorded", () => paths.length > 0);
    assert.deepEqual(paths, ["/v1/workload/streams"]);
  });
});
