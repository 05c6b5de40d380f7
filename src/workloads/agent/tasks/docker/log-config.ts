import type { DockerClient } from "../../../../lib/docker-client/index.ts";
import type { Clock } from "../../../../lib/platform/index.ts";
import type { JsonObject } from "../../../../lib/util/json.ts";
import { LOG_PROBE_NAME_PREFIX, type TaskSpec } from "../../../../model/workload/index.ts";
import { LOG_DEFAULTS_TTL_MS, LOG_ROTATION } from "../limits.ts";
import { getObjectField } from "./container-state.ts";
import { wrapDockerErrors } from "./errors.ts";
import type { EngineMonitor } from "./monitor.ts";
import { removeContainer } from "./operations.ts";

/** The only built-in driver whose files grow without a limit by default. */
const JSON_FILE = "json-file";

export interface LogConfigBuilderOptions {
  readonly engine: DockerClient;
  readonly monitor: EngineMonitor;
  readonly clock: Clock;
  readonly nodeId: string;
}

/** Makes container logs rotate, unless the task or the engine has chosen a driver or a limit. */
export class LogConfigBuilder {
  readonly #options: LogConfigBuilderOptions;
  #defaults: { readonly options: Promise<JsonObject>; readonly expiresAt: number } | undefined;

  constructor(options: LogConfigBuilderOptions) {
    this.#options = options;
    // An engine reads its log options only when it starts.
    options.monitor.onChange(() => (this.#defaults = undefined));
  }

  /** Returns the `LogConfig` for a container of a local image, or `undefined` for the default. */
  async build(log: TaskSpec["LogDriver"], image: string): Promise<JsonObject | undefined> {
    const { Name = "", Options = {} } = log ?? {};
    const defaultDriver = this.#options.monitor.info?.info["LoggingDriver"];
    if ((Name || defaultDriver) !== JSON_FILE)
      return Name === "" ? undefined : { Type: Name, Config: Options };
    const isLimited =
      "max-size" in Options ||
      (defaultDriver === JSON_FILE && "max-size" in (await this.#getDefaults(image)));
    // Options without a driver may be meant for the default driver of another engine.
    const own = Object.entries(Options).filter(([key]) => Name !== "" || key in LOG_ROTATION);
    return {
      Type: JSON_FILE,
      Config: { ...(!isLimited && LOG_ROTATION), ...Object.fromEntries(own) },
    };
  }

  async #getDefaults(image: string): Promise<JsonObject> {
    const now = this.#options.clock.now();
    const shared = this.#defaults;
    // Another task's probe may fail for a reason of its own, such as a missing image.
    if (shared !== undefined && now < shared.expiresAt)
      return shared.options.catch(() => this.#getDefaults(image));
    const options = this.#probe(image).catch((error: unknown) => {
      this.#defaults = undefined;
      throw error;
    });
    this.#defaults = { options, expiresAt: now + LOG_DEFAULTS_TTL_MS };
    return options;
  }

  /** Reads the engine's default options from a container that never starts. No route has them. */
  async #probe(Image: string): Promise<JsonObject> {
    const { engine, nodeId } = this.#options;
    const name = LOG_PROBE_NAME_PREFIX + nodeId;
    const body = { Image, Entrypoint: ["none"], HostConfig: { NetworkMode: "none" } };
    await removeContainer(engine, name);
    const container = await wrapDockerErrors(async () => {
      await engine.request({ method: "POST", path: `/containers/create?name=${name}`, body });
      return engine.inspect(`/containers/${name}/json`);
    });
    await removeContainer(engine, name);
    const config = getObjectField(container, "HostConfig", "LogConfig");
    return getObjectField(config, "Config");
  }
}
