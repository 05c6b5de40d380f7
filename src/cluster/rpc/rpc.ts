import {
  type Clock,
  type Connection,
  type ConnectionHandlers,
  type LinkQuality,
  type Listener,
  type Logger,
  sleepUnlessAborted,
} from "../../lib/platform/index.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import { encodeMsgpack } from "../../lib/util/encoding/msgpack.ts";
import { CancelledError, KvorumError } from "../../lib/util/errors.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import { Scope } from "../../lib/util/scope.ts";
import {
  acceptsPages,
  gatherPages,
  getMorePages,
  isPagedMethod,
  LOG_VERSION,
  type MethodName,
  type MethodRequest,
  type MethodResponse,
  RPC_METHODS,
  type RpcBackend,
  type StreamingRpcMethods,
  WAIT_TIMEOUT_FACTOR,
} from "../../model/index.ts";
import type { WireMessage } from "../raft/index.ts";
import type { AddressBook } from "./address-book.ts";
import { packRaftMessage } from "./compact/raft.ts";
import { RpcConnection } from "./connection.ts";
import type { RpcConnectionOwner } from "./connection-owner.ts";
import { RpcConnectionTable } from "./connection-table.ts";
import { DeadlineScheduler } from "./deadlines.ts";
import { Dialer } from "./dialer.ts";
import { HandshakePacer } from "./handshake-pacer.ts";
import { type HeartbeatReceiver, HeartbeatSender } from "./heartbeats.ts";
import { type ConnectionPurpose, type HelloMessage, validatePeerHello } from "./hello.ts";
import * as limits from "./limits.ts";
import { PROTOCOL_ERROR_LOG_INTERVAL_MS, PROTOCOL_ERROR_LOG_MAX_HOSTS } from "./limits.ts";
import { createRpcMetrics, type RpcMetrics } from "./metrics.ts";
import type { RpcCallOptions, RpcOptions, RpcTarget } from "./options.ts";
import { describeOutdatedAgent, OutdatedServers } from "./outdated-servers.ts";
import { PeerRegistry } from "./peers.ts";
import { checkRequestFields } from "./request-versions.ts";
import { snapshotRestoreResponseSchema } from "./requests.ts";
import {
  mayRequestCertificate,
  type PeerAuthorizer,
  PLAINTEXT_RPC_CONFIG,
  type RpcPeer,
  type RpcTlsConfig,
  verifyIncomingPeer,
} from "./security.ts";
import {
  CERTIFICATE_SIGN_TIMEOUT_MS,
  type CertificateSigner,
  decodeSigningRequest,
  SIGN_CERTIFICATE_METHOD,
  type SignedCertificate,
  type SigningRequest,
} from "./signing.ts";

/**
 * The RPC transport. Carries calls in both directions and Raft messages (it implements
 * `RaftTransport`) over a single connection per pair of servers, regardless of which one dialed.
 *
 * See `RpcConnection` for the errors that calls reject with.
 */
export class RpcTransport implements AsyncDisposable {
  readonly heartbeats: HeartbeatSender;
  readonly outdatedServers: OutdatedServers;
  /** Called when the limit for one host refuses a connection. */
  onRefusal: ((detail: string) => void) | undefined;
  readonly #options: RpcOptions;
  readonly #scope = new Scope();
  readonly #logger: Logger;
  readonly #metrics: RpcMetrics;
  readonly #protocolErrors: ProtocolErrorLog;
  readonly #deadlines: DeadlineScheduler;
  readonly #peers: PeerRegistry;
  readonly #links: RpcConnectionTable;
  readonly #dialer: Dialer;
  readonly #handshakes: HandshakePacer;
  readonly #host: RpcConnectionOwner<RpcConnection>;
  #address = "";
  #isDraining = false;
  #security: RpcTlsConfig;
  #signer: CertificateSigner = () =>
    Promise.reject(new KvorumError("permission-denied", "This agent does not issue certificates"));
  #encoded:
    | { readonly message: unknown; readonly isCompact: boolean; readonly bytes: Uint8Array }
    | undefined;
  #handler: RpcBackend | undefined;
  #externalHandler: ((peer: RpcPeer) => RpcBackend) | undefined;
  #guard: PeerAuthorizer | undefined;
  #raft:
    | {
        readonly handler: (from: NodeId, message: unknown) => void;
        readonly onUnreachable: (id: NodeId) => void;
      }
    | undefined;

  private constructor(options: RpcOptions) {
    const { platform } = options;
    this.#options = options;
    this.#logger = platform.log.logger.named("rpc");
    this.#metrics = createRpcMetrics(platform.metrics);
    this.#protocolErrors = new ProtocolErrorLog(platform.clock, this.#logger);
    this.#deadlines = new DeadlineScheduler(platform.clock);
    this.#handshakes = new HandshakePacer(platform.clock, this.#deadlines);
    this.heartbeats = new HeartbeatSender(platform.clock, this.#deadlines);
    this.outdatedServers = new OutdatedServers(platform.clock, this.#logger);
    this.#links = new RpcConnectionTable(options.maxConnectionsPerHost ?? 0, this.#metrics);
    this.#dialer = new Dialer(options, (connection, to) => {
      const link = new RpcConnection(this.#host, connection, to);
      this.#links.dialed(link);
      return link;
    });
    this.#peers = new PeerRegistry(options.id, {
      dial: (address) =>
        this.#dialer.dial({ address, purpose: this.#purpose, datacenter: options.datacenter }),
      after: (ms, run) => platform.clock.after(ms, run),
      random: (below) => platform.random.int(below),
      unreachable: (id) => this.#raft?.onUnreachable(id),
      dropped: () => this.#metrics.raftDropped.add(1),
    });
    this.#security = options.security ?? PLAINTEXT_RPC_CONFIG;
    const security = (): RpcTlsConfig => this.#security;
    this.#host = {
      get security() {
        return security();
      },
      admission: options.admission,
      paceHandshake: (remote, start) => this.#paceHandshake(remote, start),
      insecure: (remote, reason) => this.#onTlsRejected(remote, reason),
      helloTimeoutMs: options.helloTimeoutMs || limits.HELLO_TIMEOUT_MS,
      clock: platform.clock,
      deadlines: this.#deadlines,
      heartbeats: this.heartbeats,
      logger: this.#logger,
      metrics: this.#metrics,
      self: (purpose) => ({ ...this.self, purpose }),
      handler: (link) => this.#getHandler(link),
      isDraining: () => this.#isDraining,
      refuse: (hello, link) => this.#validatePeer(hello, link),
      sign: async (request, caller) => this.#signer(decodeSigningRequest(request), caller),
      opened: (link, hello) => this.#opened(link, hello),
      closed: (link, error) => this.#closed(link, error),
      unreadable: (remote, reason) => this.#protocolErrors.report(remote, reason),
      raft: (from, message) => {
        this.#metrics.raftHandoff.add(1);
        this.#raft?.handler(from, message);
      },
      onAddressBook: (entries) => this.#peers.handleRelayedAddresses(entries),
    };
  }

  /**
   * Starts the transport. Rejects with code `unavailable` if the address is in use or not local.
   */
  static async start(options: RpcOptions): Promise<RpcTransport> {
    const rpc = new RpcTransport(options);
    rpc.#open(
      options.bind === ""
        ? undefined
        : await options.platform.network.listen(options.bind, (connection) =>
            rpc.#accept(connection),
          ),
    );
    return rpc;
  }

  /** The advertised `ip:port`. */
  get address(): string {
    return this.#address;
  }

  get self(): HelloMessage {
    const { id, name, datacenter } = this.#options;
    return { purpose: this.#purpose, id, name, datacenter, address: this.#address };
  }

  get #purpose(): ConnectionPurpose {
    return this.#options.bind === "" ? "client" : "cluster";
  }

  get addressBook(): AddressBook {
    return this.#peers.addressBook;
  }

  /** The deadline scheduler for this server's calls. Other components may share it. */
  get deadlines(): DeadlineScheduler {
    return this.#deadlines;
  }

  /**
   * Starts serving calls. `handler` serves this cluster's servers, and `externalHandler` returns
   * the backend for a client or another datacenter, to which it must apply `restrict`. Calls that
   * arrive before this method is called fail with code `no-leader`.
   */
  serve(
    handler: RpcBackend,
    externalHandler = (peer: RpcPeer) => this.restrict(handler, peer),
  ): void {
    this.#handler = handler;
    this.#externalHandler = externalHandler;
  }

  /**
   * Refuses new large reads, which makes their callers try another server, and waits for those that
   * have begun, for up to `STREAM_DRAIN_TIMEOUT_MS`. A caller cannot retry after the first page.
   */
  async drainStreams(): Promise<void> {
    this.#isDraining = true;
    const { clock } = this.#options.platform;
    const deadline = clock.now() + limits.STREAM_DRAIN_TIMEOUT_MS;
    while ([...this.#links.all()].some((link) => link.isStreaming) && clock.now() < deadline)
      await sleepUnlessAborted(clock, limits.STREAM_DRAIN_POLL_MS);
  }

  /** Sets the `PeerAuthorizer` that authorizes all subsequent handshakes and calls. */
  guard(guard: PeerAuthorizer): void {
    this.#guard = guard;
  }

  /** Limits a backend to the calls that the guard allows a client agent. */
  restrict(backend: RpcBackend, peer: RpcPeer): RpcBackend {
    if (this.#guard === undefined || peer.hello.purpose !== "client") return backend;
    return this.#guard.restrict(backend, peer);
  }

  /** Closes the connections to the matching peers. Calls in flight on them fail. */
  disconnect(matches: (peer: RpcPeer) => boolean, reason: string): void {
    for (const link of this.#links.all())
      if (link.hello !== undefined && matches({ hello: link.hello, certificate: link.peer }))
        link.fail(new KvorumError("unavailable", reason));
  }

  #getHandler({ purpose, hello, peer }: RpcConnection): RpcBackend | undefined {
    if (purpose === "cluster") return this.#handler;
    return hello && this.#externalHandler?.({ hello, certificate: peer });
  }

  receive(
    handler: (from: NodeId, message: unknown) => void,
    onUnreachable: (id: NodeId) => void,
  ): void {
    this.#raft = { handler, onUnreachable };
  }

  send(to: NodeId, address: string, message: unknown): void {
    if (this.#scope.closed) return;
    const peer = this.#peers.configured(to, address);
    peer.send(this.#encode(message, peer.link?.isCompact === true));
  }

  /** Encodes a Raft message, caching the last one because Raft sends it to several servers. */
  #encode(message: unknown, isCompact: boolean): Uint8Array {
    const last = this.#encoded;
    if (last !== undefined && last.message === message && last.isCompact === isCompact)
      return last.bytes;
    const bytes = encodeMsgpack(isCompact ? packRaftMessage(message as WireMessage) : message);
    this.#encoded = { message, isCompact, bytes };
    return bytes;
  }

  /** Returns why a server cannot be reached, if the last attempt to connect has failed. */
  getDialError(id: NodeId): string | undefined {
    return this.#peers.find(id)?.lastError;
  }

  /** Reports whether a server runs, but has another gossip key. */
  hasOtherKey(id: NodeId): boolean {
    return this.#peers.find(id)?.hasOtherKey === true;
  }

  /** Reports whether the last dial of a server failed because its certificate did not verify. */
  isUntrusted(id: NodeId): boolean {
    return this.#peers.find(id)?.isUntrusted === true;
  }

  measureLink(id: NodeId): LinkQuality | undefined {
    return this.#peers.find(id)?.link?.measureLink();
  }

  /** Tells the other servers why this one is about to stop, so that `status` can say so. */
  announceDiskFailure(): void {
    for (const link of this.#links.all())
      if (link.hello !== undefined && link.purpose === "cluster") link.announceDiskFailure();
  }

  /** Reports whether there is an open connection to the server. */
  connectedTo(id: NodeId): boolean {
    return this.#peers.find(id)?.link !== undefined;
  }

  /**
   * Connects to a previously known server so that it learns this server's current address. Failures
   * are only logged.
   */
  contact(id: NodeId, address: string): void {
    if (id === this.#options.id || this.#scope.closed) return;
    runInBackground(this.#peers.configured(id, address).connected(), (error) =>
      this.#logger.debug("Failed to contact server", { id, error }),
    );
  }

  /** Records a server's address from gossip, and redials immediately if it is new. */
  located(id: NodeId, address: string): void {
    if (id === this.#options.id || this.#scope.closed) return;
    this.#peers.located(id, address);
  }

  async call<M extends MethodName>(
    to: RpcTarget,
    method: M,
    request: MethodRequest<M>,
    options: RpcCallOptions = {},
  ): Promise<MethodResponse<M>> {
    const found = this.#getLink(to);
    const link = found instanceof RpcConnection ? found : await waitForLink(found, options);
    if (link.logVersion < LOG_VERSION) checkRequestFields(method, request, link.logVersion);
    // Responses are not validated. The servers of a cluster already trust each other's log entries,
    // so they also trust each other's responses.
    const timeoutMs =
      options.timeoutMs ??
      RPC_METHODS[method].timeoutMs + WAIT_TIMEOUT_FACTOR * (options.waitMs ?? 0);
    const response = await link.call(method, request, { timeoutMs, onCancel: options.onCancel });
    const more = getMorePages(response);
    if (more === undefined || !isPagedMethod(method) || acceptsPages(request))
      return response as MethodResponse<M>;
    options.onCancel?.(() => more[Symbol.dispose]());
    return (await gatherPages(method, response as object)) as MethodResponse<M>;
  }

  /** Returns the receiver of a server's heartbeats, if a connection to it is open. */
  findHeartbeats(address: string, datacenter: string): HeartbeatReceiver | undefined {
    return this.#links.find(address, this.#getPurpose(datacenter))?.heartbeats;
  }

  async saveSnapshot(
    to: RpcTarget,
    request: StreamingRpcMethods["Snapshot.Save"]["request"],
    onCancel?: (cancel: () => void) => void,
  ): Promise<StreamingRpcMethods["Snapshot.Save"]["response"]> {
    return (await this.#getLink(to)).download(request, onCancel);
  }

  async restoreSnapshot(
    to: RpcTarget,
    request: StreamingRpcMethods["Snapshot.Restore"]["request"],
    onCancel?: (cancel: () => void) => void,
  ): Promise<StreamingRpcMethods["Snapshot.Restore"]["response"]> {
    const { body, ...rest } = request;
    const response = await (await this.#getLink(to)).upload(rest, body, onCancel);
    return snapshotRestoreResponseSchema(response, "response");
  }

  /**
   * Sets the handler for certificate signing requests. Signing requests are rejected until a
   * handler is set.
   */
  signCertificates(signer: CertificateSigner): void {
    this.#signer = signer;
  }

  /**
   * Requests a certificate for this agent. Rejects with code `permission-denied` if the server does
   * not issue one.
   */
  async requestCertificate(
    address: string,
    request: string,
    introduction?: SigningRequest["introduction"],
  ): Promise<SignedCertificate> {
    const link = await this.#getLink({ address });
    const signingRequest = {
      request,
      agentId: this.#options.id,
      ...(introduction === undefined ? {} : { introduction }),
    } satisfies SigningRequest;
    return (await link.call(SIGN_CERTIFICATE_METHOD, signingRequest, {
      timeoutMs: CERTIFICATE_SIGN_TIMEOUT_MS,
      onCancel: undefined,
    })) as SignedCertificate;
  }

  /** Connects to an address and returns the server's hello. */
  async greet(address: string): Promise<HelloMessage> {
    const hello = (await this.#getLink({ address })).hello;
    if (hello === undefined)
      throw new KvorumError("unavailable", `Cannot reach server at ${address}`);
    return hello;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scope[Symbol.asyncDispose]();
  }

  #open(listener?: Listener): void {
    this.#scope.use(this.#deadlines);
    if (listener !== undefined) {
      const { advertise } = this.#options;
      this.#address = advertise.endsWith(":0")
        ? advertise.slice(0, -1) + listener.address.slice(listener.address.lastIndexOf(":") + 1)
        : advertise;
      this.#scope.use(listener);
    }
    this.#scope.defer(() => {
      this.#peers.close();
      this.#links.fail(new KvorumError("unavailable", "Server is closing"));
    });
  }

  #getPurpose(datacenter: string): ConnectionPurpose {
    return datacenter === this.#options.datacenter ? this.#purpose : "datacenter";
  }

  #getLink(to: RpcTarget): RpcConnection | Promise<RpcConnection> {
    if (this.#scope.closed)
      return Promise.reject(new KvorumError("unavailable", "Server is closing"));
    if ("id" in to) return this.#peers.configured(to.id, to.address).connected();
    const { address, datacenter = this.#options.datacenter } = to;
    const purpose = this.#getPurpose(datacenter);
    return (
      this.#links.find(address, purpose) ?? this.#dialer.shared({ address, purpose, datacenter })
    );
  }

  /**
   * Changes the per-host connection limit, where 0 means unlimited. Existing connections stay open.
   */
  limitConnections(maxPerHost: number): void {
    this.#links.setHostLimit(maxPerHost);
  }

  /** Makes a client spread its dials of a failed server over a time that grows with its pool. */
  spreadRedials(countMembers: () => number): void {
    this.#dialer.countMembers = countMembers;
  }

  /**
   * Applies new TLS settings and opens a replacement for each open connection. Each old connection
   * closes once its pending calls have completed.
   */
  secure(security: RpcTlsConfig): void {
    this.#security = security;
    for (const link of this.#links.all())
      if (link.hello !== undefined && link.usable) this.#replace(link, link.hello);
  }

  /**
   * Applies a change of the pre-shared keys. Connections that proved a removed key close at once.
   * Those that this agent dialed with a key that it no longer offers are replaced gracefully.
   */
  applyKeyChange(): void {
    const { admission } = this.#options;
    const accepted = admission?.getAcceptedKeys()?.keys ?? [];
    for (const link of this.#links.all()) {
      const { hello, dialed, peer } = link;
      if (peer?.keyId === undefined) continue;
      const offered = dialed && admission?.selectKey(dialed)?.keys[0];
      if (!accepted.some(({ id }) => id === peer.keyId))
        link.fail(new KvorumError("unavailable", "The gossip key of this connection was removed"));
      else if (hello && link.usable && offered && offered.id !== peer.keyId)
        this.#replace(link, hello);
    }
  }

  #replace(link: RpcConnection, hello: HelloMessage): void {
    const address = link.dialed?.address ?? (link.purpose === "cluster" ? hello.address : "");
    if (address === "") {
      // This server cannot open a replacement connection, because it has no address for the peer.
      // If the existing connection violates the new TLS settings, close it gracefully so that the
      // peer reconnects.
      if (verifyIncomingPeer(this.#security, link.peer, hello) !== undefined) link.retire();
      return;
    }
    runInBackground(
      this.#dialer
        .dial({ address, purpose: link.purpose, datacenter: hello.datacenter })
        .then(() => link.retire()),
      (error) =>
        this.#logger.warn("Failed to open a replacement connection; keeping the existing one", {
          remote: link.remote,
          error,
        }),
    );
  }

  #onTlsRejected(remote: string, reason: string): void {
    this.#metrics.refusedTls.add(1);
    this.#protocolErrors.report(remote, reason);
  }

  #accept(connection: Connection): ConnectionHandlers {
    const link = new RpcConnection(this.#host, connection, undefined);
    this.#handshakes.recordAccept();
    const full = this.#links.accepted(link);
    const isFull = full === "all" && !this.addressBook.hasServerAt(connection.remote);
    if (full === "host") {
      this.#protocolErrors.report(connection.remote, "rpc_max_conns_per_client exceeded");
      this.onRefusal?.(`${connection.remote} exceeds limits.rpc_max_conns_per_client`);
      link.fail(new KvorumError("unavailable", "Too many connections from this client"));
    } else if (isFull) {
      const reason = `This server has its maximum of ${limits.MAX_RPC_CONNECTIONS} connections`;
      this.#protocolErrors.report(connection.remote, reason);
      link.fail(new KvorumError("unavailable", reason));
    } else if (this.#scope.closed) link.fail(new KvorumError("unavailable", "Server is closing"));
    return link.handlers;
  }

  /** Starts the handshake of a server at once, so that Raft never waits behind client agents. */
  #paceHandshake(remote: string, start: () => void): Disposable | undefined {
    if (!this.addressBook.hasServerAt(remote)) return this.#handshakes.enqueue(start);
    start();
    return undefined;
  }

  #validatePeer(hello: HelloMessage, link: RpcConnection): string | undefined {
    // A dial can complete after the transport has closed.
    if (this.#scope.closed) return "Server is closing";
    const helloError = validatePeerHello(this.#options, hello, link.dialed?.purpose);
    if (helloError !== undefined) return helloError;
    const refusal = this.#authenticate(link, hello);
    if (refusal === undefined) {
      const rejection = this.#guard?.reject({ hello, certificate: link.peer });
      if (rejection !== undefined) return rejection;
      if ((link.dialed ?? hello).purpose === "cluster")
        return this.outdatedServers.check(hello, link.isOutdated);
      return link.isOutdated ? describeOutdatedAgent(hello) : undefined;
    }
    if (mayRequestCertificate(this.#security, link.peer, hello)) {
      link.restrict(refusal);
      return undefined;
    }
    this.#onTlsRejected(link.remote, refusal);
    return refusal;
  }

  /** Returns why a peer has not shown that it belongs to the cluster, or `undefined` if it has. */
  #authenticate({ dialed, peer, remote }: RpcConnection, hello: HelloMessage): string | undefined {
    const isIncoming = dialed === undefined;
    const { purpose } = dialed ?? hello;
    const request = { hello, certificate: peer, remote, purpose, isIncoming };
    return (
      (isIncoming ? verifyIncomingPeer(this.#security, peer, hello) : undefined) ??
      this.#options.admission?.findRefusal(request)
    );
  }

  #opened(link: RpcConnection, hello: HelloMessage): void {
    this.#links.opened(link);
    if (link.purpose !== "cluster") {
      this.#dialer.opened(link);
      return;
    }
    const moved = this.#peers.attach(link, hello);
    this.#dialer.opened(link);
    link.sendAddressBook(this.#peers.addressBook.listAnnounced());
    // Relay a new or changed address immediately, so that any two servers can find each other
    // through a third.
    if (moved)
      for (const other of this.#links.all())
        if (
          other !== link &&
          other.hello !== undefined &&
          other.purpose === "cluster" &&
          !other.closed
        )
          other.sendAddressBook([[hello.id, hello.address]]);
  }

  #closed(link: RpcConnection, error: Error | undefined): void {
    this.#links.closed(link);
    this.#dialer.closed(link, error);
    if (link.hello !== undefined && link.purpose === "cluster")
      this.#peers.detach(link, link.hello.id);
  }
}

/** Waits for a connection. A cancellation ends the wait, but not the dial, which calls share. */
function waitForLink(
  dial: Promise<RpcConnection>,
  { onCancel }: RpcCallOptions,
): Promise<RpcConnection> {
  return new Promise((resolve, reject) => {
    dial.then(resolve, reject);
    onCancel?.(() => reject(new CancelledError()));
  });
}

/**
 * Logs connections from peers that use another protocol, such as Consul agents in the same gossip
 * pool. Logging is rate-limited per host, because such peers reconnect repeatedly.
 */
class ProtocolErrorLog {
  readonly #clock: Pick<Clock, "now">;
  readonly #logger: Logger;
  readonly #lastLoggedAt = new Map<string, number>();

  constructor(clock: Pick<Clock, "now">, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  report(remote: string, reason: string): void {
    const host = remote.slice(0, remote.lastIndexOf(":"));
    const now = this.#clock.now();
    if (
      now - (this.#lastLoggedAt.get(host) ?? Number.NEGATIVE_INFINITY) <
      PROTOCOL_ERROR_LOG_INTERVAL_MS
    ) {
      this.#logger.debug("Connection closed", { remote, error: reason }, { isEvidence: true });
      return;
    }
    if (this.#lastLoggedAt.size >= PROTOCOL_ERROR_LOG_MAX_HOSTS) this.#lastLoggedAt.clear();
    this.#lastLoggedAt.set(host, now);
    this.#logger.warn("Connection closed", { remote, error: reason });
  }
}
