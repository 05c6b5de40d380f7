import { crc32 } from "node:zlib";
import type { Clock, FileSystem, Logger } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { runInBackground } from "../../../../lib/util/async/background.ts";
import { memoizeByObject } from "../../../../lib/util/memoize.ts";
import type { IngressRoute, ServiceRoutingInfo } from "../../../../model/workload/index.ts";

/**
 * Delay before saving the routing table after a change. Changes made in the meantime are included.
 */
const ROUTING_TABLE_SAVE_DELAY_MS = 5_000;

export interface RoutingTableStoreOptions {
  readonly clock: Clock;
  readonly files: FileSystem;
  readonly logger: Logger;
  /** File that persists the routing table across restarts, or empty to disable saving. */
  readonly file: string;
}

/** The routing state that a node last received. */
export interface RoutingSnapshot {
  readonly nodeId: string;
  readonly services: readonly ServiceRoutingInfo[];
  /** Certificates are not saved, because their keys must not reach the disk. */
  readonly routes?: readonly IngressRoute[];
  /** The hosts that redirect to HTTPS. Without their keys, they must still not serve plain HTTP. */
  readonly httpsHosts?: readonly string[];
}

const VERSION = 1;

/** The first line of the file. Each other line is a service. */
interface FileHeader extends Omit<RoutingSnapshot, "services"> {
  readonly version: typeof VERSION;
  /** CRC-32 of the rest of the file. */
  readonly checksum: number;
}

/** Persists the routing table, so that an agent can start while no server is reachable. */
export class RoutingTableStore {
  readonly #options: RoutingTableStoreOptions;
  /** Cache of encoded services, since most do not change between saves. */
  readonly #encodeService = memoizeByObject((service: ServiceRoutingInfo) =>
    Buffer.from(`${JSON.stringify(service)}\n`),
  );
  #next: (() => RoutingSnapshot) | undefined;
  #timer: Disposable | undefined;
  #writing: Promise<void> = Promise.resolve();

  constructor(options: RoutingTableStoreOptions) {
    this.#options = options;
  }

  /** Returns the saved table, or `undefined` if the file is missing or corrupt. */
  async read(): Promise<RoutingSnapshot | undefined> {
    const { file, files, logger } = this.#options;
    if (file === "") return undefined;
    try {
      const bytes = await files.read(file);
      return bytes && decode(bytes);
    } catch (error) {
      crashOnBug(error);
      logger.warn("Failed to read the saved routing table; waiting for a server", { file, error });
      return undefined;
    }
  }

  /**
   * Schedules a write of the snapshot. The write runs after a few seconds, or earlier if `flush` is
   * called.
   */
  save(getSnapshot: () => RoutingSnapshot): void {
    const { clock, file } = this.#options;
    if (file === "") return;
    this.#next = getSnapshot;
    this.#timer ??= clock.after(ROUTING_TABLE_SAVE_DELAY_MS, () =>
      runInBackground(this.flush(), () => undefined),
    );
  }

  /**
   * Writes any pending snapshot. Errors are logged instead of thrown, because the file is optional.
   */
  async flush(): Promise<void> {
    const { file, files, logger } = this.#options;
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
    const getSnapshot = this.#next;
    this.#next = undefined;
    if (getSnapshot !== undefined) {
      const bytes = this.#encode(getSnapshot());
      this.#writing = this.#writing
        .then(() => files.replace(file, bytes))
        .catch((error: unknown) => {
          crashOnBug(error);
          logger.warn("Failed to save the routing table", { file, error });
        });
    }
    await this.#writing;
  }

  #encode({ services, ...rest }: RoutingSnapshot): Buffer {
    const body = Buffer.concat(services.map(this.#encodeService));
    const header: FileHeader = { version: VERSION, ...rest, checksum: crc32(body) };
    return Buffer.concat([Buffer.from(`${JSON.stringify(header)}\n`), body]);
  }
}

function decode(bytes: Buffer): RoutingSnapshot {
  const end = bytes.indexOf("\n");
  const header: Partial<FileHeader> = JSON.parse(bytes.toString("utf8", 0, end));
  if (header.version !== VERSION) throw new Error(`version ${header.version} is not ${VERSION}`);
  const body = bytes.subarray(end + 1);
  if (crc32(body) !== header.checksum) throw new Error("its checksum is wrong");
  const services = body.toString("utf8").split("\n").slice(0, -1);
  return {
    nodeId: header.nodeId ?? "",
    ...(header.routes && { routes: header.routes }),
    ...(header.httpsHosts && { httpsHosts: header.httpsHosts }),
    services: services.map((line): ServiceRoutingInfo => JSON.parse(line)),
  };
}
