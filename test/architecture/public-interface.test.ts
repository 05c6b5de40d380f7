import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { HTTP_API_ROUTES } from "../../src/api/consul/routes/index.ts";
import { READ_ROUTES, WRITE_ROUTES } from "../../src/api/docker/swarm/routes.ts";
import { COMMANDS } from "../../src/cli/commands.ts";
import { ROOT_CONFIG_SCHEMA as SETTINGS } from "../../src/daemon/config/decode.ts";
import { ROOT, readProjectFile } from "./files.ts";
import {
  listCommands,
  listEngineRoutes,
  listExports,
  listRoutes,
  listSettings,
} from "./public-interface.ts";

const RELEASED = readProjectFile("test/architecture/released-interface.txt").split("\n");

const CURRENT: Readonly<Record<string, () => readonly string[] | Promise<readonly string[]>>> = {
  route: () => listRoutes(HTTP_API_ROUTES),
  "engine-route": () => listEngineRoutes({ ...READ_ROUTES, ...WRITE_ROUTES }),
  setting: () => listSettings(SETTINGS),
  command: () => listCommands(COMMANDS),
  export: () => listExports(ROOT),
};

describe("the public interface", () => {
  for (const [kind, list] of Object.entries(CURRENT)) {
    // Listing the exports needs the type checker.
    const tag = kind === "export" ? " [slow]" : "";
    it(`still includes every ${kind} that was public in an earlier release${tag}`, async () => {
      const released = RELEASED.filter((line) => line.startsWith(`${kind} `));
      assert(released.length > 0);
      const current = new Set(await list());
      assert.deepEqual(
        released.filter((line) => !current.has(line)),
        [],
      );
    });
  }
});
