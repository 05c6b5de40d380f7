import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import type { DockerCommandContext } from "../../../../cli/docker/command.ts";
import { describeErrorResponse } from "../../../../cli/docker/engine-api.ts";
import {
  DEFAULT_DOCKER_HOST,
  DockerClient,
  type PullRequest,
  parseDockerHost,
  pullImage,
  readEngineTraits,
} from "../../../../lib/docker-client/index.ts";
import { parseJsonTime, realClock } from "../../../../lib/platform/index.ts";
import { BadRequestError, getErrorMessage, KvorumError } from "../../../../lib/util/errors.ts";
import { normalizeArchitecture, type Platform } from "../../../../model/workload/index.ts";
import { readConfigDigest } from "../../../agent/archive/index.ts";

/** How long a registry may take to resolve a tag. */
const REGISTRY_TIMEOUT_MS = 20_000;
/** How long the engine may take to start exporting an image. */
const EXPORT_TIMEOUT_MS = 300_000;

interface ImageDistribution {
  readonly Descriptor?: { readonly digest?: string };
}

interface InspectedImage {
  readonly Id: string;
  readonly Os: string;
  readonly Architecture: string;
  readonly Created?: string;
  readonly Metadata?: { readonly LastTagTime?: string };
  readonly RepoTags?: readonly string[] | null;
  readonly RepoDigests?: readonly string[] | null;
}

export interface LocalImage {
  readonly id: string;
  readonly tags: readonly string[];
  readonly platform: Platform;
  /** The Unix time in milliseconds when the image was last built or tagged, or 0 if unknown. */
  readonly updatedAt: number;
  /** The digests of pushes and pulls. The containerd store also lists one for a local build. */
  readonly digests: readonly string[];
}

/** The Docker Engine on this machine, which builds images and queries registries. */
export class LocalDockerClient implements Disposable {
  readonly #call: DockerCommandContext;
  #address: Promise<string> | undefined;
  #engine: DockerClient | undefined;

  constructor(call: DockerCommandContext) {
    this.#call = call;
  }

  /** Returns the digest that a tag has in its registry. Rejects with `KvorumError`. */
  async resolveDigest(image: string, registryAuth: string | undefined): Promise<string> {
    const engine = await this.#connect();
    const description: ImageDistribution = await engine.object({
      method: "GET",
      path: `/distribution/${encodeURI(image)}/json`,
      headers: registryAuth === undefined ? {} : { "X-Registry-Auth": registryAuth },
      timeoutMs: REGISTRY_TIMEOUT_MS,
    });
    const digest = description.Descriptor?.digest ?? "";
    if (digest === "") throw new KvorumError("unavailable", "the engine returned no digest");
    return digest;
  }

  async pull(request: PullRequest): Promise<void> {
    await pullImage(await this.#connect(), request);
  }

  async findImage(image: string): Promise<LocalImage | undefined> {
    const engine = await this.#connect();
    const { status, body } = await engine.call({
      method: "GET",
      path: `/images/${encodeURI(image)}/json`,
    });
    if (status === 404) return undefined;
    if (status !== 200)
      throw new KvorumError(
        "unavailable",
        `Failed to inspect the image ${image}: status ${status}`,
      );
    const found: InspectedImage = JSON.parse(body.toString("utf8"));
    // A build that is served from the cache keeps its creation time, but tags the image again.
    const times = [found.Created, found.Metadata?.LastTagTime];
    return {
      id: found.Id,
      updatedAt: Math.max(0, ...times.map((time) => parseJsonTime(time ?? "") || 0)),
      tags: found.RepoTags ?? [],
      platform: { OS: found.Os, Architecture: found.Architecture },
      digests: found.RepoDigests?.map((each) => each.split("@")[1] ?? "") ?? [],
    };
  }

  async hasContainerdStore(): Promise<boolean> {
    return (await readEngineTraits(await this.#connect())).imageStore === "containerd";
  }

  /**
   * Returns the SHA-256 of an image's configuration, in hex. It is the image's ID in the classic
   * store. The containerd store reveals it only in an export.
   */
  async readConfigDigest({ id }: LocalImage): Promise<string> {
    const engine = await this.#connect();
    if (!(await this.hasContainerdStore())) return id.replace(/^.*:/, "");
    const path = `/images/${id}/get`;
    return readConfigDigest(
      await engine.stream({ method: "GET", path, timeoutMs: EXPORT_TIMEOUT_MS }),
    );
  }

  /** Returns the image's platform and, if it differs, that of this engine, which may emulate it. */
  async listPlatforms({ platform }: LocalImage): Promise<readonly Platform[]> {
    const engine = await this.#connect();
    const info = await engine.object({ method: "GET", path: "/info" });
    const own = { OS: String(info["OSType"]), Architecture: String(info["Architecture"]) };
    const isSame =
      normalizeArchitecture(own.Architecture) ===
      normalizeArchitecture(platform.Architecture ?? "");
    return isSame ? [platform] : [platform, own];
  }

  /** Reports whether the engine has its copy of a cluster network, which is labeled with `id`. */
  async hasClusterNetwork(name: string, id: string): Promise<boolean> {
    const engine = await this.#connect();
    const path = `/networks/${encodeURIComponent(name)}`;
    const { status, body } = await engine.call({ method: "GET", path });
    if (status !== 200) return false;
    const network: { readonly Labels?: object | null } = JSON.parse(body.toString("utf8"));
    return Object.values(network.Labels ?? {}).includes(id);
  }

  async tagImage(id: string, reference: string): Promise<void> {
    const engine = await this.#connect();
    const [repo = "", tag = ""] = reference.split(":");
    const path = `/images/${id}/tag?${new URLSearchParams({ repo, tag })}`;
    await engine.request({ method: "POST", path });
  }

  /** Runs the docker CLI, which supports BuildKit and `.dockerignore`, and prints its output. */
  async runDocker(
    args: readonly string[],
    options: {
      readonly input?: string | undefined;
      readonly isQuiet: boolean;
      readonly env?: object;
    },
  ): Promise<void> {
    const { terminal } = this.#call;
    const env = { ...options.env, ...terminal.env, DOCKER_HOST: await this.#findAddress() };
    const child = spawn("docker", args, { env });
    // The exit status reports the failure if docker exits before it has read its input.
    child.stdin.on("error", () => undefined).end(options.input);
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      if (!options.isQuiet) terminal.write(text);
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => terminal.error(text.trimEnd()));
    const [code] = await once(child, "close").catch((error: unknown) => {
      throw new BadRequestError(`Building requires the docker CLI: ${getErrorMessage(error)}`);
    });
    if (code !== 0) throw new BadRequestError(`docker ${args[0]} failed with status ${code}`);
  }

  [Symbol.dispose](): void {
    this.#engine?.[Symbol.dispose]();
  }

  async #connect(): Promise<DockerClient> {
    const address = parseDockerHost(await this.#findAddress());
    this.#engine ??= new DockerClient(address, realClock);
    return this.#engine;
  }

  #findAddress(): Promise<string> {
    this.#address ??= findEngineAddress(this.#call);
    return this.#address;
  }
}

/**
 * Returns the address of the Docker Engine. In order of precedence, it uses `--engine-api`,
 * `DOCKER_HOST`, the agent's engine setting and the default socket. Rejects with the missing
 * permission if the token may not read that setting and the default socket does not exist.
 */
export async function findEngineAddress(
  { api, flags, terminal }: DockerCommandContext,
  defaultHost: string = DEFAULT_DOCKER_HOST,
): Promise<string> {
  const { KVORUM_ENGINE_API: engineApi, DOCKER_HOST: dockerHost } = terminal.env;
  const explicit = flags.string("engine-api") || engineApi || dockerHost;
  if (explicit) return explicit;
  const self = await api.client.call("GET", "/v1/agent/self");
  if (self.status === 403 && !existsSync(defaultHost.replace("unix://", "")))
    throw new KvorumError(
      "permission-denied",
      `cannot ask the agent for its Docker Engine: ${describeErrorResponse(self)}; use a token with agent:read for this node, or set DOCKER_HOST`,
    );
  const config: { readonly Stats?: { readonly engine?: { readonly address?: string } } } =
    self.status === 200 ? JSON.parse(self.body.toString("utf8")) : {};
  const configured = config.Stats?.engine?.address;
  if (configured === "none")
    throw new KvorumError(
      "unavailable",
      "the agent has no Docker Engine, and DOCKER_HOST is not set",
    );
  return configured || defaultHost;
}
