import { DockerApiError, type Engine } from "../../../lib/docker-client/index.ts";
import { type Clock, type Logger, pause } from "../../../lib/platform/index.ts";
import { unlessAborted } from "../../../lib/util/abort.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import { isJsonObject } from "../../../lib/util/json.ts";
import { parseJson } from "../../../lib/util/json-parse.ts";
import type { TaskRow } from "../../../model/index.ts";
import { isTransient } from "../errors.ts";
import { PULL_TIMEOUT_MS, REGISTRY_BACKOFF_MS, REGISTRY_TIMEOUT_MS } from "../limits.ts";

export interface ImagePullerOptions {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Pull {
  /** Resolves when the pull has ended, with its error if it failed. */
  readonly result: Promise<Error | undefined>;
  /**
   * Whether the engine has started to respond, which means that the registry has served the
   * manifest.
   */
  hasStarted: boolean;
}

/** Pulls the image for each task, so that a tag resolves to the latest image in the registry. */
export class ImagePuller {
  readonly #options: ImagePullerOptions;
  /** Pulls in progress, shared by tasks of the same service version. */
  readonly #pulls = new Map<string, Pull>();
  /**
   * Maps each unresponsive registry to the end of its backoff period. Until then, tasks use their
   * local image without waiting for a pull.
   */
  readonly #unresponsiveUntil = new Map<string, number>();

  constructor(options: ImagePullerOptions) {
    this.#options = options;
  }

  /**
   * Pulls an image unless it is pinned by a digest that the engine has. Falls back to the local
   * image if the pull fails or the registry does not respond. Returns the pull's error if there is
   * no local image either. Rejects on transient errors and when the signal is aborted.
   */
  async pullFor(task: TaskRow, image: string, signal: AbortSignal): Promise<Error | undefined> {
    const { engine, logger } = this.#options;
    const inspected = await engine.call({
      method: "GET",
      path: `/images/${encodeURIComponent(image)}/json`,
      signal,
    });
    const isLocal = inspected.status === 200;
    if (isLocal && isPinned(image)) return undefined;
    const pull = this.#startPull(task, image);
    const error = await unlessAborted(
      isLocal ? this.#resultOrTimeout(pull, getRegistryHost(image)) : pull.result,
      signal,
    );
    if (error === undefined) return undefined;
    // A status code comes from the registry; any other transient error comes from the engine.
    if (isTransient(error) && !(isLocal && error instanceof DockerApiError)) throw error;
    logger.warn(isLocal ? "Cannot pull an image; using the local copy" : "Cannot pull an image", {
      image,
      error: error.message,
    });
    return isLocal ? undefined : error;
  }

  /**
   * Waits for a pull, but times out if the registry does not respond. The pull continues in the
   * background for later tasks.
   */
  async #resultOrTimeout(pull: Pull, registry: string): Promise<Error | undefined> {
    const { clock } = this.#options;
    const timedOut = new Error(`the registry ${registry} is not responding`);
    for (const [name, until] of this.#unresponsiveUntil)
      if (until <= clock.now()) this.#unresponsiveUntil.delete(name);
    if (this.#unresponsiveUntil.has(registry)) return timedOut;
    const ended = new AbortController();
    void pull.result.then(() => ended.abort());
    await pause(clock, REGISTRY_TIMEOUT_MS, ended.signal);
    if (ended.signal.aborted || pull.hasStarted) return pull.result;
    this.#unresponsiveUntil.set(registry, clock.now() + REGISTRY_BACKOFF_MS);
    return timedOut;
  }

  #startPull({ serviceId, specIndex, spec }: TaskRow, image: string): Pull {
    // A newer version of the service must not share a pull that began before its image was pushed.
    const key = `${serviceId} ${specIndex} ${image}`;
    const shared = this.#pulls.get(key);
    if (shared !== undefined) return shared;
    const onResponse = (status: number): void => {
      if (status >= 400) return;
      pull.hasStarted = true;
      this.#unresponsiveUntil.delete(getRegistryHost(image));
    };
    const result = this.#pull(
      image,
      spec.ContainerSpec?.PullOptions?.RegistryAuth ?? "",
      onResponse,
    )
      .then(
        () => undefined,
        (error: unknown) => {
          crashOnBug(error);
          return error instanceof Error ? error : new Error(getErrorMessage(error));
        },
      )
      .finally(() => this.#pulls.delete(key));
    const pull: Pull = { result, hasStarted: false };
    this.#pulls.set(key, pull);
    return pull;
  }

  /** `auth` is the value of `X-Registry-Auth`, or empty. Rejects with the registry's error. */
  async #pull(image: string, auth: string, onResponse: (status: number) => void): Promise<void> {
    const { name, tag } = splitImageReference(image);
    const query = new URLSearchParams({ fromImage: name, tag });
    const headers = auth === "" ? {} : { "X-Registry-Auth": padBase64(auth) };
    const response = await this.#options.engine.request({
      method: "POST",
      path: `/images/create?${query}`,
      headers,
      onResponse,
      timeoutMs: PULL_TIMEOUT_MS,
    });
    // The status code is sent before the pull starts, so errors appear in the last lines of the
    // body.
    for (const line of response.body.toString("utf8").trim().split("\n").slice(-2)) {
      const message = line === "" ? undefined : parseJson(line);
      if (isJsonObject(message) && typeof message["error"] === "string")
        throw new DockerApiError(500, message["error"]);
    }
  }
}

/** Reports whether a reference is a digest or an image ID, whose content cannot change. */
function isPinned(image: string): boolean {
  return image.includes("@") || /^(sha256:[0-9a-f]+|[0-9a-f]{64})$/.test(image);
}

/**
 * Returns an image's registry host. The first path component is a host if it is `localhost` or
 * contains a dot or colon.
 */
function getRegistryHost(image: string): string {
  return /^([^/]*[.:][^/]*|localhost)\//.exec(image)?.[1] ?? "docker.io";
}

/** Adds base64 padding, because older engines ignore unpadded credentials. */
function padBase64(auth: string): string {
  const bare = auth.replace(/=+$/, "");
  return bare.padEnd(Math.ceil(bare.length / 4) * 4, "=");
}

/**
 * Splits an image reference into name and tag or digest. Defaults to `latest`, because the engine
 * would otherwise pull all tags.
 */
function splitImageReference(image: string): { readonly name: string; readonly tag: string } {
  const [plain = image, digest] = image.split("@");
  if (digest !== undefined) return { name: plain, tag: digest };
  const colon = plain.lastIndexOf(":");
  return colon > plain.lastIndexOf("/")
    ? { name: plain.slice(0, colon), tag: plain.slice(colon + 1) }
    : { name: plain, tag: "latest" };
}
