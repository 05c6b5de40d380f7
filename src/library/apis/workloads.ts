import {
  type Client,
  type Indexed,
  rejectEmptyFields,
  rejectUnknownFields,
  requireName,
} from "../../api/client/index.ts";
import { type JsonValue, writeJson } from "../../lib/util/json.ts";
import type { ApplyResult, NamespaceContents } from "../../model/workload/index.ts";
import { REQUEST_OPTIONS, type ReadOptions, type RequestOptions, read, write } from "./request.ts";

/** A Compose project. The agent reads none of its own files or variables for it. */
export interface Project {
  /** The text of a Compose file, or the same document as an object. */
  readonly compose: string | object;
  /** Defaults to the `name` in the file. */
  readonly name?: string;
  /** Variables for interpolation, in the syntax of a `.env` file. */
  readonly variables?: string;
  /** The contents of the files that the project refers to, by relative path. */
  readonly files?: Readonly<Record<string, Uint8Array | string>>;
  /** Removes the project's services that the file no longer has. */
  readonly removeOrphans?: boolean;
}

export interface ObjectChange {
  readonly kind: "network" | "secret" | "config" | "volume" | "service" | "route";
  readonly name: string;
  readonly action: "create" | "update" | "replace" | "remove" | "unchanged";
  readonly warnings: readonly string[];
}

export interface Deployment {
  readonly project: string;
  readonly objects: readonly ObjectChange[];
  /** Warnings about the file. */
  readonly diagnostics: readonly { readonly line: number; readonly message: string }[];
}

export interface WorkloadTask {
  readonly id: string;
  /** The service's name in the cluster and the catalog, such as `shop_web`. */
  readonly service: string;
  readonly slot: number;
  readonly nodeId: string;
  /** A task state of Docker Swarm, such as `pending`, `running`, `complete` or `failed`. */
  readonly state: string;
  readonly desiredState: string;
  /** Why the task is pending or has failed, or empty. */
  readonly error: string;
}

/** Compose projects that run on the cluster. */
export class WorkloadApi {
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Validates a project and lists the changes that `deploy` would make. */
  async plan(project: Project, options: RequestOptions = {}): Promise<Deployment> {
    return this.#post("compose/plan", encodeProject(project), options);
  }

  /** Creates or updates a project in one transaction. Returns before its tasks have started. */
  async deploy(project: Project, options: RequestOptions = {}): Promise<Deployment> {
    return this.#post("compose/deploy", encodeProject(project), options);
  }

  /** Lists the current and recent tasks of a project or Kubernetes namespace. */
  async tasks(name: string, options: ReadOptions = {}): Promise<Indexed<readonly WorkloadTask[]>> {
    const { value, index } = await this.#readNamespace(name, options);
    const tasks = value.tasks.map(({ id, serviceName, slot, nodeId, status, desiredState }) => {
      const { state, error } = status;
      return { id, service: serviceName, slot, nodeId, state, desiredState, error };
    });
    return { value: tasks, index };
  }

  /**
   * Removes a project, without waiting for its tasks to stop. Its volumes remain unless `volumes`
   * is set.
   */
  async remove(
    name: string,
    options: RequestOptions & { readonly volumes?: boolean } = {},
  ): Promise<readonly ObjectChange[]> {
    requireName("project's name", name);
    rejectUnknownFields("remove", options, [...REQUEST_OPTIONS, "volumes"]);
    const { planComposeDown } = await import("./compose-down.ts");
    const { volumes, ...readOptions } = options;
    const { value } = await this.#readNamespace(name, { ...readOptions, stale: false });
    const request = planComposeDown(name, value, { removesVolumes: volumes === true });
    return (await this.#post<ApplyResult>("apply", request, readOptions)).objects;
  }

  #readNamespace(name: string, options: ReadOptions): Promise<Indexed<NamespaceContents>> {
    return read(this.#client, `/v1/workload/namespace/${encodeURIComponent(name)}`, options);
  }

  #post<T>(route: string, body: object, options: RequestOptions): Promise<T> {
    const path = `/v1/workload/${route}`;
    return write(this.#client, { method: "POST", path, body }, options);
  }
}

function encodeProject({ compose, files = {}, ...rest }: Project): object {
  rejectUnknownFields("A project", rest, [
    "compose",
    "name",
    "variables",
    "files",
    "removeOrphans",
  ]);
  rejectEmptyFields("A project", rest, ["name"]);
  const encoded = Object.entries(files).map(([path, contents]) => [
    path,
    Buffer.from(contents).toString("base64"),
  ]);
  return {
    ...rest,
    compose: typeof compose === "string" ? compose : writeJson(compose as JsonValue),
    files: Object.fromEntries(encoded),
  };
}
