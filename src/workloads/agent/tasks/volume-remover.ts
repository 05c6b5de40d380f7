import type { Logger } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { isRemovedFromNode, type VolumeRow } from "../../../model/workload/index.ts";
import { isTransient } from "./errors.ts";

export interface VolumeRemoverOptions {
  readonly logger: Logger;
  readonly nodeId: string;
  /** Deletes a volume's data. A volume that does not exist is not an error. */
  removeData(volume: VolumeRow): Promise<void>;
  /**
   * Notifies the leader that a volume's data was deleted, so that the leader removes the volume
   * from the store.
   */
  report(volumeId: string): Promise<unknown>;
}

/** Deletes the data of this node's volumes and stale copies that are marked `removing`. */
export class VolumeRemover {
  readonly #options: VolumeRemoverOptions;
  readonly #inProgress = new Set<string>();

  constructor(options: VolumeRemoverOptions) {
    this.#options = options;
  }

  /** Starts removing the marked volumes that are not in use. The next call retries failures. */
  sweep(volumes: readonly VolumeRow[], isInUse: (volumeId: string) => boolean): void {
    for (const volume of volumes)
      if (
        isRemovedFromNode(volume, this.#options.nodeId) &&
        !this.#inProgress.has(volume.id) &&
        !isInUse(volume.id)
      )
        void this.#remove(volume);
  }

  async #remove(volume: VolumeRow): Promise<void> {
    const { removeData, report, logger } = this.#options;
    this.#inProgress.add(volume.id);
    try {
      await removeData(volume);
      await report(volume.id);
    } catch (error) {
      crashOnBug(error);
      logger[isTransient(error) ? "debug" : "warn"]("Cannot remove a volume yet", {
        volume: volume.spec.Name,
        error,
      });
    } finally {
      this.#inProgress.delete(volume.id);
    }
  }
}
