// Startup code that is shared by servers and clients.

import type { RpcTransport } from "../../cluster/rpc/index.ts";
import type { Logger } from "../../lib/platform/index.ts";
import { coalesceConcurrentCalls } from "../../lib/util/async/coalesce-runs.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import { Scope } from "../../lib/util/scope.ts";
import type { PeerAdmission } from "./access/peer-admission.ts";
import type { AgentComponents } from "./components.ts";
import { isHttpsEnabled, loadHttpsCredentials } from "./https.ts";
import type { NodeOptions, RunningAgent } from "./options.ts";
import { type ReloadableComponents, reloadAgentConfig } from "./reload.ts";
import { ShutdownController } from "./shutdown.ts";

/** Creates the scope that owns an agent's resources, and the controller that closes it. */
export function createAgentScope(
  { config, platform }: NodeOptions,
  logger: Logger,
): { readonly scope: Scope; readonly stopping: ShutdownController } {
  const scope = new Scope((name, error) => logger.error("Task failed", { task: name, error }));
  const stopping = new ShutdownController(scope, platform.log.logger);
  stopping.listen(platform.signals, config);
  return { scope, stopping };
}

interface AgentHandleDeps extends Omit<ReloadableComponents, "interfaces"> {
  readonly id: NodeId;
  readonly rpc: Pick<RpcTransport, "call">;
  readonly admission: PeerAdmission;
  readonly stopping: ShutdownController;
  /** Leaves the cluster without stopping the agent. */
  readonly depart: () => Promise<void>;
}

export interface AgentHandle
  extends Omit<
    RunningAgent,
    "backend" | "ownBackend" | "answers" | "tokens" | "callers" | "pools"
  > {
  /** Attaches the HTTP, DNS and discovery components once they have started. */
  opened(components: AgentComponents): void;
  /** Leaves the cluster without stopping the agent. */
  depart(): Promise<void>;
}

/**
 * Creates the properties and methods that server and client agents share. Extend the result with
 * `Object.assign`, because spreading it would evaluate its getters.
 */
export function createAgentHandle(options: NodeOptions, deps: AgentHandleDeps): AgentHandle {
  const { id, rpc, live, security, requestLimiter, setStoreQuota, stopping, depart } = deps;
  let components: AgentComponents | undefined;
  const stopSyncAndDepart = (): Promise<void> => {
    components?.local.stopSync();
    return depart();
  };
  return {
    depart: stopSyncAndDepart,
    id,
    name: options.config.nodeName,
    datacenter: options.config.datacenter,
    get config() {
      return live.config;
    },
    get identity() {
      return security.identity;
    },
    get issuingCas() {
      return security.issuingCas;
    },
    async identify(identity) {
      await security.identify(identity);
      const { config, platform } = options;
      if (!config.tls.autoEncrypt || !isHttpsEnabled(config)) return;
      const current = { ...config, tls: security.settings };
      const credentials = await loadHttpsCredentials(current, platform.files, identity);
      components?.http?.changeCredentials(credentials);
    },
    checkMayRunWorkloads: () => deps.admission.checkMayRunWorkloads(),
    fetchGossipKeys: (address, request) => rpc.call({ address }, "Swarm.GossipKeys", request),
    get httpAddresses() {
      return components?.http?.addresses ?? [];
    },
    get dnsAddresses() {
      return components?.dns?.addresses ?? [];
    },
    get http() {
      return components?.http;
    },
    get openTaskEndpoint() {
      return components?.openTaskEndpoint;
    },
    get local() {
      return components?.local;
    },
    get access() {
      return components?.access;
    },
    opened(opened) {
      components = opened;
    },
    leave: async () => {
      await options.beforeStop?.("leave");
      await stopSyncAndDepart();
      stopping.begin("left");
    },
    reload: coalesceConcurrentCalls(() =>
      reloadAgentConfig(options, {
        live,
        security,
        requestLimiter,
        setStoreQuota,
        compared: deps.compared,
        interfaces: components,
      }),
    ),
    stopped: stopping.stopped,
    [Symbol.asyncDispose]: () => stopping.stop("asked"),
  };
}
