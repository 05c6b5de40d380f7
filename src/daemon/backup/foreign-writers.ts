import { explain } from "../../model/index.ts";
import { parseBackupName } from "./names.ts";
import type { EpochListing } from "./objects.ts";
import type { BackupOptions } from "./options.ts";

const FAILURE_SOURCE = "foreign";

/** What this server has seen of the destination during one epoch of its store. */
interface Observation {
  readonly epoch: string;
  /** The epoch that a restore has just ended. Its last uploads can still arrive. */
  readonly previousEpoch: string | undefined;
  /** The Unix time of the first listing. The operator may copy older files in at any time. */
  readonly since: number;
  /** The time in the name of each epoch's newest object, as of the last listing. */
  newestTimes: ReadonlyMap<string, number>;
  /** The epochs that the last check reported. */
  reported: readonly string[];
}

export function getForeignNotePrefix(datacenter: string): string {
  return `.kvorum-${datacenter}.foreign-`;
}

/** Reports another cluster that saves backups beside those of this one. */
export class ForeignWriterDetector {
  readonly #options: BackupOptions;
  #observation: Observation | undefined;

  constructor(options: BackupOptions) {
    this.#options = options;
  }

  /** Compares a listing with the previous one. The leader leaves a note for later leaders. */
  async check({ epoch, names }: EpochListing): Promise<void> {
    const { destination, datacenter, failures, isLeader, platform } = this.#options;
    const newestTimes = findNewestTimes(names, datacenter);
    if (this.#observation?.epoch !== epoch) {
      const previousEpoch = this.#observation?.epoch;
      this.#observation = {
        epoch,
        previousEpoch,
        since: platform.clock.wall(),
        newestTimes,
        reported: [],
      };
    }
    const observation = this.#observation;
    const foreign: string[] = [];
    for (const [other, savedAt] of newestTimes) {
      // A follower may be behind, and then sees the next epoch of its own cluster.
      if (!isLeader() || other === epoch || other === observation.previousEpoch) continue;
      const noteName = `${getForeignNotePrefix(datacenter)}${epoch}-${other}`;
      const isNoted = names.includes(noteName);
      // The operator has deleted the note, which also accepts the objects since the last listing.
      if (!isNoted && observation.reported.includes(other)) continue;
      const hasGrown =
        savedAt > Math.max(observation.since, observation.newestTimes.get(other) ?? 0);
      if (hasGrown && !isNoted) await destination.put(noteName, []);
      if (hasGrown || isNoted) foreign.push(other);
    }
    observation.newestTimes = newestTimes;
    observation.reported = foreign;
    const details = { name: foreign.join(", "), text: destination.location };
    if (foreign.length === 0) failures.delete(FAILURE_SOURCE);
    else failures.set(FAILURE_SOURCE, explain("backup-foreign", details));
  }
}

/** Returns the time of each epoch's newest object. `names` must be sorted. */
function findNewestTimes(names: readonly string[], datacenter: string): Map<string, number> {
  const times = new Map<string, number>();
  for (const name of names) {
    const parsed = parseBackupName(name);
    if (parsed?.datacenter === datacenter && parsed.epoch !== "")
      times.set(parsed.epoch, parsed.savedAt);
  }
  return times;
}
