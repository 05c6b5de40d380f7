// Checks that need the whole command line, which is slow to bundle.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { kvorum } from "../../../unit/cli/support.ts";
import { createStore } from "../../../unit/daemon/backup/backed-up-store.ts";
import type { SyncChecks } from "./sync-tracker.ts";

export const CHECKS: SyncChecks = {
  "cli/consul/snapshot.ts": async (directory, tracker, t) => {
    const archive = await buffer((await (await createStore(t)).saveSnapshot()).chunks);
    await using agent = createServer((_request, response) => response.end(archive));
    await once(agent.listen(0, "127.0.0.1"), "listening");
    const env = { CONSUL_HTTP_ADDR: `127.0.0.1:${(agent.address() as AddressInfo).port}` };
    const path = join(directory, "saved.snap");
    const { code, err } = await kvorum(["snapshot", "save", path], { env });
    assert.equal(code, 0, err);
    tracker.assertSynced(path);
  },
};
