/** Of how many tokens an agent keeps what they may do. */
export const MAX_KNOWN_TOKENS = 10_000;
/** How long a command about this node's containers waits to hear what the agent may do, before what was heard last counts. */
export const OWN_TOKEN_WAIT_MS = 1_000;
/** When every server has been tried without success, the next round begins after this at most. Consul's jitter is of this order. */
export const PAUSE_BETWEEN_ROUNDS_MS = 200;
/** How often a client takes another order of servers, and how much later at random, so that load spreads again after servers were away. Consul's `clientRPCMinReuseDuration`. */
export const REBALANCE_MS = 120_000;
export const REBALANCE_SPREAD_MS = 60_000;
/** How often a server looks whether servers of its own datacenter are missing in the WAN pool. Consul's flood interval. */
export const FLOOD_JOIN_MS = 60_000;
/** How long one who leaves tries to hand its leadership over, and to be taken out of raft's configuration. */
export const LEAVE_STEP_MS = 5_000;
/** An agent that is alone in its pool and was told of others tries them again after this even when it has joined before. */
export const ALONE_AGAIN_MS = 30_000;
/** How often a server looks whether one that the pool holds for failed is connected to it all the same. */
export const RECONNECT_MS = 2_000;
/** From the first join that met nobody to the next; twice as long each time, within the first `retry_interval`. */
export const FIRST_JOIN_PAUSE_MS = 500;
/** Default life of a certificate that the cluster gives to an agent. Swarm's 90 days. */
export const agentCertificateMs = 90 * 86_400_000;
/** The shortest `--cert-expiry`, as in Swarm. */
export const minAgentCertificateMs = 3_600_000;
/** Such a certificate is believed for at most so long after its end: a node that slept, or a whole cluster, comes back and renews it. */
export const certificateGraceMs = agentCertificateMs;
/** How often an agent looks whether half of its certificate's life is over, and how soon it tries again when nobody signs. */
export const RENEWAL_LOOK_MS = 60_000;
export const RENEWAL_AGAIN_MS = 1_000;
/** How long a list of members may be used again. A change that is told to others ends it at once; that somebody is about to leave, or has been away for longer, does not. */
export const MEMBERS_FRESH_MS = 50;
/** From one round of servers that gave no settings to the next; twice as long each time, up to the second. */
export const INTRODUCTION_AGAIN_MS = 1_000;
export const INTRODUCTION_AGAIN_MAX_MS = 60_000;
