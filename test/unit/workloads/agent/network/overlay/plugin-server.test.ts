import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { join } from "node:path";
import { describe, it } from "node:test";
import type { Logger } from "../../../../../../src/lib/platform/index.ts";
import { servePlugin } from "../../../../../../src/workloads/agent/network/overlay/plugin/server.ts";
import { createTempDirectory, removeDirectory } from "../../../../../support/processes.ts";

const noop = (): void => undefined;
const SILENT: Logger = {
  trace: noop,
  debug: noop,
  info: noop,
  warn: noop,
  error: noop,
  named: () => SILENT,
};

describe("servePlugin", () => {
  it("closes although the engine hangs in the middle of a request", {
    timeout: 60_000,
  }, async (t) => {
    const directory = createTempDirectory("plugin");
    t.after(() => removeDirectory(directory));
    const path = join(directory, "plugin.sock");
    const server = await servePlugin(path, { Call: () => ({}) }, SILENT);
    const engine = connect(path);
    engine.write("POST /Call HTTP/1.1\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\n");
    assert.match(String(await once(engine, "data")), /100 Continue/);

    await Promise.all([once(engine, "close"), server[Symbol.asyncDispose]()]);
  });
});
