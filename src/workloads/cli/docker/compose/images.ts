import type { DockerCommandContext } from "../../../../cli/docker/command.ts";
import { mapConcurrently } from "../../../../lib/util/async/concurrency-limiter.ts";
import { KvorumError } from "../../../../lib/util/errors.ts";
import { isProcessImage, parseDeliveredImage } from "../../../../model/workload/index.ts";
import {
  type Diagnostic,
  isTargeted,
  type ResolvedImage,
  STACK_IMAGE_LABEL,
  type TranslatedProject,
  type TranslatedService,
} from "../../../api/compose/index.ts";
import { findRegistryAuth } from "../registry-auth.ts";
import { buildImage } from "./build.ts";
import { LocalDockerClient, type LocalImage } from "./local-engine.ts";
import { printWarnings } from "./project.ts";

const CONCURRENT_LOOKUPS = 8;

export interface DeployedImage {
  /** The image name as written in the Compose file. */
  readonly tag: string;
  readonly reference: string;
}

export interface ImageResolutionOptions {
  /**
   * When to resolve image tags to digests. With `changed`, a tag is resolved only if it differs
   * from the deployed tag, or was pulled since. With `policy`, `pull_policy` decides.
   */
  readonly resolve: "always" | "policy" | "changed" | "never";
  /** Whether to fail, instead of keeping a deployed image whose tag cannot be resolved. */
  readonly requiresNewest?: boolean;
  /** The keys of the services that the user named, if any. */
  readonly named?: readonly string[];
  readonly build: "always" | "missing" | "never";
  readonly sendsAuth: boolean;
  /** Whether nodes can get an image from the local engine, so that it needs no digest. */
  readonly supportsDeliveries?: boolean;
  readonly isDryRun?: boolean;
  readonly isQuiet?: boolean;
  /** The deployed services, by name. */
  readonly deployed: ReadonlyMap<string, DeployedImage>;
}

/**
 * Determines the image of each service, either by building it or by resolving its tag to a digest.
 */
export async function resolveImages(
  call: DockerCommandContext,
  workload: TranslatedProject,
  options: ImageResolutionOptions,
): Promise<ReadonlyMap<string, ResolvedImage>> {
  using engine = new LocalDockerClient(call);
  const resolver = new ImageResolver(call, engine, workload, options);
  const images = new Map<string, ResolvedImage>();
  // Run the builds first, one at a time, because a service may use an image that another service
  // builds.
  for (const each of workload.services)
    if (each.service.build !== undefined) images.set(each.key, await resolver.resolveBuilt(each));
  const others = workload.services.filter(({ key }) => !images.has(key));
  await mapConcurrently(others, CONCURRENT_LOOKUPS, async (each) => {
    images.set(each.key, await resolver.resolve(each));
  });
  return images;
}

function getImage({ spec }: TranslatedService): string {
  return spec.TaskTemplate.ContainerSpec?.Image ?? "";
}

class ImageResolver {
  readonly #call: DockerCommandContext;
  readonly #engine: LocalDockerClient;
  readonly #workload: TranslatedProject;
  readonly #options: ImageResolutionOptions;
  /**
   * Caches the digest lookup for each image, so that all services that use the image get the same
   * digest.
   */
  readonly #digests = new Map<string, Promise<string | KvorumError>>();
  readonly #built = new Map<string, ResolvedImage>();

  constructor(
    call: DockerCommandContext,
    engine: LocalDockerClient,
    workload: TranslatedProject,
    options: ImageResolutionOptions,
  ) {
    this.#call = call;
    this.#engine = engine;
    this.#workload = workload;
    this.#options = options;
  }

  async resolve(translated: TranslatedService): Promise<ResolvedImage> {
    const { service, at } = translated;
    const { resolve } = this.#options;
    const image = getImage(translated);
    const built = this.#built.get(image);
    if (built !== undefined) return built;
    if (isProcessImage(image) || service.pull_policy === "never") return { reference: image };
    const current = this.#findDeployed(translated);
    if (image.includes("@") || resolve === "never") return this.#withAuth(current ?? image);
    if (
      current !== undefined &&
      !this.#followsTag(translated) &&
      !(await this.#wasPulled(image, current))
    )
      return this.#withAuth(current);
    const digest = await this.#findDigest(image);
    if (typeof digest === "string") return this.#withAuth(`${image}@${digest}`);
    if (!current?.includes("@") && (await this.#canDeliver(translated)))
      return this.#withAuth(image);
    if (current !== undefined && this.#options.requiresNewest)
      throw new KvorumError(
        digest.code,
        `Cannot look for a newer ${image}: ${digest.message}. To keep the deployed image, omit --pull always`,
      );
    const effect =
      current?.includes("@") || parseDeliveredImage(current ?? "") !== undefined
        ? "the deployed version remains"
        : "each node resolves the tag itself";
    this.#warn(at, `cannot resolve ${image} to a digest, so ${effect}: ${digest.message}`);
    return this.#withAuth(current ?? image);
  }

  /** Returns the image that a service runs, unless the Compose file now names another one. */
  #findDeployed({ spec }: TranslatedService): string | undefined {
    const previous = this.#options.deployed.get(spec.Name);
    return previous?.tag === spec.Labels[STACK_IMAGE_LABEL] ? previous?.reference : undefined;
  }

  /** Reports whether a deployed service moves to the newest image of its tag. */
  #followsTag(translated: TranslatedService): boolean {
    const { resolve } = this.#options;
    const { pull_policy: policy } = translated.service;
    if (resolve !== "policy") return resolve === "always";
    if (policy !== undefined) return !/^(missing|if_not_present|build)$/.test(policy);
    return getImage(translated).endsWith(":latest") && isTargeted(translated.key, this.#options);
  }

  /**
   * Reports whether the user has pulled a tag's newest image, and the service runs another one. A
   * local image that the registry has replaced does not count, because it may be a downgrade.
   */
  async #wasPulled(image: string, deployed: string): Promise<boolean> {
    const [, current] = deployed.split("@");
    if (current === undefined) return false;
    const local = await this.#engine.findImage(image).catch(toKvorumError);
    const digests = local instanceof KvorumError ? [] : (local?.digests ?? []);
    if (digests.every((digest) => digest === current)) return false;
    const newest = await this.#findDigest(image);
    return typeof newest === "string" && digests.includes(newest);
  }

  async resolveBuilt(translated: TranslatedService): Promise<ResolvedImage> {
    const image = getImage(translated);
    const resolved = await this.#buildIfNeeded(translated, image);
    this.#built.set(image, resolved);
    return resolved;
  }

  async #buildIfNeeded(translated: TranslatedService, image: string): Promise<ResolvedImage> {
    const { service } = translated;
    const { build, isDryRun, isQuiet = false } = this.#options;
    const isForced = build === "always" || (build !== "never" && service.pull_policy === "build");
    let local = await this.#engine.findImage(image).catch(toKvorumError);
    if (local instanceof KvorumError) {
      // Without an engine, it is unknown whether the image exists, so it may need a build.
      if (build !== "never" || !service.image)
        throw new KvorumError(
          local.code,
          `Cannot build ${image}: ${local.message}${service.image ? "; to run the registry's image instead, add --no-build" : ""}`,
        );
      return this.#withAuth(image);
    }
    const digest =
      service.image && this.#options.resolve !== "never"
        ? await this.#findDigest(image)
        : undefined;
    const isInRegistry = typeof digest === "string";
    const isMissing = local === undefined && !isInRegistry && build !== "never";
    const deployed = this.#findDeployed(translated) ?? "";
    // The cluster has another machine's build, and this machine's sources may be older.
    if (isMissing && !isForced && parseDeliveredImage(deployed) !== undefined) {
      this.#call.terminal.error(
        `Warning: this machine has no image ${image}, so ${translated.key} keeps the deployed one; to rebuild it, run kvorum compose up --build`,
      );
      return { reference: deployed };
    }
    const isJustBuilt = isForced || isMissing;
    if (isJustBuilt) {
      if (isDryRun) {
        this.#call.terminal.print(`Would build ${image}`);
        return { reference: image, localId: "unbuilt", isJustBuilt };
      }
      await buildImage(this.#engine, this.#workload.project, translated, { isQuiet });
      local = await this.#engine.findImage(image);
    }
    const mayUseRegistry = isInRegistry && (!isForced || local?.digests.includes(digest));
    if (mayUseRegistry) {
      if (
        !local ||
        service.pull_policy === "always" ||
        (await this.#isPushed(image, local, digest))
      )
        return this.#withAuth(`${image}@${digest}`);
      if (deployed.includes("@"))
        this.#warn(translated.at, `deploying this machine's ${image}, which the registry lacks`);
    }
    if (local === undefined) return this.#withAuth(image);
    return { reference: image, localId: local.id, isJustBuilt };
  }

  /** Reports whether a local image was pushed or pulled, rather than only built here. */
  async #isPushed(image: string, { digests }: LocalImage, newest: string): Promise<boolean> {
    if (digests.includes(newest)) return true;
    if (!(await this.#engine.hasContainerdStore())) return digests.length > 0;
    // This store gives every image exactly one digest, so only the registry can tell.
    return typeof (await this.#findDigest(`${image}@${digests[0]}`)) === "string";
  }

  async #canDeliver(translated: TranslatedService): Promise<boolean> {
    if (!this.#options.supportsDeliveries || translated.service.pull_policy === "always")
      return false;
    const local = await this.#engine.findImage(getImage(translated)).catch(toKvorumError);
    return local !== undefined && !(local instanceof KvorumError);
  }

  #findDigest(image: string): Promise<string | KvorumError> {
    const digest =
      this.#digests.get(image) ??
      findRegistryAuth(image, this.#call.terminal.env)
        .then((auth) => this.#engine.resolveDigest(image, auth))
        .catch(toKvorumError);
    this.#digests.set(image, digest);
    return digest;
  }

  async #withAuth(reference: string): Promise<ResolvedImage> {
    if (!this.#options.sendsAuth) return { reference };
    const registryAuth = await findRegistryAuth(reference, this.#call.terminal.env).catch(
      toKvorumError,
    );
    if (!(registryAuth instanceof KvorumError)) return { reference, registryAuth };
    this.#call.terminal.error(`Warning: ${registryAuth.message}`);
    return { reference };
  }

  #warn(at: Omit<Diagnostic, "severity" | "message">, message: string): void {
    printWarnings(this.#call.terminal, [{ ...at, severity: "warning", message }]);
  }
}

function toKvorumError(error: unknown): KvorumError {
  if (error instanceof KvorumError) return error;
  throw error;
}
