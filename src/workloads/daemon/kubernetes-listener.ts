import type { RunningServer } from "../../daemon/roles/index.ts";
import { isRenewalDue, issueCertificate } from "../../lib/pki/index.ts";
import { formatAddress, type Job, type Logger, type Platform } from "../../lib/platform/index.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import { SerialQueue } from "../../lib/util/async/serial-queue.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import {
  isWildcardAddress,
  KUBERNETES_SERVER_NAME,
  type KubernetesEndpoint,
} from "../../model/index.ts";
import { API_SERVICE } from "../../model/kubernetes/index.ts";
import { type ClusterRow, ENDPOINT_DOMAIN } from "../../model/workload/index.ts";
import type { KubernetesApiServer } from "../api/kubernetes/index.ts";
import { watchWorkloadTables } from "../orchestrator/index.ts";

/**
 * Lifetime of the Kubernetes API's certificate. The certificate is kept in memory and is renewed
 * halfway through its lifetime.
 */
const KUBERNETES_CERTIFICATE_LIFETIME_MS = 90 * 86_400_000;
/**
 * Interval at which the Kubernetes listener checks whether its certificate needs renewal, and
 * retries binding its port if the port was in use.
 */
const KUBERNETES_LISTENER_RESYNC_MS = 15_000;
/**
 * Maximum number of state checks that can be queued for the Kubernetes API listener. Each check
 * takes milliseconds.
 */
const MAX_QUEUED_LISTENER_RESYNCS = 256;
/** Delay before a server tries again to add itself to the `kubernetes` Service. */
const KUBERNETES_ANNOUNCE_RETRY_MS = 3_000;
/** The address and names under which pods reach the API. */
const SERVICE_NAMES = [
  API_SERVICE.address,
  ...["", ".default", ".default.svc", `.default.svc.${ENDPOINT_DOMAIN}`].map(
    (suffix) => KUBERNETES_SERVER_NAME + suffix,
  ),
];

/**
 * Serves the Kubernetes API on a server if the API is enabled for the cluster, and renews the
 * listener's certificate. If the port cannot be bound, the error is logged and binding is retried
 * while the agent keeps running.
 */
export class KubernetesListener implements AsyncDisposable {
  readonly #agent: RunningServer;
  readonly #platform: Pick<Platform, "audit" | "clock" | "jobs" | "random">;
  readonly #logger: Logger;
  readonly #queue = new SerialQueue(MAX_QUEUED_LISTENER_RESYNCS);
  readonly #subscription: Disposable;
  #job: Job | undefined;
  #timer: Disposable | undefined;
  #isClosed = false;
  #server: KubernetesApiServer | undefined;
  #port: number | undefined;
  #issued: { readonly certificate: string; readonly issuer: string } | undefined;
  #adminToken = "";

  constructor(
    agent: RunningServer,
    platform: Pick<Platform, "audit" | "clock" | "jobs" | "random" | "log">,
  ) {
    this.#agent = agent;
    this.#platform = platform;
    this.#logger = platform.log.logger.named("kubernetes");
    this.#subscription = watchWorkloadTables(agent.state, ["clusters"], () => this.#check());
    this.#check();
  }

  /**
   * Opens the listener. The caller passes `adminToken` because this server may not yet have applied
   * the write that stored the token.
   */
  async open(adminToken: string): Promise<KubernetesEndpoint> {
    if (this.#adminToken !== "" && adminToken !== "" && adminToken !== this.#adminToken)
      this.#server?.disconnectClients();
    this.#adminToken = adminToken || this.#adminToken;
    const cluster = this.#cluster;
    if (cluster === undefined) throw new KvorumError("unavailable", "The cluster has no CA yet");
    if (this.#agent.config.kubernetes.port < 0)
      throw new KvorumError("bad-request", "ports.kubernetes disables the API on this agent");
    const bound = await this.#queue.run(() => this.#ensureListening(cluster));
    return {
      server: `https://${formatAddress(this.#host, bound)}`,
      certificateAuthority: cluster.authority.certificate,
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    this.#job?.[Symbol.dispose]();
    this.#subscription[Symbol.dispose]();
    this.#timer?.[Symbol.dispose]();
    await this.#queue.run(async () => this.#server?.[Symbol.asyncDispose]());
  }

  get #cluster(): ClusterRow | undefined {
    return this.#agent.state.workloads.cluster().value;
  }

  get #host(): string {
    const { kubernetes, advertiseAddr } = this.#agent.config;
    return isWildcardAddress(kubernetes.address) ? advertiseAddr : kubernetes.address;
  }

  #check(): void {
    const token = this.#cluster?.kubernetes?.token;
    if (token === undefined) return;
    this.#scheduleCheck(KUBERNETES_LISTENER_RESYNC_MS);
    this.#job ??= this.#platform.jobs.add({
      name: "Kubernetes listener",
      isSuspended: () => this.#cluster?.kubernetes === undefined,
    });
    const served = this.#job.run(async () => {
      try {
        if (this.#agent.config.kubernetes.port >= 0) await this.open(token);
      } finally {
        await this.#announce();
      }
    });
    runInBackground(served, (error) => {
      if (!this.#isClosed) this.#logger.warn("Failed to serve the Kubernetes API", { error });
    });
  }

  #scheduleCheck(delayMs: number): void {
    this.#timer?.[Symbol.dispose]();
    if (!this.#isClosed) this.#timer = this.#platform.clock.after(delayMs, () => this.#check());
  }

  /** Adds this server to the `kubernetes` Service, or removes it if its port is closed. */
  async #announce(): Promise<void> {
    const { token: secret = "", servers = [] } = this.#cluster?.kubernetes ?? {};
    const own = { agentId: this.#agent.raft.status().id, host: this.#host, port: this.#port ?? 0 };
    const stored = servers.find(({ agentId }) => agentId === own.agentId);
    if (this.#isClosed || deepEqual(stored, own.port === 0 ? undefined : own)) return;
    try {
      const options = { datacenter: "", token: "" };
      await this.#agent.backend.call("Kubernetes.Announce", { ...own, secret, options });
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      this.#job?.recordFailure(error);
      // The call fails during every election, so log it only at debug level.
      this.#logger.debug("Failed to announce the Kubernetes API", { error: error.message });
      this.#scheduleCheck(KUBERNETES_ANNOUNCE_RETRY_MS);
    }
  }

  async #ensureListening(cluster: ClusterRow): Promise<number> {
    if (this.#isClosed) throw new KvorumError("unavailable", "The agent is stopping");
    this.#server ??= await this.#createServer();
    await this.#renewCertificate(this.#server, cluster);
    if (this.#port === undefined) {
      this.#port = await this.#listen(this.#server);
      const address = formatAddress(this.#agent.config.kubernetes.address, this.#port);
      this.#logger.info("Serving the Kubernetes API", { address });
    }
    return this.#port;
  }

  async #createServer(): Promise<KubernetesApiServer> {
    const { KubernetesApiServer } = await import("../api/kubernetes/index.ts");
    const { backend, callers } = this.#agent;
    const { clock, random } = this.#platform;
    return new KubernetesApiServer({
      backend,
      clock,
      random,
      logger: this.#logger,
      audit: this.#platform.audit,
      getLocalRows: () => this.#agent.state.resources.rows,
      authority: await this.#agent.loadKubernetesAuthority(),
      getAdminToken: () => (callers.aclsDenyByDefault ? undefined : this.#adminToken),
    });
  }

  async #listen(server: KubernetesApiServer): Promise<number> {
    const { kubernetes, devMode } = this.#agent.config;
    const { address, port } = kubernetes;
    try {
      return await server.listen(address, port);
    } catch (error) {
      // In dev mode, fall back to any free port. `kvorum kubeconfig` reports the port that was
      // chosen.
      if (devMode) return server.listen(address, 0);
      const message = `Cannot listen on ${formatAddress(address, port)}; set ports.kubernetes`;
      throw new KvorumError("unavailable", `${message}: ${getErrorMessage(error)}`);
    }
  }

  async #renewCertificate(server: KubernetesApiServer, cluster: ClusterRow): Promise<void> {
    const { authority, rotation, id: organization } = cluster;
    const now = this.#platform.clock.wall();
    const issued = this.#issued;
    if (issued?.issuer === authority.certificate && !isRenewalDue(issued.certificate, now)) return;
    const { advertiseAddr, kubernetes } = this.#agent.config;
    const own = [advertiseAddr, kubernetes.address].filter(
      (address) => !isWildcardAddress(address),
    );
    const { certificate, key } = await issueCertificate(authority, {
      subject: { commonName: KUBERNETES_SERVER_NAME, unit: "kubernetes-api", organization },
      addresses: [...new Set([...own, "127.0.0.1", "::1", "localhost", ...SERVICE_NAMES])],
      now,
      lifetimeMs: KUBERNETES_CERTIFICATE_LIFETIME_MS,
    });
    // During a CA rotation, include the cross-signed CA certificate so that kubeconfigs that trust
    // the old CA keep working.
    server.setCertificate([certificate, rotation?.crossSigned ?? ""].join("\n"), key);
    this.#issued = { certificate, issuer: authority.certificate };
  }
}
