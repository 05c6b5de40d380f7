import type { RpcPeer } from "../cluster/rpc/index.ts";
import { memoizeByObject } from "../lib/util/memoize.ts";
import type { RpcBackend } from "../model/index.ts";
import type { ServerContext } from "./context.ts";
import type { Dispatcher } from "./dispatcher.ts";
import { logRefusedUpkeep } from "./refused-upkeep.ts";
import { relayWhileInContact } from "./relay.ts";
import type { WriteDrainer } from "./write-drainer.ts";
import { repeatWrites } from "./writes/repeater.ts";

interface ServerBackends {
  /** For this server's own agent. */
  readonly local: RpcBackend;
  /** For the other servers of this cluster. */
  readonly cluster: RpcBackend;
  /** Returns the backend for a client agent, or for a server of another datacenter. */
  readonly getExternal: (peer: RpcPeer) => RpcBackend;
}

/** Applies a server's wrappers to its dispatcher. A call passes them from the last to the first. */
export function createServerBackends(
  context: ServerContext,
  dispatcher: Dispatcher,
  drainer: WriteDrainer,
): ServerBackends {
  const { load, platform, rpc, settings } = context;
  const forwarding = dispatcher.backend("agent");
  const drained = drainer.track(forwarding);
  // The load report counts a call once, at the server where it enters the cluster.
  const getCounted = memoizeByObject((hello: RpcPeer["hello"]) => {
    const { name, datacenter } = hello;
    const agent = datacenter === settings.datacenter ? name : `${name}.${datacenter}`;
    return load.track(logRefusedUpkeep(drained, hello, context.logger), agent);
  });
  return {
    // The peer's role is checked first, so that a refused call reaches no other wrapper.
    getExternal: (peer) => rpc.restrict(getCounted(peer.hello), peer),
    // The sending server has already checked and counted the call.
    cluster: drainer.track(relayWhileInContact(context, dispatcher.backend("server"), forwarding)),
    // The own agent stops before the server does, so its writes need no draining.
    local: load.track(repeatWrites(dispatcher.backend("local"), platform), settings.nodeName),
  };
}
