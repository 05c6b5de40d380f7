import type { DockerClient } from "../../../../lib/docker-client/index.ts";
import type { FileSystem, Logger } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { coalesceConcurrentCalls } from "../../../../lib/util/async/coalesce-runs.ts";
import { parseJson } from "../../../../lib/util/encoding/json-parse.ts";
import { asStrings, isJsonArray, isJsonObject, type JsonValue } from "../../../../lib/util/json.ts";
import { MAX_PULLED_IMAGES } from "../limits.ts";

export interface PulledImageStoreOptions {
  readonly engine: DockerClient;
  readonly logger: Logger;
  readonly files: FileSystem;
  readonly directory: string;
  /**
   * Returns the references that no version of any service has. Resolves with `undefined` if the
   * leader is too old to tell.
   */
  findUnused(references: readonly string[]): Promise<readonly string[] | undefined>;
}

export interface LocalImage {
  readonly id: string;
  readonly tags: readonly string[];
}

/** Parses the response to `GET /images/NAME/json`. Returns `undefined` for a missing image. */
export function parseLocalImage(response: {
  readonly status: number;
  readonly body: Buffer;
}): LocalImage | undefined {
  const image = response.status === 200 ? parseJson(response.body.toString("utf8")) : undefined;
  if (!isJsonObject(image) || typeof image["Id"] !== "string") return undefined;
  const tags = asStrings(image["RepoTags"]);
  // The containerd image store also lists digests as tags.
  return { id: image["Id"], tags: tags.filter((tag) => !tag.includes("@")) };
}

/**
 * Records the images that this agent has brought to the node, and removes those that are no longer
 * needed. It never removes an image that was there before, or that a user has tagged.
 */
export class PulledImageStore {
  readonly #options: PulledImageStoreOptions;
  /** The references by which tasks have used each image ID, least recently used image first. */
  readonly #images = new Map<string, readonly string[]>();
  readonly #save = coalesceConcurrentCalls(() => this.#write());
  #loaded: Promise<void> | undefined;

  constructor(options: PulledImageStoreOptions) {
    this.#options = options;
  }

  /** Notes that a task is about to use a local image, which cancels a removal in progress. */
  async recordUse(reference: string, { id }: LocalImage): Promise<void> {
    await this.#load();
    if (this.#images.has(id)) await this.#put(id, reference);
  }

  /** Records a successful pull. `before` is the image that the reference had until then. */
  async recordPull(reference: string, before: LocalImage | undefined): Promise<void> {
    await this.#load();
    const image = await this.#inspect(reference);
    if (image === undefined || image.id === before?.id) return;
    // The tag has moved, so a rollback to this reference would not use the earlier image.
    for (const [id, references] of this.#images) {
      const others = references.filter((each) => each !== reference);
      if (others.length < references.length) this.#images.set(id, others);
    }
    if (this.#images.has(image.id) || !hasOtherTags(image, [reference]))
      await this.#put(image.id, reference);
  }

  /** Removes unused images, least recently used first, while `isNeeded` resolves with true. */
  async removeUnused(isNeeded: () => Promise<boolean>): Promise<void> {
    const { engine, findUnused } = this.#options;
    await this.#load();
    const candidates = [...this.#images];
    if (candidates.length === 0) return;
    const answer = await findUnused(candidates.flatMap(([, references]) => references));
    if (answer === undefined) return;
    const unused = new Set(answer);
    const containers = await engine.list("/containers/json?all=1");
    const inUse = new Set(containers.map(({ ImageID }) => ImageID));
    for (const [id, references] of candidates) {
      if (inUse.has(id) || !references.every((reference) => unused.has(reference))) continue;
      if (!(await isNeeded())) break;
      await this.#remove(id, references);
    }
    await this.#save();
  }

  async #remove(id: string, references: readonly string[]): Promise<void> {
    const { engine, logger } = this.#options;
    const image = await this.#inspect(id);
    if (this.#images.get(id) !== references) return;
    if (image !== undefined && !hasOtherTags(image, references)) {
      // Without `force`, the engine refuses to remove an image that any container uses.
      for (const name of [...image.tags, id]) {
        const path = `/images/${encodeURIComponent(name)}?noprune=1`;
        const { status, body } = await engine.call({ method: "DELETE", path });
        if (status < 300 || status === 404) continue;
        return logger.debug("Cannot remove an image", { image: name, error: body.toString() });
      }
      logger.info("Removed an unused image to free disk space", { image: references[0] ?? id });
    }
    this.#images.delete(id);
  }

  async #inspect(name: string): Promise<LocalImage | undefined> {
    const path = `/images/${encodeURIComponent(name)}/json`;
    return parseLocalImage(await this.#options.engine.call({ method: "GET", path }));
  }

  async #put(id: string, reference: string): Promise<void> {
    const known = this.#images.get(id) ?? [];
    this.#images.delete(id);
    this.#images.set(id, [...new Set([...known, reference])]);
    const [oldest = id] = this.#images.keys();
    if (this.#images.size > MAX_PULLED_IMAGES) this.#images.delete(oldest);
    if (!known.includes(reference)) await this.#save();
  }

  #load(): Promise<void> {
    this.#loaded ??= this.#logFailure("Cannot read the list of pulled images", async () => {
      const bytes = await this.#options.files.read(this.#path);
      const entries = bytes && parseJson(bytes.toString("utf8"));
      for (const entry of isJsonArray(entries) ? entries : []) this.#addEntry(entry);
    });
    return this.#loaded;
  }

  #addEntry(entry: JsonValue): void {
    const [id, references] = isJsonArray(entry) ? entry : [];
    if (typeof id === "string" && isJsonArray(references))
      this.#images.set(id, references.map(String));
  }

  /** Saves the record. A failure must not fail a task, least of all when the disk is full. */
  #write(): Promise<void> {
    const { files, directory } = this.#options;
    return this.#logFailure("Cannot save the list of pulled images", async () => {
      await files.makeDirectory(directory, { private: true });
      await files.replace(this.#path, Buffer.from(JSON.stringify([...this.#images])));
    });
  }

  async #logFailure(message: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      crashOnBug(error);
      this.#options.logger.warn(message, { error });
    }
  }

  get #path(): string {
    return `${this.#options.directory}/pulled-images.json`;
  }
}

/** Reports whether an image has a tag that pulling none of the references would have created. */
function hasOtherTags({ tags }: LocalImage, references: readonly string[]): boolean {
  const own = new Set(references.filter((each) => !each.includes("@")).map(normalizeTag));
  return tags.some((tag) => !own.has(normalizeTag(tag)));
}

function normalizeTag(reference: string): string {
  const short = reference.replace(/^((index\.)?docker\.io\/)?(library\/)?/, "");
  return /:[^/]*$/.test(short) ? short : `${short}:latest`;
}
