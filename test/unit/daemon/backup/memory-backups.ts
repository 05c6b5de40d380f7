import type { Destination } from "../../../../src/daemon/backup/destination/interfaces.ts";
import { encodeFrame } from "../../../../src/daemon/backup/frames.ts";
import { type BackupName, formatBackupName } from "../../../../src/daemon/backup/names.ts";
import { listEpoch } from "../../../../src/daemon/backup/objects.ts";
import type { BackupOptions } from "../../../../src/daemon/backup/options.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { createWarningLog } from "../../../support/warning-log.ts";
import { EPOCH } from "./commands.ts";

export function formatName(
  kind: BackupName["kind"],
  index: number,
  fields: Partial<BackupName> = {},
): string {
  return formatBackupName({
    datacenter: "dc1",
    epoch: EPOCH,
    savedAt: index,
    isEncrypted: false,
    kind,
    index,
    ...fields,
  });
}

/** Encodes one empty frame for each index above `after` and up to `last`. */
export async function encodeLog(after: number, last: number): Promise<Buffer> {
  const frames: Buffer[] = [];
  for (let index = after; index < last; index++)
    frames.push(await encodeFrame({ after: index, last: index + 1 }, [], undefined));
  return Buffer.concat(frames);
}

/** Returns the options of a leader whose destination is the map `objects`. */
export function createMemoryBackups(retain = 2, canBeUnmounted = true) {
  const objects = new Map<string, Buffer>();
  const clock = new ManualClock();
  const destination: Destination = {
    location: "memory",
    minPollIntervalMs: 0,
    canBeUnmounted,
    list: async () => [...objects.keys()].sort(),
    delete: async (name) => void objects.delete(name),
    put: async (name, content) => void objects.set(name, Buffer.concat(content as Buffer[])),
    async *get(name) {
      const content = objects.get(name);
      if (content === undefined) throw new KvorumError("not-found", name);
      yield content;
    },
  };
  const options = {
    destination,
    datacenter: "dc1",
    serverId: "s1",
    dataDir: "",
    settings: { intervalMs: 1_000, retain },
    platform: { clock, log: { logger: createWarningLog() } },
    failures: new Map(),
    isLeader: () => true,
  } as unknown as BackupOptions;
  return { objects, clock, options, list: () => listEpoch(options, EPOCH) };
}
