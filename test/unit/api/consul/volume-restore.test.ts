import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { start } from "./started.ts";
import { sendRaw } from "./wire-client.ts";

describe("POST /v1/volume/restore", () => {
  for (const [query, needsOwnBackup] of [
    ["", false],
    ["own", true],
    ["backup=4f2a", true],
    ["backup=4f2a&other-volume", false],
    ["backup=4f2a&other-volume=false", true],
  ] as const)
    it(`${needsOwnBackup ? "forbids" : "allows"} another volume's backup with ?${query}`, async () => {
      const { port, backend } = await start({ "Backup.Request": () => ({ jobId: "j" }) } as never);
      const head = `POST /v1/volume/restore/v1?${query} HTTP/1.1\r\nHost: x\r\nContent-Length: 0`;
      await sendRaw(port, `${head}\r\n\r\n`);
      const { request } = backend.asked.at(-1) ?? assert.fail();
      assert.equal(Reflect.get(Object(request), "needsOwnBackup"), needsOwnBackup);
    });
});
