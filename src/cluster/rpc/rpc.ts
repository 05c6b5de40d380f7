import type { Connection, ConnectionHandlers, Listener, Logger } from "../../lib/platform/index.ts";
import { inBackground } from "../../lib/util/background.ts";
import { KvorumError, messageOf } from "../../lib/util/errors.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import { encodeMsgpack } from "../../lib/util/msgpack.ts";
import { Scope } from "../../lib/util/scope.ts";
import { type Backend, METHODS, type MethodName, type RequestOf, type ResponseOf, type Streams } from "../../model/index.ts";
import type { AddressBook } from "./address-book.ts";
import { Deadlines } from "./deadlines.ts";
import { Dialer } from "./dialer.ts";
import { ForeignCallers } from "./foreign-callers.ts";
import { type Hello, type Purpose, strangerFault } from "./hello.ts";
import * as limits from "./limits.ts";
import { Link } from "./link.ts";
import type { LinkHost } from "./link-host.ts";
import { LinkTable } from "./link-table.ts";
import { type RpcMeters, rpcMeters } from "./meters.ts";
import type { Callee, RpcCallOptions, RpcOptions } from "./options.ts";
import { Peers } from "./peers.ts";
import { callerFault, mayAskForCertificate, type PeerGuard, PLAIN, type RpcPeer, type RpcSecurity } from "./security.ts";
import { type CertificateSigner, decodeSigningRequest, SIGN_CERTIFICATE, type SignedCertificate, type SigningRequest, signTimeoutMs } from "./signing.ts";

/**
 * The server port: takes calls of other servers and calls them, and carries raft's messages (raft's `RaftTransport`),
 * all on one connection between two servers, whichever of them made it.
 *
 * Errors of calls: see `Link`.
 */
export class Rpc implements AsyncDisposable {
  readonly #options: RpcOptions;
  readonly #scope = new Scope();
  readonly #logger: Logger;
  readonly #meters: RpcMeters;
  readonly #foreignCallers: ForeignCallers;
  readonly #deadlines: Deadlines;
  readonly #peers: Peers;
  readonly #links: LinkTable;
  readonly #dialer: Dialer;
  readonly #host: LinkHost<Link>;
  #address = "";
  #security: RpcSecurity;
  #signer: CertificateSigner = () => Promise.reject(new KvorumError("permission-denied", "No certificates are given here"));
  #encoded: { readonly message: unknown; readonly bytes: Uint8Array } | undefined;
  #handler: Backend | undefined;
  #guests: Backend | undefined;
  #guard: PeerGuard | undefined;
  #raft: { readonly handler: (from: NodeId, message: unknown) => void; readonly onUnreachable: (id: NodeId) => void } | undefined;

  private constructor(options: RpcOptions) {
    const { platform } = options;
    this.#options = options;
    this.#logger = platform.log.logger.named("rpc");
    this.#meters = rpcMeters(platform.metrics);
    this.#foreignCallers = new ForeignCallers(platform.clock, this.#logger);
    this.#deadlines = new Deadlines(platform.clock);
    this.#links = new LinkTable(options.maxConnectionsPerHost ?? 0, this.#meters);
    this.#dialer = new Dialer(platform.network, (connection, to) => {
      const link = new Link(this.#host, connection, to);
      this.#links.dialed(link);
      return link;
    });
    this.#peers = new Peers(options.id, {
      dial: (address) => this.#dialer.dial({ address, purpose: this.#purpose, datacenter: options.datacenter }),
      after: (ms, run) => platform.clock.after(ms, run),
      random: (below) => platform.random.int(below),
      unreachable: (id) => this.#raft?.onUnreachable(id),
      dropped: () => this.#meters.raftDropped.add(1),
    });
    this.#security = options.security ?? PLAIN;
    const security = (): RpcSecurity => this.#security;
    this.#host = {
      get security() {
        return security();
      },
      insecure: (remote, why) => this.#insecure(remote, why),
      helloTimeoutMs: options.helloTimeoutMs || limits.helloTimeoutMs,
      clock: platform.clock,
      deadlines: this.#deadlines,
      logger: this.#logger,
      meters: this.#meters,
      self: (purpose) => ({ ...this.self, purpose }),
      handler: (link) => this.#handlerFor(link),
      refuse: (hello, link) => this.#refuse(hello, link),
      sign: async (request, caller) => this.#signer(decodeSigningRequest(request), caller),
      opened: (link, hello) => this.#opened(link, hello),
      closed: (link, error) => this.#closed(link, error),
      unreadable: (remote, why) => this.#foreignCallers.complain(remote, why),
      raft: (from, message) => {
        this.#meters.raftHandoff.add(1);
        this.#raft?.handler(from, message);
      },
      book: (entries) => this.#peers.heard(entries),
    };
  }

  /** Rejects with `unavailable` when the address is taken or not ours. */
  static async start(options: RpcOptions): Promise<Rpc> {
    const rpc = new Rpc(options);
    rpc.#open(options.bind === "" ? undefined : await options.platform.network.listen(options.bind, (connection) => rpc.#accept(connection)));
    return rpc;
  }

  /** `ip:port` that others are told. */
  get address(): string {
    return this.#address;
  }

  get self(): Hello {
    const { id, name, datacenter } = this.#options;
    return { purpose: this.#purpose, id, name, datacenter, address: this.#address };
  }

  get #purpose(): Purpose {
    return this.#options.bind === "" ? "client" : "cluster";
  }

  get book(): AddressBook {
    return this.#peers.book;
  }

  /** Deadlines of this server's calls; others may share the timer. */
  get deadlines(): Deadlines {
    return this.#deadlines;
  }

  /** Sets who answers calls of servers, and of clients and other datacenters; before that they are refused with `no-leader`. */
  serve(handler: Backend, guests: Backend = handler): void {
    this.#handler = handler;
    this.#guests = guests;
  }

  /** Applies the guard to all further handshakes and calls. */
  guard(guard: PeerGuard): void {
    this.#guard = guard;
  }

  /** Closes the connections to the matching peers. Calls in flight on them fail. */
  disconnect(matches: (peer: RpcPeer) => boolean, reason: string): void {
    for (const link of this.#links.all())
      if (link.hello !== undefined && matches({ hello: link.hello, certificate: link.peer })) link.fail(new KvorumError("unavailable", reason));
  }

  #handlerFor({ purpose, hello, peer }: Link): Backend | undefined {
    if (purpose === "cluster") return this.#handler;
    if (this.#guests === undefined || this.#guard === undefined || hello?.purpose !== "client") return this.#guests;
    return this.#guard.restrict(this.#guests, { hello, certificate: peer });
  }

  receive(handler: (from: NodeId, message: unknown) => void, onUnreachable: (id: NodeId) => void): void {
    this.#raft = { handler, onUnreachable };
  }

  send(to: NodeId, address: string, message: unknown): void {
    if (this.#scope.closed) return;
    this.#peers.configured(to, address).send(this.#encode(message));
  }

  /** Raft sends one message to several servers: it is encoded once. */
  #encode(message: unknown): Uint8Array {
    const last = this.#encoded;
    if (last !== undefined && last.message === message) return last.bytes;
    const bytes = encodeMsgpack(message);
    this.#encoded = { message, bytes };
    return bytes;
  }

  /** Whether there is a connection to this server now. */
  connectedTo(id: NodeId): boolean {
    return this.#peers.find(id)?.link !== undefined;
  }

  /** Connects to a server that was known once, so that it learns where this one is now. Failure is only logged. */
  contact(id: NodeId, address: string): void {
    if (id === this.#options.id || this.#scope.closed) return;
    inBackground(this.#peers.configured(id, address).connected(), (error) => this.#logger.debug("Server not reached", { id, error: messageOf(error) }));
  }

  /** The pool of members says where a server is. Whoever waits for it tries there at once. */
  located(id: NodeId, address: string): void {
    if (id === this.#options.id || this.#scope.closed) return;
    this.#peers.located(id, address);
  }

  async call<M extends MethodName>(to: Callee, method: M, request: RequestOf<M>, options: RpcCallOptions = {}): Promise<ResponseOf<M>> {
    const link = await this.#linkTo(to);
    // Servers of one cluster trust each other's answers as they trust each other's log entries.
    const timeoutMs = options.timeoutMs ?? METHODS[method].timeoutMs + 1.1 * (options.waitMs ?? 0);
    return (await link.call(method, request, { timeoutMs, onCancel: options.onCancel })) as ResponseOf<M>;
  }

  async saveSnapshot(to: Callee, request: Streams["Snapshot.Save"]["request"]): Promise<Streams["Snapshot.Save"]["response"]> {
    return (await this.#linkTo(to)).download(request);
  }

  async restoreSnapshot(to: Callee, request: Streams["Snapshot.Restore"]["request"]): Promise<void> {
    const { body, ...rest } = request;
    await (await this.#linkTo(to)).upload(rest, body);
  }

  /** Sets who signs certificates for agents that ask for one; before that nobody does. */
  signCertificates(signer: CertificateSigner): void {
    this.#signer = signer;
  }

  /** Asks a server for a certificate of this agent. Rejects with `permission-denied` where it gives none. */
  async requestCertificate(address: string, request: string, introduction?: SigningRequest["introduction"]): Promise<SignedCertificate> {
    const link = await this.#linkTo({ address });
    const asked = { request, agentId: this.#options.id, ...(introduction === undefined ? {} : { introduction }) } satisfies SigningRequest;
    return (await link.call(SIGN_CERTIFICATE, asked, { timeoutMs: signTimeoutMs, onCancel: undefined })) as SignedCertificate;
  }

  /** Who is at this address. */
  async greet(address: string): Promise<Hello> {
    const hello = (await this.#linkTo({ address })).hello;
    if (hello === undefined) throw new KvorumError("unavailable", `Cannot reach server at ${address}`);
    return hello;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scope[Symbol.asyncDispose]();
  }

  #open(listener?: Listener): void {
    this.#scope.use(this.#deadlines);
    if (listener !== undefined) {
      const { advertise } = this.#options;
      this.#address = advertise.endsWith(":0") ? advertise.slice(0, -1) + listener.address.slice(listener.address.lastIndexOf(":") + 1) : advertise;
      this.#scope.use(listener);
    }
    this.#scope.defer(() => {
      this.#peers.close();
      this.#links.fail(new KvorumError("unavailable", "Server is closing"));
    });
  }

  #linkTo(to: Callee): Promise<Link> {
    if (this.#scope.closed) return Promise.reject(new KvorumError("unavailable", "Server is closing"));
    if ("id" in to) return this.#peers.configured(to.id, to.address).connected();
    const { address, datacenter = this.#options.datacenter } = to;
    const purpose = datacenter === this.#options.datacenter ? this.#purpose : "datacenter";
    const link = this.#links.find(address, purpose);
    return link === undefined ? this.#dialer.shared({ address, purpose, datacenter }) : Promise.resolve(link);
  }

  /** Another limit for connections of one host from now on; those that are open stay. 0: none. */
  limitConnections(maxPerHost: number): void {
    this.#links.limit(maxPerHost);
  }

  /** Other certificates and rules from now on. Connections that are open are replaced by new ones, and end when their calls have been answered. */
  secure(security: RpcSecurity): void {
    this.#security = security;
    for (const link of this.#links.all()) if (link.hello !== undefined && link.usable) this.#replace(link, link.hello);
  }

  #replace(link: Link, hello: Hello): void {
    const address = link.dialed?.address ?? (link.purpose === "cluster" ? hello.address : "");
    if (address === "") {
      // Whoever called may call again, if it can.
      if (callerFault(this.#security, link.peer, hello) !== undefined) link.retire();
      return;
    }
    inBackground(
      this.#dialer.dial({ address, purpose: link.purpose, datacenter: hello.datacenter }).then(() => link.retire()),
      (error) => this.#logger.warn("Connection stays as it was: no new one can be made", { remote: link.remote, error: messageOf(error) }),
    );
  }

  #insecure(remote: string, why: string): void {
    this.#meters.refusedTls.add(1);
    this.#foreignCallers.complain(remote, why);
  }

  #accept(connection: Connection): ConnectionHandlers {
    const link = new Link(this.#host, connection, undefined);
    const full = this.#links.accepted(link);
    if (full === "host") {
      this.#foreignCallers.complain(connection.remote, "rpc_max_conns_per_client exceeded");
      link.fail(new KvorumError("unavailable", "Too many connections of one client"));
    } else if (full === "all" || this.#scope.closed) link.fail(new KvorumError("unavailable", "Too many connections"));
    return link.handlers;
  }

  #refuse(hello: Hello, link: Link): string | undefined {
    const stranger = strangerFault(this.#options, hello, link.dialed?.purpose);
    if (stranger !== undefined) return stranger;
    const fault = link.dialed === undefined ? callerFault(this.#security, link.peer, hello) : undefined;
    if (fault === undefined) return this.#guard?.reject({ hello, certificate: link.peer });
    if (mayAskForCertificate(this.#security, link.peer, hello)) {
      link.restrict(fault);
      return undefined;
    }
    this.#insecure(link.remote, fault);
    return fault;
  }

  #opened(link: Link, hello: Hello): void {
    this.#links.count();
    if (link.purpose !== "cluster") {
      this.#dialer.opened(link);
      return;
    }
    const moved = this.#peers.attach(link, hello);
    this.#dialer.opened(link);
    link.sendBook(this.#peers.book.hearsay());
    // The others hear at once of a server that is new or has moved, so that any two find each other through a third.
    if (moved)
      for (const other of this.#links.all())
        if (other !== link && other.hello !== undefined && other.purpose === "cluster" && !other.closed) other.sendBook([[hello.id, hello.address]]);
  }

  #closed(link: Link, error: Error | undefined): void {
    this.#links.closed(link);
    this.#dialer.closed(link, error);
    if (link.hello !== undefined && link.purpose === "cluster") this.#peers.detach(link, link.hello.id);
  }
}
