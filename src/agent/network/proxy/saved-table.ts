import { crc32 } from "node:zlib";
import type { Clock, Files, Logger } from "../../../lib/platform/index.ts";
import { passBugs } from "../../../lib/util/assert.ts";
import { inBackground } from "../../../lib/util/background.ts";
import { messageOf } from "../../../lib/util/errors.ts";
import type { TrafficService } from "../../../model/index.ts";
import { SAVE_MS } from "./limits.ts";

export interface SavedTableOptions {
  readonly clock: Clock;
  readonly files: Files;
  readonly logger: Logger;
  /** Empty: nothing is kept. */
  readonly file: string;
}

/** What a node last knew. */
export interface Known {
  readonly nodeId: string;
  readonly services: readonly TrafficService[];
}

const VERSION = 1;

/** The first line of the file. Each other line is a service. */
interface Head extends Omit<Known, "services"> {
  readonly version: typeof VERSION;
  /** CRC-32 of all that follows. */
  readonly checksum: number;
}

/** Keeps where tasks are for an agent that starts while no server can be asked. */
export class SavedTable {
  readonly #with: SavedTableOptions;
  /** Most services are the same each time. */
  readonly #lines = new WeakMap<TrafficService, Buffer>();
  #next: (() => Known) | undefined;
  #armed: Disposable | undefined;
  #writing: Promise<void> = Promise.resolve();

  constructor(options: SavedTableOptions) {
    this.#with = options;
  }

  /** `undefined`: there is nothing, or nothing whole. */
  async read(): Promise<Known | undefined> {
    const { file, files, logger } = this.#with;
    if (file === "") return undefined;
    try {
      const bytes = await files.read(file);
      return bytes && decode(bytes);
    } catch (error) {
      passBugs(error);
      logger.warn("Cannot read where tasks were; waiting for a server", { file, error: messageOf(error) });
      return undefined;
    }
  }

  /** Writes what `known` gives in some seconds, or at the end. */
  save(known: () => Known): void {
    const { clock, file } = this.#with;
    if (file === "") return;
    this.#next = known;
    this.#armed ??= clock.after(SAVE_MS, () => inBackground(this.flush(), () => undefined));
  }

  /** Does not reject: the agent goes on without the file. */
  async flush(): Promise<void> {
    const { file, files, logger } = this.#with;
    this.#armed?.[Symbol.dispose]();
    this.#armed = undefined;
    const known = this.#next;
    this.#next = undefined;
    if (known !== undefined) {
      const bytes = this.#encode(known());
      this.#writing = this.#writing
        .then(() => files.replace(file, bytes))
        .catch((error: unknown) => {
          passBugs(error);
          logger.warn("Cannot write down where tasks are", { file, error: messageOf(error) });
        });
    }
    await this.#writing;
  }

  #encode({ services, ...rest }: Known): Buffer {
    const body = Buffer.concat(services.map((service) => this.#lineOf(service)));
    const head: Head = { version: VERSION, ...rest, checksum: crc32(body) };
    return Buffer.concat([Buffer.from(`${JSON.stringify(head)}\n`), body]);
  }

  #lineOf(service: TrafficService): Buffer {
    const line = this.#lines.get(service) ?? Buffer.from(`${JSON.stringify(service)}\n`);
    this.#lines.set(service, line);
    return line;
  }
}

function decode(bytes: Buffer): Known {
  const end = bytes.indexOf("\n");
  const head: Partial<Head> = JSON.parse(bytes.toString("utf8", 0, end));
  if (head.version !== VERSION) throw new Error(`version ${head.version} is not ${VERSION}`);
  const body = bytes.subarray(end + 1);
  if (crc32(body) !== head.checksum) throw new Error("its checksum is wrong");
  const services = body.toString("utf8").split("\n").slice(0, -1);
  return { nodeId: head.nodeId ?? "", services: services.map((line): TrafficService => JSON.parse(line)) };
}
