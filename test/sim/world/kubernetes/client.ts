import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type {
  ReadOptions,
  ResourceDeleteOptions,
  ResourceRow,
  ResourceTarget,
  ResourceWriteResult,
  RpcBackend,
} from "../../../../src/model/index.ts";
import {
  type BuiltInKind,
  getResourceInfo,
  type KubeObjectOfKind,
} from "../../../../src/model/kubernetes/index.ts";
import { buildCallOptions, type Connection } from "../workloads/connection.ts";

/** The fields of an object, without its kind, name and namespace. */
export interface Manifest {
  readonly metadata?: object;
  readonly spec?: object;
  readonly [field: string]: unknown;
}

/** Makes the calls with which the Kubernetes API serves `kubectl` in one namespace. */
export class KubernetesClient {
  readonly #backend: RpcBackend;
  readonly #options: ReadOptions;
  readonly #namespace: string;

  constructor(connection: Connection, namespace = "default") {
    this.#backend = connection.backend;
    this.#options = buildCallOptions(connection);
    this.#namespace = namespace;
  }

  async list<K extends BuiltInKind>(kind: K): Promise<readonly KubeObjectOfKind<K>[]> {
    const rows = await this.#read(this.#buildTarget(kind, ""));
    return rows.map(({ object }) => object as KubeObjectOfKind<K>);
  }

  /** Creates an object, or replaces the given fields, including those of `metadata` and `spec`. */
  async apply(kind: BuiltInKind, name: string, manifest: Manifest): Promise<void> {
    const target = this.#buildTarget(kind, name);
    const [row] = await this.#read(target);
    const stored = { ...row?.object } as Manifest;
    const merged = {
      ...stored,
      ...manifest,
      metadata: { ...stored.metadata, ...manifest.metadata },
      ...(manifest.spec && { spec: { ...stored.spec, ...manifest.spec } }),
    };
    const object: unknown = JSON.parse(JSON.stringify(merged));
    const write = { target, object, seen: row?.modifyIndex ?? 0, status: false, dryRun: false };
    checkResult(await this.#backend.call("Kubernetes.Write", { ...write, options: this.#options }));
  }

  /** Deletes an object. With `evict`, a pod's disruption budget can refuse the deletion. */
  async delete(
    kind: BuiltInKind,
    name: string,
    { evict = false, ...deletion }: ResourceDeleteOptions & { readonly evict?: boolean } = {},
  ): Promise<void> {
    const target = this.#buildTarget(kind, name);
    const request = { target, deletion, evict, dryRun: false, options: this.#options };
    checkResult(await this.#backend.call("Kubernetes.Delete", request));
  }

  async #read(target: ResourceTarget): Promise<readonly ResourceRow[]> {
    const response = await this.#backend.call("Kubernetes.List", {
      target,
      options: this.#options,
    });
    return response.value.rows;
  }

  #buildTarget(kind: BuiltInKind, name: string): ResourceTarget {
    return { kind, name, namespace: getResourceInfo(kind).namespaced ? this.#namespace : "" };
  }
}

function checkResult(result: ResourceWriteResult): void {
  if (result.kind !== "failed") return;
  const { code, message } = result.failure;
  throw new KvorumError(code === 404 ? "not-found" : "bad-request", `${code} ${message}`);
}
