import type { FileSystem, Logger } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { SerialQueue } from "../../../../lib/util/async/serial-queue.ts";
import { KvorumError } from "../../../../lib/util/errors.ts";
import { type EngineNetwork, isEngineNetwork } from "./engine-network.ts";
import { MAX_QUEUED_DEVICE_CHANGES } from "./limits.ts";

const FILE = "overlay.json";
/** The file's key for the cluster's encryption setting. All other keys are network IDs. */
const ENCRYPTS_ALL_KEY = "encryptsAll";

/**
 * Stores the networks that Docker Engine has created with this driver. The networks are persisted
 * to a file, because the engine reports each one only once.
 */
export class OverlayNetworkStore {
  readonly #files: FileSystem;
  readonly #directory: string;
  readonly #networks = new Map<string, EngineNetwork>();
  #encryptsAll: boolean | undefined;
  readonly #queue = new SerialQueue(MAX_QUEUED_DEVICE_CHANGES);

  private constructor(files: FileSystem, directory: string) {
    this.#files = files;
    this.#directory = directory;
  }

  /**
   * Loads the saved networks. An unreadable file or entry is skipped, and recovered from Docker
   * Engine later.
   */
  static async read(
    files: FileSystem,
    directory: string,
    logger: Logger,
  ): Promise<OverlayNetworkStore> {
    const path = `${directory}/${FILE}`;
    const store = new OverlayNetworkStore(files, directory);
    try {
      const saved: object = JSON.parse((await files.read(path))?.toString("utf8") ?? "{}");
      for (const [key, value] of Object.entries(saved)) {
        if (isEngineNetwork(value)) store.#networks.set(key, value);
        else if (key === ENCRYPTS_ALL_KEY) store.#encryptsAll = value === true;
      }
    } catch (error) {
      crashOnBug(error);
      logger.warn("Failed to read the saved overlay networks; recovering them from the engine", {
        file: path,
        error,
      });
    }
    return store;
  }

  /** Whether the cluster encrypts all networks, or `undefined` if no server has said so yet. */
  get encryptsAll(): boolean | undefined {
    return this.#encryptsAll;
  }

  /** Saves the setting, so that it also holds after a restart during an outage of the servers. */
  async setEncryptsAll(encryptsAll: boolean): Promise<void> {
    this.#encryptsAll = encryptsAll;
    // Adding the first network writes the file.
    if (this.#networks.size > 0) await this.#write();
  }

  has(engineId: string): boolean {
    return this.#networks.has(engineId);
  }

  /** Returns Docker Engine's IDs of the networks with this cluster-wide ID. */
  listEngineIds(id: string): readonly string[] {
    return [...this.#networks].flatMap(([engineId, one]) => (one.id === id ? engineId : []));
  }

  all(): readonly EngineNetwork[] {
    return [...this.#networks.values()];
  }

  /**
   * Returns the network with this Docker Engine ID. Throws an error with code `not-found` if it is
   * unknown.
   */
  get(engineId: string): EngineNetwork {
    const network = this.#networks.get(engineId);
    if (network === undefined)
      throw new KvorumError(
        "not-found",
        "the agent has not recovered this network from the engine yet; try again after the node has joined its cluster",
      );
    return network;
  }

  add(engineId: string, network: EngineNetwork): Promise<void> {
    this.#networks.set(engineId, network);
    return this.#write();
  }

  remove(engineId: string): Promise<void> {
    this.#networks.delete(engineId);
    return this.#write();
  }

  #write(): Promise<void> {
    return this.#queue.run(async () => {
      await this.#files.makeDirectory(this.#directory);
      const saved = {
        ...Object.fromEntries(this.#networks),
        [ENCRYPTS_ALL_KEY]: this.#encryptsAll,
      };
      await this.#files.replace(`${this.#directory}/${FILE}`, Buffer.from(JSON.stringify(saved)));
    });
  }
}
