import {
  DockerApiError,
  type DockerClient,
  pullImage,
} from "../../../../lib/docker-client/index.ts";
import { type Clock, type Logger, sleepUnlessAborted } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { raceWithAbortSignal } from "../../../../lib/util/async/abort.ts";
import { parseJson } from "../../../../lib/util/encoding/json-parse.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";
import { asJsonObject } from "../../../../lib/util/json.ts";
import { explain } from "../../../../model/index.ts";
import {
  type ContainerSpec,
  normalizeArchitecture,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import { isTransient, TaskError } from "../errors.ts";
import { REGISTRY_BACKOFF_MS, REGISTRY_TIMEOUT_MS } from "../limits.ts";
import { type LocalImage, type PulledImageStore, parseLocalImage } from "./pulled-images.ts";
import { getRegistryHost } from "./registry-auth.ts";

export interface ImagePullerOptions {
  readonly engine: DockerClient;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly pulledImages: Pick<PulledImageStore, "recordUse" | "recordPull">;
}

export interface ImagePullRequest extends Pick<ContainerSpec, "PullPolicy" | "Platform"> {
  readonly image: string;
  /** The values of `X-Registry-Auth` to try in turn. An empty string pulls anonymously. */
  readonly auths: readonly string[];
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
   * Pulls an image according to its pull policy. Without a policy, the pull is skipped for a digest
   * that is already local, and a failed pull falls back to the local image.
   *
   * Returns the pull error if there is no local image. Rejects with `TaskError` if the policy
   * cannot be met. Also rejects on transient errors and when the signal is aborted.
   */
  async pullFor(
    task: TaskRow,
    request: ImagePullRequest,
    signal: AbortSignal,
  ): Promise<Error | undefined> {
    const { image, PullPolicy: policy, Platform: platform } = request;
    const { engine, logger } = this.#options;
    const inspected = await engine.call({
      method: "GET",
      path: `/images/${encodeURIComponent(image)}/json`,
      signal,
    });
    const local = parseLocalImage(inspected);
    if (local !== undefined) await this.#options.pulledImages.recordUse(image, local);
    const isLocal = inspected.status === 200 && (!platform || isFor(inspected.body, platform));
    if (isLocal && (isPinned(image) || policy === "missing" || policy === "never"))
      return undefined;
    if (policy === "never")
      throw new TaskError(explain("pull-never", { name: image }), {
        reason: "image-missing",
      });
    const canFallBack = isLocal && policy === undefined;
    const pull = this.#startPull(task, request, local);
    const error = await raceWithAbortSignal(
      canFallBack ? this.#resultOrTimeout(pull, getRegistryHost(image)) : pull.result,
      signal,
    );
    if (error === undefined) return undefined;
    // A transient error with an HTTP status code is a registry failure, so the local image can be
    // used. Any other transient error is an engine failure.
    if (isTransient(error) && !(isLocal && error instanceof DockerApiError)) throw error;
    if (inspected.status === 200 && !canFallBack)
      throw new TaskError(explain("pull-failed", { name: image, text: error.message }), {
        reason: "image-pull-failed",
      });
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
    await sleepUnlessAborted(clock, REGISTRY_TIMEOUT_MS, ended.signal);
    if (ended.signal.aborted || pull.hasStarted) return pull.result;
    this.#unresponsiveUntil.set(registry, clock.now() + REGISTRY_BACKOFF_MS);
    return timedOut;
  }

  #startPull(
    { serviceId, specIndex }: TaskRow,
    request: ImagePullRequest,
    local: LocalImage | undefined,
  ): Pull {
    const { image, Platform = "" } = request;
    // A newer service version must not reuse a pull that is in progress, because its image may have
    // been pushed after that pull began.
    const key = `${serviceId} ${specIndex} ${image} ${Platform}`;
    const shared = this.#pulls.get(key);
    if (shared !== undefined) return shared;
    const onResponse = (status: number): void => {
      if (status >= 400) return;
      pull.hasStarted = true;
      this.#unresponsiveUntil.delete(getRegistryHost(image));
    };
    const result = this.#pullWithAnyAuth(request, onResponse)
      .then(() => this.#options.pulledImages.recordPull(image, local))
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

  /** Pulls with each of the credentials until one works. Rejects with the last error. */
  async #pullWithAnyAuth(
    request: ImagePullRequest,
    onResponse: (status: number) => void,
  ): Promise<void> {
    for (const [at, auth] of request.auths.entries()) {
      try {
        return await pullImage(this.#options.engine, { ...request, auth }, onResponse);
      } catch (error) {
        if (!(error instanceof DockerApiError) || at === request.auths.length - 1) throw error;
      }
    }
  }
}

/** Reports whether an inspected image is for a platform such as `linux/arm/v7`. */
function isFor(inspected: Buffer, platform: string): boolean {
  const image = parseJson(inspected.toString("utf8"));
  const { Os, Architecture, Variant } = asJsonObject(image);
  const [os, architecture = Architecture, variant] = platform.toLowerCase().split("/");
  return (
    os === Os &&
    normalizeArchitecture(String(architecture)) === Architecture &&
    (variant === undefined || Variant === undefined || variant === Variant)
  );
}

/** Reports whether a reference is a digest or an image ID, whose content cannot change. */
function isPinned(image: string): boolean {
  return image.includes("@") || /^(sha256:[0-9a-f]+|[0-9a-f]{64})$/.test(image);
}
