import type { DockerClient } from "../../../lib/docker-client/index.ts";
import { assert, crashOnBug } from "../../../lib/util/assert.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { asJsonObject, asString, asStrings } from "../../../lib/util/json.ts";
import { DELIVERED_IMAGE_HOST, parseDeliveredImage } from "../../../model/workload/index.ts";
import { confineImageArchive } from "../archive/index.ts";
import { DELIVERY_IDLE_TIMEOUT_MS, IMAGE_LOAD_TIMEOUT_MS } from "./limits.ts";
import type { DeliveryArchive, DeliveryStore } from "./store.ts";

/** The engine's images that have a delivery tag. No other image ever leaves the node. */
export class DeliveredImageStore implements DeliveryStore {
  readonly #engine: DockerClient;

  constructor(engine: DockerClient) {
    this.#engine = engine;
  }

  describe(name: string): string | undefined {
    const image = parseDeliveredImage(name);
    return image && `the image ${image.repository} (${image.configDigest.slice(0, 12)})`;
  }

  async list(): Promise<readonly string[]> {
    await this.#restoreTags().catch(crashOnBug);
    const filters = JSON.stringify({ reference: [`${DELIVERED_IMAGE_HOST}/*`] });
    const path = `/images/json?${new URLSearchParams({ filters })}`;
    return (await this.#engine.list(path))
      .flatMap(({ RepoTags }) => asStrings(RepoTags))
      .filter((tag) => parseDeliveredImage(tag) !== undefined);
  }

  /** Also tags an image with the right ID, which a user may have loaded on every node. */
  async has(name: string): Promise<boolean> {
    const { status } = await this.#engine.call({ method: "GET", path: `/images/${name}/json` });
    if (status === 200) return true;
    return this.#tag(`sha256:${parseDeliveredImage(name)?.configDigest}`, name);
  }

  /** Tags the images of running containers again, after a user has removed their delivery tags. */
  async #restoreTags(): Promise<void> {
    for (const { Id, Image, ImageID } of await this.#engine.list("/containers/json")) {
      // Docker sets `Image` to the image's ID if the container's tag has been removed or moved.
      if (Image !== ImageID) continue;
      const { Config } = await this.#engine.inspect(`/containers/${Id}/json`);
      const name = asString(asJsonObject(Config)["Image"]);
      if (parseDeliveredImage(name) && !(await this.has(name))) await this.#tag(`${ImageID}`, name);
    }
  }

  async #tag(id: string, name: string): Promise<boolean> {
    const [repo = "", tag = ""] = name.split(":");
    const path = `/images/${id}/tag?${new URLSearchParams({ repo, tag })}`;
    return (await this.#engine.call({ method: "POST", path })).status < 300;
  }

  async read(name: string, signal: AbortSignal): Promise<DeliveryArchive> {
    const { Size } = await this.#engine.inspect(`/images/${name}/json`);
    const chunks = await this.#engine.stream({
      method: "GET",
      path: `/images/${name}/get`,
      timeoutMs: DELIVERY_IDLE_TIMEOUT_MS,
      signal,
    });
    return { chunks, totalBytes: Number(Size ?? 0) };
  }

  async write(name: string, chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void> {
    const image = parseDeliveredImage(name);
    assert(image !== undefined, "the store receives only its own kind");
    // The client reports an error of the request's body as an unreachable engine.
    let archiveError: unknown;
    const confine = async function* (): AsyncGenerator<Uint8Array> {
      try {
        yield* confineImageArchive(chunks, { tag: name, configDigest: image.configDigest });
      } catch (error) {
        archiveError = error;
        throw error;
      }
    };
    const { body } = await this.#engine
      .request({
        method: "POST",
        path: "/images/load?quiet=1",
        headers: { "Content-Type": "application/x-tar" },
        body: confine(),
        timeoutMs: IMAGE_LOAD_TIMEOUT_MS,
        signal,
      })
      .catch((error: unknown) => {
        throw archiveError ?? error;
      });
    // The engine reports a late failure in a successful response. The containerd store even keeps
    // an image whose layers it could not unpack.
    const [, failure] =
      /(?:"error":"|"message":"|Error unpacking image )([^"]*)/.exec(`${body}`) ?? [];
    if (failure === undefined) return;
    await this.remove(name);
    throw new KvorumError("internal", `the engine cannot load it: ${failure}`);
  }

  /** Removes the tag. The engine keeps an image that has another tag or a container. */
  async remove(name: string): Promise<void> {
    await this.#engine.call({ method: "DELETE", path: `/images/${name}?noprune=1` });
  }
}
