import assert from "node:assert/strict";
import { it } from "node:test";
import {
  loadConfig,
  localConfigFileSystem,
  localHostInfo,
} from "../../../../src/daemon/config/index.ts";
import { startAgent } from "../../../../src/daemon/roles/index.ts";
import { createRealPlatform } from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { freeLoopback } from "../../../support/addresses.ts";
import { describeWithLoopbackRange } from "../../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { REFUSED_SETTINGS } from "../../../support/refused-settings.ts";

describeWithLoopbackRange("the checks of a start", () => {
  for (const [name, { settings, error }] of Object.entries(REFUSED_SETTINGS))
    it(`refuse settings that fail ${name}, at a start and at a reload`, async () => {
      await using scope = new Scope();
      const directory = createTempDirectory("start-checks");
      scope.defer(() => removeDirectory(directory));
      const platform = createRealPlatform(scope, {
        log: { level: "error", write: () => undefined },
      });
      const address = `${await freeLoopback()}.1`;
      // The advertised address makes the agent count as reachable, although it has no peers.
      const base = { bind_addr: address, client_addr: address, advertise_addr: "10.0.0.1" };
      let added = {};
      const readConfig = () => {
        const content = Buffer.from(JSON.stringify({ ...base, data_dir: directory, ...added }));
        const files = {
          ...localConfigFileSystem,
          kind: async (path: string) => (path === directory ? "directory" : "file"),
          read: async () => content,
        } as const;
        const flags = new Map([["config-file", ["agent.json"]]]);
        return loadConfig({ flags, files, host: localHostInfo });
      };
      const start = async () =>
        scope.use(await startAgent({ config: await readConfig(), platform, readConfig }));

      const agent = await start();
      await agent.reload();
      added = settings;
      await assert.rejects(agent.reload(), { code: "config", message: error });
      await agent[Symbol.asyncDispose]();
      await assert.rejects(start(), { code: "config", message: error });
    });
});
