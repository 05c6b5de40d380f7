import {
  ADMISSION_RETRY_MS,
  RETRY_DELAY_AFTER_REJECTION_MS,
} from "../../../daemon/lifecycle/limits.ts";
import type { RunningClient, RunningServer } from "../../../daemon/roles/index.ts";
import { type Logger, type Platform, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { Scope } from "../../../lib/util/scope.ts";
import { LOCAL_WRITE } from "../../../model/index.ts";
import type {
  AssignedNode,
  NodeAdmissionRequest,
  NodeAdmissionResult,
} from "../../../model/workload/index.ts";
import { AssignmentWatcher } from "./assignment-watcher.ts";
import { fetchAssignments } from "./node-calls.ts";

export interface NodeSessionOptions {
  readonly agent: RunningServer | RunningClient;
  readonly platform: Platform;
  readonly logger: Logger;
  /**
   * The `ip:port` at which this node accepts join requests, or an empty string if the node is a
   * worker.
   */
  readonly managerAddress: string;
  /** The initial availability, used only if the node is new. */
  readonly availability: NodeAdmissionRequest["availability"];
  /** Called when the cluster has admitted this node. */
  readonly onAdmitted: (admitted: NodeAdmissionResult, work: AssignmentWatcher) => void;
  readonly onRefused: (reason: string) => void;
  /**
   * The node's ID before this session started. If the ID is unknown, this is a placeholder that
   * matches no node.
   */
  readonly previousNodeId: string;
  /** Called once when the cluster has confirmed that the node was removed. */
  readonly onRemoved: (nodeId: string) => void;
  /** Called with the node's desired state, initially and whenever it changes. */
  readonly onNode: (node: AssignedNode) => void;
}

/** Matches the prefixes that agents add to the leader's error message when they forward an RPC. */
const RPC_ERROR_PREFIXES = /^(rpc error [a-z ]+: )+/;

/** A node's session with its cluster: requests admission, then watches its assignments. */
export class NodeSession implements AsyncDisposable {
  readonly #options: NodeSessionOptions;
  readonly #scope: Scope;
  /** The node's ID, or `undefined` once its removal has been reported. */
  #nodeId: string | undefined;
  /** Whether the last assignments response indicated that the node is unknown to the cluster. */
  #isUnknown = false;

  constructor(options: NodeSessionOptions) {
    this.#options = options;
    this.#nodeId = options.previousNodeId;
    this.#scope = new Scope((name, error) =>
      options.logger.error("Task failed", { task: name, error }),
    );
    this.#scope.spawn("node of the swarm", (signal) => this.#run(signal));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scope[Symbol.asyncDispose]();
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { agent, onAdmitted, onNode } = this.#options;
    while (!signal.aborted) {
      const admitted = await this.#requestAdmission(signal);
      if (admitted === undefined) return;
      this.#nodeId = admitted.nodeId;
      this.#isUnknown = false;
      const work = new AssignmentWatcher({
        backend: agent.ownBackend,
        clock: this.#options.platform.clock,
        nodeId: admitted.nodeId,
        signal,
      });
      onAdmitted(admitted, work);
      let index = 0;
      for (let known = true; known && !signal.aborted; ) {
        try {
          const { value, meta } = await work.read(index, signal);
          index = meta.index;
          known = value.node !== undefined;
          this.#isUnknown = !known;
          if (value.node !== undefined) onNode(value.node);
        } catch (error) {
          if (!(error instanceof KvorumError)) throw error;
          await sleepUnlessAborted(this.#options.platform.clock, ADMISSION_RETRY_MS, signal);
        }
      }
    }
  }

  /**
   * Asks the leader whether this node still exists, and calls `onRemoved` if it does not. A
   * rejected admission request does not prove that the node was removed. The cause may be a missing
   * permission, and running tasks must not be stopped for that.
   */
  async #checkRemoval(signal: AbortSignal): Promise<void> {
    const { agent, logger, onRemoved } = this.#options;
    const nodeId = this.#nodeId;
    if (nodeId === undefined) return;
    try {
      this.#isUnknown ||=
        (await fetchAssignments(agent.ownBackend, { nodeId, minIndex: 0, signal })).value.node ===
        undefined;
      if (!this.#isUnknown || signal.aborted) return;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      logger.debug("Failed to check whether this node was removed", { error });
      return;
    }
    this.#nodeId = undefined;
    onRemoved(nodeId);
  }

  /** Retries admission until it succeeds. Returns `undefined` if the session ends first. */
  async #requestAdmission(signal: AbortSignal): Promise<NodeAdmissionResult | undefined> {
    const { agent, platform, managerAddress, availability, onRefused, logger } = this.#options;
    const admission = {
      secret: "",
      agentName: agent.name,
      agentId: agent.id,
      address: agent.config.advertiseAddr,
      managerAddress,
      availability,
    };
    using job = platform.jobs.add({ name: "node admission" });
    while (!signal.aborted) {
      let retryMs = ADMISSION_RETRY_MS;
      try {
        if (!("knownServers" in agent) || agent.knownServers() > 0)
          return await job.run(() =>
            agent.ownBackend.call("Swarm.Admit", { admission, options: LOCAL_WRITE }),
          );
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        logger.debug("Node is not admitted yet", { error });
        if (error.code === "permission-denied") {
          // This is not a failure of the job. The agent still serves the store, and `onRefused`
          // reports the denial.
          job.recordSuccess();
          onRefused(error.message.replace(RPC_ERROR_PREFIXES, ""));
          retryMs = RETRY_DELAY_AFTER_REJECTION_MS;
          await this.#checkRemoval(signal);
        }
      }
      await sleepUnlessAborted(platform.clock, retryMs, signal);
    }
    return undefined;
  }
}
