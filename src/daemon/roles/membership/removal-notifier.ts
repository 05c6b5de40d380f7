import type { LocalAgent } from "../../../agent/discovery/index.ts";
import type { GossipUserEvent } from "../../../cluster/gossip/index.ts";
import type { Logger } from "../../../lib/platform/index.ts";
import type { MaybeAsync } from "../../../lib/util/async/maybe-async.ts";
import { parseJson } from "../../../lib/util/encoding/json-parse.ts";
import { isJsonObject } from "../../../lib/util/json.ts";
import {
  encodeRemovalEvent,
  type MethodRequest,
  REMOVED_EVENT,
  type RpcBackend,
} from "../../../model/index.ts";

/**
 * Notifies an agent when one of its services or checks is removed from the catalog. This is only an
 * optimization: without the event, the agent notices the removal on its next catalog write (see
 * `AntiEntropy`). A spurious or late event is harmless, because it only makes the agent check the
 * catalog.
 */
export class CatalogRemovalNotifier {
  readonly #inner: RpcBackend;
  readonly #own: { readonly nodeName: string; readonly local: LocalAgent };
  readonly #logger: Logger;

  constructor(
    inner: RpcBackend,
    own: { readonly nodeName: string; readonly local: LocalAgent },
    logger: Logger,
  ) {
    this.#inner = inner;
    this.#own = own;
    this.#logger = logger;
  }

  /** Handles a removal event. Ignores events for other nodes. */
  static receive(
    event: Pick<GossipUserEvent, "name" | "payload">,
    nodeName: string,
    local: LocalAgent,
  ): void {
    if (event.name !== REMOVED_EVENT) return;
    const removal = decode(event.payload);
    if (removal?.node.toLowerCase() === nodeName.toLowerCase()) local.verifyRemoval(removal);
  }

  call: RpcBackend["call"] = (method, request, onCancel) => {
    const response = this.#inner.call(method, request, onCancel);
    // The casts are needed because TypeScript does not narrow the type of `request` when `method`
    // is checked.
    if (method === "Catalog.Deregister")
      return this.#notifyAfter(response, [request as MethodRequest<"Catalog.Deregister">]);
    return method === "Txn.Apply"
      ? this.#notifyAfter(response, getTxnRemovals(request as MethodRequest<"Txn.Apply">))
      : response;
  };

  async #notifyAfter<T>(
    response: MaybeAsync<T>,
    removals: readonly MethodRequest<"Catalog.Deregister">[],
  ): Promise<T> {
    const value = await response;
    for (const removal of removals) await this.#notifyOwner(removal);
    return value;
  }

  async #notifyOwner({
    node,
    serviceId,
    checkId,
    options,
  }: MethodRequest<"Catalog.Deregister">): Promise<void> {
    if (serviceId === "" && checkId === "") return;
    const { nodeName, local } = this.#own;
    if (node.toLowerCase() === nodeName.toLowerCase() && options.datacenter === "") {
      local.verifyRemoval({ serviceId, checkId });
      return;
    }
    try {
      const payload = encodeRemovalEvent({ node, serviceId, checkId });
      await this.#inner.call("Event.Fire", { name: REMOVED_EVENT, payload, options });
    } catch (error) {
      // The removal itself succeeded, and the affected agent will detect it during its next full
      // sync.
      this.#logger.warn("Failed to announce a catalog removal", {
        node,
        service: serviceId,
        check: checkId,
        error,
      });
    }
  }
}

/**
 * Returns the service and check removals in a transaction. If the transaction was rolled back, the
 * resulting notifications are harmless.
 */
function getTxnRemovals({
  ops,
  options,
}: MethodRequest<"Txn.Apply">): readonly MethodRequest<"Catalog.Deregister">[] {
  return ops.flatMap((op) => {
    if (
      (op.kind !== "service" && op.kind !== "check") ||
      (op.verb !== "delete" && op.verb !== "delete-cas")
    )
      return [];
    return op.kind === "service"
      ? [{ node: op.service.node, serviceId: op.service.id, checkId: "", options }]
      : [{ node: op.check.node, serviceId: "", checkId: op.check.checkId, options }];
  });
}

/** Decodes a removal event defensively, since any member can send any payload. */
function decode(
  payload: Uint8Array,
): { readonly node: string; readonly serviceId: string; readonly checkId: string } | undefined {
  try {
    const value = parseJson(Buffer.from(payload).toString("utf8"));
    if (!isJsonObject(value)) return undefined;
    const { Node: node, ServiceID: serviceId, CheckID: checkId } = value;
    return typeof node === "string" && typeof serviceId === "string" && typeof checkId === "string"
      ? { node, serviceId, checkId }
      : undefined;
  } catch {
    return undefined; // The payload is not a valid removal event.
  }
}
