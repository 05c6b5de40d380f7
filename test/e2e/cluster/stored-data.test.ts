import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { ROOT } from "../../architecture/files.ts";
import { freeLoopback } from "../../support/addresses.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const ARCHIVE = join(ROOT, "test", "fixtures", "stored", "format-1.tar.gz");
const CONFIG = { bootstrap: true, service: { name: "configured", port: 81 } };

describe("data stored by an earlier version", { timeout: 120_000 }, () => {
  it("is fully loaded from a format 1 snapshot and log", async () => {
    const directory = createTempDirectory("stored");
    execFileSync("tar", ["-xzf", ARCHIVE, "-C", directory]);
    const server = new ServerProcess({
      program: PROGRAM,
      name: "keeper",
      address: `${await freeLoopback()}.1`,
      directory,
      config: CONFIG,
    });
    try {
      server.start();
      await until("a leader is elected", async () => (await server.api.leader()) !== "", 60_000);
      const before = parseResponses(readFileSync(join(directory, "expected.txt"), "utf8"));
      assert(before.size > 5, "the archive contains expected responses");
      for (const [path, expected] of before) {
        await until(
          `${path} returns the recorded response`,
          async () => isEquivalent(await server.api.json("GET", `/v1/${path}`), expected),
          20_000,
          100,
        ).catch(async () => {
          assert.deepEqual(
            normalize(await server.api.json("GET", `/v1/${path}`)),
            normalize(expected),
            path,
          );
        });
      }
    } finally {
      await server.kill();
      await removeDirectory(directory);
    }
  });

  it("is restored from a snapshot archive of format 1", async () => {
    const directory = createTempDirectory("stored");
    execFileSync("tar", ["-xzf", ARCHIVE, "-C", directory, "backup.snap", "expected.txt"]);
    const server = new ServerProcess({
      program: PROGRAM,
      name: "other",
      address: `${await freeLoopback()}.1`,
      directory,
      config: CONFIG,
    });
    try {
      server.start();
      await until("a leader is elected", async () => (await server.api.leader()) !== "", 60_000);
      const { status } = await server.api.request("PUT", "/v1/snapshot", {
        body: readFileSync(join(directory, "backup.snap")),
      });
      assert.equal(status, 200);
      assert.equal(await server.api.get("config/key20"), "value 20");
      assert.equal(await server.api.get("lock/leader"), "held");
    } finally {
      await server.kill();
      await removeDirectory(directory);
    }
  });
});

/** Parses `== path` lines, each followed by JSON, into a map of responses by path. */
function parseResponses(text: string): Map<string, unknown> {
  const parts = text.split(/^== (.*)$/m).slice(1);
  return new Map(
    parts.flatMap((part, at) =>
      at % 2 === 0 ? [[part, JSON.parse(parts[at + 1] ?? "")] as const] : [],
    ),
  );
}

function isEquivalent(a: unknown, b: unknown): boolean {
  return JSON.stringify(normalize(a)) === JSON.stringify(normalize(b));
}

/**
 * Removes fields that change after a restart or an address change. This includes the status of TTL
 * checks, which are critical until their next update.
 */
function normalize(response: unknown): unknown {
  const replacer = (key: string, value: unknown): unknown => {
    if (/^(Address|TaggedAddresses|ModifyIndex|Output)$/.test(key)) return undefined;
    const isTtlCheck =
      typeof value === "object" && value !== null && "Type" in value && value.Type === "ttl";
    return isTtlCheck ? { ...value, Type: "its program reports", Status: undefined } : value;
  };
  return JSON.parse(JSON.stringify(response, replacer));
}
