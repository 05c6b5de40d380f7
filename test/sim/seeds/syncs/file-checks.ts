// Backups and state files are on disk when the code that writes them has finished.

import assert from "node:assert/strict";
import { join } from "node:path";
import { MirrorCache } from "../../../../src/api/mirror/mirror-cache.ts";
import { AgentStateFileWriter } from "../../../../src/cli/agent-files.ts";
import { writeContexts } from "../../../../src/cli/context/store.ts";
import { stageFile, writeStateFile } from "../../../../src/cli/output-file.ts";
import { createGossipMetrics } from "../../../../src/cluster/gossip/metrics.ts";
import { GossipRateLimitedLog } from "../../../../src/cluster/gossip/rate-limited-log.ts";
import { SerfSnapshotFile } from "../../../../src/cluster/gossip/snapshot.ts";
import { FRAME_TARGET_BYTES } from "../../../../src/daemon/backup/limits.ts";
import {
  LAST_ADVERTISE_ADDRESS_FILE,
  type RuntimeConfig,
} from "../../../../src/daemon/config/index.ts";
import { saveStateFile } from "../../../../src/daemon/recovery/index.ts";
import { createStore } from "../../../unit/daemon/backup/backed-up-store.ts";
import type { SyncChecks } from "./sync-tracker.ts";

export const CHECKS: SyncChecks = {
  "daemon/backup/": async (directory, tracker, t) => {
    const store = await createStore(t, directory);
    const term = await store.lead();
    for (const name of "ab") store.write(name.repeat(FRAME_TARGET_BYTES));
    await store.untilSaved();
    await term[Symbol.asyncDispose]();
    assert.equal(store.list("log").length, 1);
    tracker.assertSynced(directory);
  },
  "daemon/recovery/state-file.ts": async (directory, tracker, t) => {
    const { state, platform } = await createStore(t, directory);
    const built = { state, term: 1, configuration: { servers: [] } };
    await saveStateFile(platform, join(directory, "built.snap"), built);
    tracker.assertSynced(directory);
  },
  "api/mirror/mirror-cache.ts": async (directory, tracker) => {
    const path = join(directory, "copy");
    const cache = new MirrorCache(path, { prefix: "", datacenter: "" });
    cache.saveSoon(() => ({ index: "1", epoch: undefined, entries: [] }));
    await cache[Symbol.asyncDispose]();
    tracker.assertSynced(path);
  },
  "cluster/gossip/snapshot.ts": async (directory, tracker, t) => {
    const { files, clock, metrics, log } = (await createStore(t)).platform;
    const path = join(directory, "local.snapshot");
    const { file } = await SerfSnapshotFile.open(path, {
      files,
      clock,
      metrics: createGossipMetrics(metrics),
      log: new GossipRateLimitedLog(log.logger, clock),
      rejoinAfterLeave: false,
      clocks: () => ({ member: 1n, event: 1n, query: 1n }),
    });
    await file[Symbol.asyncDispose]();
    tracker.assertSynced(path);
  },
  "cli/agent-files.ts": async (dataDir, tracker, t) => {
    const { logger } = (await createStore(t)).platform.log;
    const config = { dataDir, bindAddr: "0.0.0.0", advertiseAddr: "127.0.0.1" } as RuntimeConfig;
    await new AgentStateFileWriter({}, logger).recordStart(config);
    tracker.assertSynced(join(dataDir, LAST_ADVERTISE_ADDRESS_FILE));
  },
  "cli/context/store.ts": async (directory, tracker) => {
    await writeContexts({ XDG_CONFIG_HOME: directory }, { current: "default", contexts: {} });
    tracker.assertSynced(join(directory, "kvorum/contexts.json"));
  },
  "cli/output-file.ts": async (directory, tracker) => {
    const path = join(directory, "plan");
    await writeStateFile(path, ["text"]);
    tracker.assertSynced(path);
    const rendered = join(directory, "rendered");
    await using staged = await stageFile(rendered, Buffer.from("text"), {});
    await staged?.swap();
    tracker.assertSynced(rendered);
  },
};
