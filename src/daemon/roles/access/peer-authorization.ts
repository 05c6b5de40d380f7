import type { PeerAuthorizer, RpcPeer, RpcTransport } from "../../../cluster/rpc/index.ts";
import { assertNever } from "../../../lib/util/assert.ts";
import { type MaybeAsync, toAwaitable } from "../../../lib/util/async/maybe-async.ts";
import { KvorumError, NoLeaderError } from "../../../lib/util/errors.ts";
import {
  type MethodName,
  type MethodRequest,
  type MethodResponse,
  type ReadOptions,
  RPC_METHODS,
  type RpcBackend,
} from "../../../model/index.ts";
import { type ClusterRow, EMPTY_ASSIGNMENTS } from "../../../model/workload/index.ts";
import type { Server } from "../../../server/index.ts";
import { type StateStore, WatchSet } from "../../../server/state/index.ts";
import { isCertificateRevoked } from "../certificates/certificate-signer.ts";
import {
  createAdminOnlyRule,
  PEER_AUTHORIZATION_RULES,
  type PeerAuthorizationRule,
} from "./peer-rules.ts";

const REMOVED =
  "This node was removed from the swarm. It must leave and then rejoin with a join token";
const NOT_A_MANAGER =
  "This node is not a swarm manager. Worker nodes can't be used to view or modify cluster state. Please run this command on a manager node or promote the current node to a manager.";

export interface PeerAuthorizerOptions {
  readonly state: StateStore;
  readonly aclsDenyByDefault: boolean;
  /**
   * Returns whether peers must present a certificate issued by the swarm. The certificate's common
   * name is the peer's agent ID.
   */
  readonly usesSwarmCertificates: () => boolean;
  readonly getCondition: () => Server["condition"];
}

/** Enforces node roles and removals on a server's RPC port until the result is disposed. */
export function enforcePeerAuthorization(
  rpc: RpcTransport,
  options: PeerAuthorizerOptions,
): Disposable {
  const guard = new SwarmPeerGuard(options);
  rpc.guard(guard);
  const { workloads } = options.state;
  let subscription: Disposable;
  let known: ClusterRow["removedAgents"];
  const disconnectRemoved = (): void => {
    const watch = new WatchSet();
    const removed = workloads.cluster(watch).value?.removedAgents;
    subscription = watch.wait(disconnectRemoved);
    if (removed !== known)
      rpc.disconnect((peer) => guard.getRevocation(peer) === "revoked", REMOVED);
    known = removed;
  };
  disconnectRemoved();
  return { [Symbol.dispose]: () => subscription[Symbol.dispose]() };
}

class SwarmPeerGuard implements PeerAuthorizer {
  readonly #options: PeerAuthorizerOptions;

  constructor(options: PeerAuthorizerOptions) {
    this.#options = options;
  }

  /**
   * Returns the reason to reject a connection, if any. A removed worker may still connect, but only
   * to learn of its removal and stop its tasks.
   */
  reject(peer: RpcPeer): string | undefined {
    return peer.hello.purpose !== "client" && this.getRevocation(peer) === "revoked"
      ? REMOVED
      : undefined;
  }

  restrict(backend: RpcBackend, peer: RpcPeer): RpcBackend {
    return {
      call: (method, request, onCancel) => {
        const notice =
          this.getRevocation(peer) === "revoked" ? this.#removalNotice(method) : undefined;
        if (notice !== undefined) return notice as MethodResponse<typeof method>;
        // The leader checks the admission of a rejoined node against its up-to-date state.
        const isRejoining = method === "Swarm.Admit" && this.getRevocation(peer) === "reissued";
        if (!isRejoining) this.#rejectRemoved(peer);
        if (RPC_METHODS[method].by !== "asked") this.#requireKnownRemovals(peer, request);
        const rule: (request: MethodRequest<typeof method>) => PeerAuthorizationRule =
          PEER_AUTHORIZATION_RULES[method];
        return this.#enforce(rule(request), peer, () => backend.call(method, request, onCancel));
      },
      saveSnapshot: (request, onCancel) =>
        this.#enforceOnStream(peer, () => backend.saveSnapshot(request, onCancel)),
      restoreSnapshot: (request, onCancel) =>
        this.#enforceOnStream(peer, () => backend.restoreSnapshot(request, onCancel)),
    };
  }

  /**
   * Checks whether the peer's node was removed. Returns `revoked` if the peer's certificate was
   * issued before the removal. Returns `reissued` if the certificate was issued afterward, which
   * means that the node has rejoined but this server's state is out of date. A rejoined manager
   * must be accepted, because it may be the current leader.
   */
  getRevocation({ certificate }: RpcPeer): "revoked" | "reissued" | undefined {
    if (certificate === undefined || !this.#options.usesSwarmCertificates()) return undefined;
    if (isCertificateRevoked(this.#cluster, certificate)) return "revoked";
    const removedAt = this.#cluster?.removedAgents?.[certificate.name];
    return typeof removedAt === "number" ? "reissued" : undefined;
  }

  get #cluster(): ClusterRow | undefined {
    return this.#options.state.workloads.cluster().value;
  }

  #rejectRemoved(peer: RpcPeer): void {
    const revocation = this.getRevocation(peer);
    if (revocation !== undefined)
      throw new KvorumError(
        revocation === "revoked" ? "permission-denied" : "unavailable",
        REMOVED,
      );
  }

  /**
   * Makes the caller try again while this server replays its log, which may remove that caller.
   * Without a leader the replay cannot go on, so a stale read then gets the data that is there.
   */
  #requireKnownRemovals({ certificate }: RpcPeer, request: object): void {
    const { getCondition, usesSwarmCertificates } = this.#options;
    const condition = getCondition();
    if (condition.hasCaughtUp || certificate === undefined || !usesSwarmCertificates()) return;
    const { options } = request as { readonly options?: Partial<ReadOptions> };
    if (options?.consistency === "stale" && !condition.knowsLeader) return;
    throw new NoLeaderError();
  }

  /**
   * Returns the response that tells a node that it was removed, or `undefined` if the method has no
   * such response.
   */
  #removalNotice(
    method: MethodName,
  ): MethodResponse<"Swarm.Report" | "Swarm.Assignments"> | undefined {
    if (method === "Swarm.Report") return { known: false };
    if (method !== "Swarm.Assignments") return undefined;
    return {
      value: EMPTY_ASSIGNMENTS,
      meta: { index: this.#options.state.lastIndex, lastContactMs: 0, knownLeader: true },
    };
  }

  async #enforceOnStream<T>(peer: RpcPeer, run: () => Promise<T>): Promise<T> {
    this.#rejectRemoved(peer);
    this.#requireKnownRemovals(peer, {});
    return toAwaitable(this.#enforce(createAdminOnlyRule(), peer, run));
  }

  /**
   * Calls `run` if the authorization rule allows the caller's request. Otherwise, throws or returns
   * a rejected promise.
   */
  #enforce<T>(rule: PeerAuthorizationRule, peer: RpcPeer, run: () => MaybeAsync<T>): MaybeAsync<T> {
    if (rule.kind === "open") return run();
    const isCertified = this.#options.usesSwarmCertificates();
    if (!isCertified && this.#cluster?.restricted !== true) return run();
    const agentId = isCertified ? peer.certificate?.name : peer.hello.id;
    switch (rule.kind) {
      case "agent":
        if (rule.agentId !== agentId) throw otherNodeError();
        return run();
      case "node":
        this.#requireOwnNode(rule, agentId);
        return run();
      case "admin":
        if (this.#options.aclsDenyByDefault) return run();
        throw new KvorumError("permission-denied", NOT_A_MANAGER);
      case "managers":
        throw new KvorumError("permission-denied", NOT_A_MANAGER);
      default:
        return assertNever(rule);
    }
  }

  #requireOwnNode(
    { nodeId, taskId = "", allowsUnknown }: PeerAuthorizationRule & { readonly kind: "node" },
    agentId: string | undefined,
  ): void {
    const { nodes, tasks } = this.#options.state.workloads.view();
    const node = nodes.get(nodeId);
    if (node === undefined && allowsUnknown) return;
    // This server may not have applied the node's admission yet. Return `unavailable` so that the
    // caller retries on another server.
    if (node === undefined)
      throw new KvorumError("unavailable", `Node ${nodeId} is not known to this server`);
    if (node.agentId !== agentId || (tasks.get(taskId)?.nodeId ?? nodeId) !== nodeId)
      throw otherNodeError();
  }
}

function otherNodeError(): KvorumError {
  return new KvorumError(
    "permission-denied",
    "Permission denied: a worker can act only for its own node",
  );
}
