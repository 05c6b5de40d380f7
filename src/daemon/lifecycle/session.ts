import { type Logger, type Platform, pause } from "../../lib/platform/index.ts";
import { KvorumError, messageOf } from "../../lib/util/errors.ts";
import { Scope } from "../../lib/util/scope.ts";
import type { Admission, Admitted, AssignedNode } from "../../model/index.ts";
import type { RunningClient, RunningNode } from "../roles/index.ts";
import { AssignedWork } from "./assigned-work.ts";
import { ENROL_AGAIN_MS, REFUSED_AGAIN_MS } from "./limits.ts";
import { assignments } from "./node-calls.ts";

export interface SessionOptions {
  readonly agent: RunningNode | RunningClient;
  readonly platform: Platform;
  readonly logger: Logger;
  /** `ip:port` where this node takes newcomers in; empty on workers. */
  readonly managerAddress: string;
  /** Of a node that is made now. */
  readonly availability: Admission["availability"];
  /** The cluster knows this node, and gives it work. */
  readonly onAdmitted: (admitted: Admitted, work: AssignedWork) => void;
  readonly onRefused: (why: string) => void;
  /** The ID that this agent's node had before this session, or an unused ID if it is unknown. */
  readonly previousNodeId: string;
  /** Called once when the cluster has confirmed that the node was removed. */
  readonly onRemoved: (nodeId: string) => void;
  /** What the cluster wants of the node itself has changed, or was heard for the first time. */
  readonly onNode: (node: AssignedNode) => void;
}

const WRITE = { datacenter: "", token: "" } as const;

/** What agents between this one and the leader put before its words. */
const ON_THE_WAY = /^(rpc error [a-z ]+: )+/;

/** An agent's time as a node of its cluster: it is made one, then hears what it has to do. */
export class Session implements AsyncDisposable {
  readonly #options: SessionOptions;
  readonly #scope: Scope;
  /** `undefined` after the removal of the node has been reported. */
  #nodeId: string | undefined;
  /** Whether the last assignments stated that the cluster does not know the node. */
  #isUnknown = false;

  constructor(options: SessionOptions) {
    this.#options = options;
    this.#nodeId = options.previousNodeId;
    this.#scope = new Scope((name, error) => options.logger.error("Task failed", { task: name, error: messageOf(error) }));
    this.#scope.spawn("node of the swarm", (signal) => this.#run(signal));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scope[Symbol.asyncDispose]();
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { agent, onAdmitted, onNode } = this.#options;
    while (!signal.aborted) {
      const admitted = await this.#enrol(signal);
      if (admitted === undefined) return;
      this.#nodeId = admitted.nodeId;
      this.#isUnknown = false;
      const work = new AssignedWork({ backend: agent.ownBackend, clock: this.#options.platform.clock, nodeId: admitted.nodeId, signal });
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
          await pause(this.#options.platform.clock, ENROL_AGAIN_MS, signal);
        }
      }
    }
  }

  /**
   * Reports the removal if the leader does not know the node. A refused admission alone could also
   * be an access problem, which must not stop running tasks.
   */
  async #checkRemoval(signal: AbortSignal): Promise<void> {
    const { agent, logger, onRemoved } = this.#options;
    const nodeId = this.#nodeId;
    if (nodeId === undefined) return;
    try {
      // An older leader rejects this request once the node's token has been revoked.
      this.#isUnknown ||= (await assignments(agent.ownBackend, { nodeId, minIndex: 0, signal })).value.node === undefined;
      if (!this.#isUnknown || signal.aborted) return;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      logger.debug("Cannot check whether this node was removed", { error: messageOf(error) });
      return;
    }
    this.#nodeId = undefined;
    onRemoved(nodeId);
  }

  /** Asks until it is a node; `undefined` when the session ends before. */
  async #enrol(signal: AbortSignal): Promise<Admitted | undefined> {
    const { agent, platform, managerAddress, availability, onRefused, logger } = this.#options;
    const admission = {
      secret: "",
      agentName: agent.name,
      agentId: agent.id,
      address: agent.config.advertiseAddr,
      managerAddress,
      availability,
    };
    while (!signal.aborted) {
      let againMs = ENROL_AGAIN_MS;
      try {
        if (!("knownServers" in agent) || agent.knownServers() > 0) return await agent.ownBackend.call("Swarm.Admit", { admission, options: WRITE });
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        logger.debug("Not a node yet", { error: messageOf(error) });
        if (error.code === "permission-denied") {
          onRefused(error.message.replace(ON_THE_WAY, ""));
          againMs = REFUSED_AGAIN_MS;
          await this.#checkRemoval(signal);
        }
      }
      await pause(platform.clock, againMs, signal);
    }
    return undefined;
  }
}
