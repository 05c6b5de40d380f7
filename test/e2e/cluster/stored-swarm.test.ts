import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { LATEST_DATA_FORMAT_VERSION } from "../../../src/cluster/storage/format.ts";
import { ROOT } from "../../architecture/files.ts";
import { freeLoopback } from "../../support/addresses.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { cli, readFormat, removeServices, withLogs } from "./upgrade-support.ts";

const FIXTURES = join(ROOT, "test", "fixtures", "stored");
const CONFIG = { server: undefined, engine: "none", enable_process_tasks: true };

interface Expected {
  readonly unlockKey: string;
  readonly managementToken: string;
  readonly appToken: string;
  /** Maps each API path to the last response from the release that wrote the archive. */
  readonly responses: Readonly<Record<string, unknown>>;
}

/** Fields that change when a node starts at another address and its tasks have died. */
const VOLATILE = /^(Version|UpdatedAt|Status|DesiredState|ManagerStatus|Description\.)/;

/** Asserts that `actual` has everything in `expected`. Lists of objects are matched by ID. */
function assertContains(actual: unknown, expected: unknown, path: string, field = ""): void {
  if (path.startsWith("engine/") && VOLATILE.test(field)) return;
  if (typeof expected !== "object" || expected === null)
    return assert.equal(actual, expected, `${path} ${field}`);
  assert(typeof actual === "object" && actual !== null, `${path} ${field} is missing`);
  const idOf = (
    item: { readonly ID?: string; readonly AccessorID?: string } | null,
  ): string | undefined => item?.ID ?? item?.AccessorID;
  if (Array.isArray(expected) && Array.isArray(actual)) {
    for (const [index, item] of expected.entries()) {
      assertContains(
        idOf(item) === undefined
          ? actual[index]
          : actual.find((other) => idOf(other) === idOf(item)),
        item,
        path,
        field,
      );
    }
    return;
  }
  for (const [key, value] of Object.entries(expected)) {
    // The release that wrote the archive numbered job slots from 1, whereas Docker numbers them
    // from 0.
    const isJobSlot = key === "Slot" && "JobIteration" in expected;
    const found = isJobSlot ? (Reflect.get(actual, key) ?? 0) + 1 : Reflect.get(actual, key);
    assertContains(found, value, path, field === "" ? key : `${field}.${key}`);
  }
}

async function withArchive(
  format: number,
  members: readonly string[],
  body: (server: ServerProcess, expected: Expected) => Promise<void>,
): Promise<void> {
  const directory = createTempDirectory("stored");
  execFileSync("tar", [
    "-xzf",
    join(FIXTURES, `format-${format}.tar.gz`),
    "--no-same-owner",
    "-C",
    directory,
    "expected.json",
    ...members,
  ]);
  const expected = JSON.parse(readFileSync(join(directory, "expected.json"), "utf8")) as Expected;
  const server = new ServerProcess({
    program: PROGRAM,
    name: "keeper",
    address: `${await freeLoopback()}.1`,
    directory,
    config: CONFIG,
  });
  try {
    await withLogs([server], () => body(server, expected));
  } finally {
    await removeServices(server).finally(() => server.kill());
    removeDirectory(directory);
  }
}

async function checkResponses(
  { api }: ServerProcess,
  responses: readonly (readonly [string, unknown])[],
): Promise<void> {
  assert(responses.length > 10);
  for (const [path, expected] of responses)
    assertContains(await api.json("GET", `/v1/${path}`), expected, path);
}

async function checkWorks(server: ServerProcess, { appToken }: Expected): Promise<void> {
  const headers = { "X-Consul-Token": appToken };
  assert.equal((await server.api.request("PUT", "/v1/kv/app/new", { headers })).status, 200);
  assert.equal((await server.api.request("PUT", "/v1/kv/other", { headers })).status, 403);
  await until("new tasks print the stored secret and config", async () => {
    type Task = { readonly ID: string; readonly Status: { readonly State: string } };
    const running = ((await server.api.json("GET", "/v1/engine/tasks")) as readonly Task[]).filter(
      ({ Status }) => Status.State === "running",
    );
    const fresh = running.filter(
      ({ ID }) => !readFileSync(join(server.directory, "expected.json"), "utf8").includes(ID),
    );
    return (
      fresh.length === 2 &&
      /hunter2.*listen = 80/s.test(
        await cli(PROGRAM, server, "service", "logs", fresh[0]?.ID ?? ""),
      )
    );
  });
}

for (const format of [2, 3])
  describe(`an encrypted swarm stored in data format ${format}`, { timeout: 300_000 }, () => {
    it("is fully loaded with its unlock key", async () => {
      await withArchive(format, ["data"], async (server, expected) => {
        server.start();
        await until("the server is locked", async () =>
          (await server.api.request("GET", "/v1/engine/info")).body.includes('"locked"'),
        );
        assert.equal(readFormat(server), format);
        const body = JSON.stringify({ UnlockKey: expected.unlockKey });
        assert.equal(
          (await server.api.request("POST", "/v1/engine/swarm/unlock", { body, timeoutMs: 90_000 }))
            .status,
          200,
        );
        server.api.token = expected.managementToken;
        await until("the server lists nodes", () => server.api.json("GET", "/v1/engine/nodes"));
        await checkResponses(server, Object.entries(expected.responses));
        await checkWorks(server, expected);
        assert.equal(readFormat(server), LATEST_DATA_FORMAT_VERSION);
      });
    });

    it("is restored from its backup into a new cluster", async () => {
      await withArchive(format, ["backup.snap"], async (server, expected) => {
        server.start();
        await server.waitForHttp();
        server.api.token =
          /KVORUM_HTTP_TOKEN=(\S+)/.exec(
            await cli(PROGRAM, server, "init", "--listen-addr", server.address),
          )?.[1] ?? assert.fail();
        await cli(PROGRAM, server, "snapshot", "restore", join(server.directory, "backup.snap"));
        server.api.token = expected.managementToken;
        // The new cluster keeps its own identity, nodes and node tokens.
        const replaced = ["engine/swarm", "engine/nodes", "engine/tasks", "acl/tokens"];
        await checkResponses(
          server,
          Object.entries(expected.responses).filter(([path]) => !replaced.includes(path)),
        );
        await checkWorks(server, expected);
      });
    });
  });
