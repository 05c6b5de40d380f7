import type { IncomingMessage, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import type { Clock, Logger, Platform, RandomSource } from "../../lib/platform/index.ts";
import type { TreeView } from "../../lib/util/collections/cow-tree.ts";
import type { ResourceRow, RpcBackend } from "../../model/index.ts";
import type { Pod } from "../../model/kubernetes/index.ts";
import type { KubernetesAuthority } from "../../server/index.ts";

export interface KubernetesApiOptions {
  readonly backend: RpcBackend;
  readonly clock: Clock;
  readonly random: RandomSource;
  readonly logger: Logger;
  readonly audit?: Platform["audit"];
  /**
   * Returns the bearer token that grants full access, or `undefined` if clients must present ACL
   * tokens.
   */
  readonly getAdminToken: () => string | undefined;
  /**
   * Returns this server's copy of the Kubernetes objects, from which it reads the definitions of
   * custom resources. The copy may lag behind the leader's.
   */
  readonly getLocalRows: () => TreeView<ResourceRow>;
  readonly authority: KubernetesAuthority;
  /** If absent, the streaming subresources of pods respond with 501. */
  readonly podStreams?: PodStreamServer;
}

export type PodStreamName = "log" | "exec" | "attach" | "portforward";

/**
 * An authenticated and authorized request to open a stream, such as logs or exec, to an existing
 * pod.
 */
export interface PodStreamRequest {
  readonly name: PodStreamName;
  readonly pod: Pod;
  readonly query: URLSearchParams;
  /** The ACL token for further RPCs. */
  readonly token: string;
  readonly message: IncomingMessage;
}

/**
 * Serves pod streams, such as logs and exec. A handler may reject with `StatusError` only before it
 * starts its response.
 */
export interface PodStreamServer {
  /** Handles a plain request, and resolves when the response has ended. */
  serve(request: PodStreamRequest, response: ServerResponse): Promise<void>;
  /** Takes over a connection that requests a protocol upgrade. */
  upgrade(request: PodStreamRequest, socket: Duplex, head: Buffer): Promise<void>;
}
