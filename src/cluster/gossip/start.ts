import { type Platform, parseAddress } from "../../lib/platform/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { Scope } from "../../lib/util/scope.ts";
import type { GossipAddress } from "./core/index.ts";
import { toGossipAddress } from "./ip.ts";
import { Keyring } from "./keyring.ts";
import { encodeNodeMeta } from "./meta.ts";
import { createGossipMetrics, type GossipMetrics } from "./metrics.ts";
import { GossipPool } from "./pool.ts";
import { GossipRateLimitedLog } from "./rate-limited-log.ts";
import { SerfSnapshotFile, type SerfSnapshotState } from "./snapshot.ts";
import { GossipTransport } from "./transport.ts";
import type { GossipService, GossipSettings } from "./types.ts";

/**
 * Starts a gossip pool member and rejoins any members in its snapshot. Rejects with code
 * `bad-request` for invalid settings, `unavailable` if the address is in use, or `disk` if the
 * snapshot cannot be read.
 */
export async function startGossip(
  settings: GossipSettings,
  platform: Platform,
): Promise<GossipService> {
  checkSettings(settings);
  const log = platform.log.logger.named("gossip").named(settings.label);
  const metrics = createGossipMetrics(platform.metrics);
  const keyring = new Keyring(settings.encryption, {
    files: platform.files,
    nonce: () => platform.random.bytes(12),
  });
  const rateLog = new GossipRateLimitedLog(log, platform.clock);
  const scope = new Scope((name, error) =>
    log.error("A background task failed", { name, error: String(error) }),
  );
  let pool: GossipPool | undefined; // messages that arrive before the pool exists are dropped
  const transport = await GossipTransport.open(
    settings.bind,
    {
      platform,
      keyring,
      metrics,
      log: rateLog,
      compress: true,
      streamTimeoutMs: settings.timing.streamTimeoutMs,
      findSourceRefusal: settings.findSourceRefusal,
      findOwnerRefusal: settings.findOwnerRefusal,
    },
    {
      onDatagram: (from, messages) => pool?.onDatagram(from, messages),
      onStream: (message) => pool?.onStream(message) ?? { response: undefined },
    },
  );
  scope.use(transport);
  try {
    const address = getAdvertiseAddress(settings, transport.address);
    const snapshot = await openSnapshot(settings, {
      platform,
      metrics,
      log: rateLog,
      clocks: () => pool?.clocksSeen(),
    });
    if (snapshot !== undefined) scope.use(snapshot.file);
    pool = new GossipPool({
      settings,
      platform,
      log,
      rateLog,
      metrics,
      keyring,
      transport,
      scope,
      address,
      file: snapshot?.file,
      savedMembers: snapshot?.remembered,
    });
    pool.start();
    return pool;
  } catch (error) {
    await scope[Symbol.asyncDispose]();
    throw error;
  }
}

const NO_CLOCKS = { member: 0n, event: 0n, query: 0n };

function openSnapshot(
  settings: GossipSettings,
  deps: {
    readonly platform: Platform;
    readonly metrics: GossipMetrics;
    readonly log: GossipRateLimitedLog;
    readonly clocks: () => SerfSnapshotState["clocks"] | undefined;
  },
):
  | Promise<{ readonly file: SerfSnapshotFile; readonly remembered: SerfSnapshotState }>
  | undefined {
  if (settings.snapshotFile === undefined) return undefined;
  const { files, clock } = deps.platform;
  const rejoinAfterLeave = settings.rejoinAfterLeave ?? false;
  return SerfSnapshotFile.open(settings.snapshotFile, {
    files,
    clock,
    ...deps,
    rejoinAfterLeave,
    clocks: () => deps.clocks() ?? NO_CLOCKS,
  });
}

function checkSettings({ name, tags }: GossipSettings): void {
  if (name === "" || name.includes("\n"))
    throw new BadRequestError(
      `Cannot use member name ${JSON.stringify(name)}: it is empty or contains a newline`,
    );
  encodeNodeMeta(tags);
}

function getAdvertiseAddress(settings: GossipSettings, bound: string): GossipAddress {
  const own = parseAddress(bound);
  const { host, port } = parseAddress(settings.advertise ?? bound);
  if (host === "0.0.0.0" || host === "::")
    throw new BadRequestError(
      `Cannot advertise the address "${host}": set an explicit advertise address`,
    );
  return toGossipAddress(host, port === 0 ? own.port : port);
}
