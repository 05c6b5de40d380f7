import { type Clock, streamPages, waitForTimeSlice } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import {
  mapPages,
  mapPagesAsync,
  type PageStream,
  prependPages,
} from "../../../lib/util/page-stream.ts";
import {
  DEFAULT_READ_OPTIONS,
  type KubeletEndpoint,
  type MethodRequest,
  type MethodResponse,
  type NodeUsage,
  type ReadOptions,
  type ResourceChange,
  type ResourceRow,
  type ResourceTarget,
  type ResourceWriteResult,
  type RpcBackend,
  type TaskUsage,
} from "../../../model/index.ts";
import type { AnyKubeObject, ApiFailure } from "../../../model/kubernetes/index.ts";
import {
  createForbiddenError,
  createNotFoundError,
  StatusError,
  type UnstructuredObject,
} from "../../../model/kubernetes/schema/index.ts";
import { findServiceDetails, type ServiceDetails } from "../../../model/workload/index.ts";
import type { ObjectSelector } from "./selection.ts";

/** An idle watch checks its token again and sends a bookmark at this interval. */
const WATCH_BOOKMARK_INTERVAL_MS = 60_000;
/**
 * A server serves watches from its local state only if its last contact with the leader was within
 * this time.
 */
const MAX_WATCH_STALENESS_MS = 5_000;

/** An object as clients see it, with its `resourceVersion`. */
export type VersionedObject = AnyKubeObject & UnstructuredObject;

export interface ObjectList {
  readonly pages: PageStream<readonly VersionedObject[]>;
  /** The index from which to watch for changes to the objects. */
  readonly index: number;
}

export interface WriteOutcome {
  readonly object: VersionedObject;
  readonly isRemoved: boolean;
}

/**
 * Calls the resource RPCs with one caller's token. Rejected requests are reported as `StatusError`.
 */
export class ResourceClient {
  readonly token: string;
  /** Converts stored objects to the version of the request. It is set for custom resources. */
  convert = async (objects: readonly AnyKubeObject[]): Promise<readonly AnyKubeObject[]> => objects;
  /** Receives the warnings of the leader and of webhooks about a write. */
  onWarning: ((message: string) => void) | undefined;
  readonly #backend: RpcBackend;
  readonly #options: ReadOptions;

  constructor(backend: RpcBackend, token: string, datacenter = "") {
    this.token = token;
    this.#backend = backend;
    this.#options = { ...DEFAULT_READ_OPTIONS, datacenter, token };
  }

  /** Rejects with code `permission-denied` if the token is unknown. */
  async isAllowed(
    target: ResourceTarget,
    access: MethodRequest<"Kubernetes.Allowed">["access"],
  ): Promise<boolean> {
    const request = { target, access, options: this.#options };
    return (await this.#backend.call("Kubernetes.Allowed", request)).value;
  }

  /** Lists the matching objects from one view of the store. The caller must dispose of `pages`. */
  async list({ target, matches, after = "" }: ObjectSelector, clock: Clock): Promise<ObjectList> {
    const options = { ...this.#options, acceptsPages: true };
    // Informers list all at once, and must not use up the time for the store's own lists.
    await waitForTimeSlice(clock);
    const { value, more } = await explainDenial(target, "read", async () =>
      this.#backend.call("Kubernetes.List", { target, after, options }),
    );
    const stored =
      more === undefined
        ? streamPages(clock, [value.rows].values())
        : prependPages(
            [value.rows],
            mapPages(more, ({ rows }) => rows),
          );
    const pages = mapPages(
      mapPagesAsync(stored, (rows) => this.#convertRows(rows)),
      (rows) =>
        rows
          .filter(({ id, object }) => id > after && matches(object))
          .map(({ object, modifyIndex }) => withResourceVersion(object, modifyIndex)),
    );
    return { pages, index: value.index };
  }

  async find(target: ResourceTarget): Promise<VersionedObject | undefined> {
    const { value } = await explainDenial(target, "read", async () =>
      this.#backend.call("Kubernetes.List", { target, options: this.#options }),
    );
    const [row] = await this.#convertRows(value.rows);
    return row && withResourceVersion(row.object, row.modifyIndex);
  }

  async get(target: ResourceTarget): Promise<VersionedObject> {
    const object = await this.find(target);
    if (object === undefined) throw createNotFoundError(target);
    return object;
  }

  /**
   * Returns the description of an orchestrated service from any front end, or `undefined` if there
   * is none. Rejects with code `permission-denied` if the token may not read services.
   */
  findServiceDetails(name: string): Promise<ServiceDetails | undefined> {
    return findServiceDetails(this.#backend, name, {
      datacenter: this.#options.datacenter,
      token: this.token,
    });
  }

  async listNodeUsage(): Promise<readonly NodeUsage[]> {
    return this.#backend.call("Usage.Nodes", { options: this.#options });
  }

  async listTaskUsage(namespace: string): Promise<readonly TaskUsage[]> {
    const request = { namespace, service: "", node: "", options: this.#options };
    return this.#backend.call("Usage.Tasks", request);
  }

  locateKubelet(name: string): Promise<KubeletEndpoint | undefined> {
    return explainDenial({ kind: "Node", namespace: "", name }, "read", async () =>
      this.#backend.call("Kubelet.Locate", { name, options: this.#options }),
    );
  }

  /** Waits for changes after `index`. Returns no changes if the wait times out or is aborted. */
  async waitForChanges(
    target: ResourceTarget,
    index: number,
    signal: AbortSignal,
    overrides: Partial<ReadOptions> = {},
  ): Promise<MethodResponse<"Kubernetes.Changes">["value"]> {
    const options: ReadOptions = {
      ...this.#options,
      consistency: "stale",
      maxStaleMs: MAX_WATCH_STALENESS_MS,
      minIndex: index,
      maxWaitMs: WATCH_BOOKMARK_INTERVAL_MS,
      ...overrides,
    };
    let cancel: (() => void) | undefined;
    const onAbort = (): void => cancel?.();
    signal.addEventListener("abort", onAbort);
    try {
      const { value } = await explainDenial(target, "read", async () =>
        this.#backend.call("Kubernetes.Changes", { target, options }, (each) => (cancel = each)),
      );
      return { ...value, changes: value.changes && (await this.#convertChanges(value.changes)) };
    } finally {
      signal.removeEventListener("abort", onAbort);
    }
  }

  write(request: Omit<MethodRequest<"Kubernetes.Write">, "options">): Promise<WriteOutcome> {
    const options = { datacenter: this.#options.datacenter, token: this.token };
    return explainDenial(request.target, "write", async () =>
      this.#toOutcome(await this.#backend.call("Kubernetes.Write", { ...request, options })),
    );
  }

  delete(request: Omit<MethodRequest<"Kubernetes.Delete">, "options">): Promise<WriteOutcome> {
    const options = { datacenter: this.#options.datacenter, token: this.token };
    return explainDenial(request.target, "write", async () =>
      this.#toOutcome(await this.#backend.call("Kubernetes.Delete", { ...request, options })),
    );
  }

  /** Returns the spec of a TokenRequest as the webhooks and policies have admitted it. */
  async admitToken(target: ResourceTarget, spec: UnstructuredObject): Promise<unknown> {
    const options = { datacenter: this.#options.datacenter, token: this.token };
    const result = await this.#backend.call("Kubernetes.AdmitToken", { target, spec, options });
    return this.#toOutcome(result).object["spec"];
  }

  /** Converts objects with their definition's webhook, which only the leader can call. */
  async convertOnLeader(
    target: ResourceTarget,
    apiVersion: string,
    objects: readonly AnyKubeObject[],
  ): Promise<readonly AnyKubeObject[]> {
    const options = { datacenter: this.#options.datacenter, token: this.token };
    const result = await explainDenial(target, "read", async () =>
      this.#backend.call("Kubernetes.Convert", { target, apiVersion, objects, options }),
    );
    if ("failure" in result) throw toStatusError(result.failure);
    return result.objects;
  }

  #toOutcome(result: ResourceWriteResult): WriteOutcome {
    for (const warning of result.warnings ?? []) this.onWarning?.(warning);
    if (result.kind === "failed") throw toStatusError(result.failure);
    const object = withResourceVersion(result.object, result.index);
    return { object, isRemoved: result.kind === "deleted" };
  }

  async #convertRows(rows: readonly ResourceRow[]): Promise<readonly ResourceRow[]> {
    const objects = await this.convert(rows.map(({ object }) => object));
    return rows.map((row, at) => ({ ...row, object: objects[at] ?? row.object }));
  }

  async #convertChanges(changes: readonly ResourceChange[]): Promise<readonly ResourceChange[]> {
    const rows = changes.flatMap(({ before, after }) => [before ?? [], after ?? []].flat());
    const converted = (await this.#convertRows(rows)).values();
    return changes.map(({ index, before, after }) => ({
      index,
      before: before && converted.next().value,
      after: after && converted.next().value,
    }));
  }
}

/**
 * Sets an object's `resourceVersion` from its Raft index. The field is omitted if the index is 0,
 * as for an object created in a dry run.
 */
export function withResourceVersion(object: AnyKubeObject, index: number): VersionedObject {
  const version = index > 0 && { resourceVersion: String(index) };
  return { ...object, metadata: { ...object.metadata, ...version } };
}

function toStatusError({ code, reason, message, details }: ApiFailure): StatusError {
  return new StatusError(code, reason, message, details);
}

async function explainDenial<T>(
  target: ResourceTarget,
  access: string,
  call: () => Promise<T>,
): Promise<T> {
  try {
    return await call();
  } catch (error) {
    if (!(error instanceof KvorumError) || error.code !== "permission-denied") throw error;
    const scope =
      target.namespace === "" ? "at the cluster scope" : `in the namespace "${target.namespace}"`;
    const missing = error.detail === "" ? "" : ` (missing: ${error.detail})`;
    throw createForbiddenError(
      target,
      `the token cannot ${access} this resource ${scope}${missing}`,
    );
  }
}
