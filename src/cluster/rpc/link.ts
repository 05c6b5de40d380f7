import type { Connection, ConnectionHandlers, TlsPeer } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import { decodeMsgpack, encodeMsgpack } from "../../lib/util/msgpack.ts";
import type { MethodName, Streams } from "../../model/index.ts";
import { type CallOptions, Calls, refusalOf } from "./calls.ts";
import type { Deadline } from "./deadlines.ts";
import { asList, dispatch, dispatchData, type Ends } from "./dispatch.ts";
import { FRAME, FrameReader } from "./frames.ts";
import { decodeHello, encodeHello, type Hello, type Purpose, refuseConsul } from "./hello.ts";
import * as limits from "./limits.ts";
import type { Dialed, LinkHost } from "./link-host.ts";
import { Outbox } from "./outbox.ts";
import { ConnectionLostError } from "./remote-error.ts";
import { ReplyReader } from "./replies.ts";
import { Retirement } from "./retirement.ts";
import { serverFault, serverName, TLS_REQUIRED } from "./security.ts";
import { Serving } from "./serving.ts";
import type { SIGN_CERTIFICATE } from "./signing.ts";

/** First byte of a TLS connection (RFC 8446 §5.1). Ours begin with the length of a hello, whose first byte is 0. */
const TLS_HANDSHAKE = 0x16;

/**
 * One connection between two servers, or a client and a server: the handshake, then calls, streams and raft messages in both directions.
 *
 * Errors of calls: those of the other server, with their code and text; `unavailable` when nothing was sent;
 * `leadership-lost` with the text `EOF` when the connection broke on the way; `timeout`.
 */
export class Link {
  /** Where this end called; `undefined` when the other end did. */
  readonly dialed: Dialed | undefined;
  readonly remote: string;
  readonly #host: LinkHost<Link>;
  readonly #connection: Connection;
  readonly #outbox: Outbox;
  readonly #reader: FrameReader;
  readonly #calls: Calls;
  readonly #serving: Serving;
  readonly #ends: Ends;
  readonly #retirement: Retirement;
  readonly #replies = new ReplyReader();
  #hello: Hello | undefined;
  #begun = false;
  #securing = false;
  #peer: TlsPeer | undefined;
  #restriction: string | undefined;
  #lastHeard: number;
  #watch: Deadline | undefined;
  #closed = false;
  #reason: Error | undefined;

  constructor(host: LinkHost<Link>, connection: Connection, dialed: Dialed | undefined) {
    const { meters, logger } = host;
    const { remote } = connection;
    this.#host = host;
    this.#connection = connection;
    this.dialed = dialed;
    this.remote = remote;
    this.#outbox = new Outbox(connection);
    this.#reader = new FrameReader(limits.maxHelloBytes, (kind, body) => this.#frame(kind, body));
    this.#calls = new Calls(this.#outbox, host.deadlines);
    this.#serving = new Serving({
      outbox: this.#outbox,
      meters,
      logger,
      remote,
      handler: () => host.handler(this),
      restriction: () => this.#restriction,
      sign: (request) => host.sign(request, this.#peer),
      fail: (error) => this.fail(error),
    });
    this.#retirement = new Retirement({
      callsInFlight: () => this.#calls.size,
      say: () => this.#outbox.urgent(FRAME.retire, encodeMsgpack([])),
      end: () => this.#connection.end(),
    });
    this.#ends = { calls: this.#calls, serving: this.#serving };
    this.#lastHeard = host.clock.now();
    this.#watch = host.deadlines.add(host.helloTimeoutMs, () => this.fail(new KvorumError("unavailable", "No handshake in time")));
    if (dialed === undefined) return;
    if (host.security.verifyOutgoing) this.#askSecurely(dialed);
    else this.#outbox.urgent(FRAME.hello, encodeHello(host.self(dialed.purpose)));
  }

  readonly handlers: ConnectionHandlers = {
    onData: (bytes) => this.#data(bytes),
    onDrain: () => this.#outbox.drained(),
    onClose: (error) => this.#gone(error),
  };

  /** Who is at the other end; `undefined` before the handshake. */
  get hello(): Hello | undefined {
    return this.#hello;
  }

  /** What it is for; `client`, which may do least, before the other end has said so. */
  get purpose(): Purpose {
    return this.dialed?.purpose ?? this.#hello?.purpose ?? "client";
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Who the other end is by its certificate; `undefined` where no TLS is spoken. */
  get peer(): TlsPeer | undefined {
    return this.#peer;
  }

  /** Closes the connection for this reason: calls on their way fail. */
  fail(error: Error): void {
    if (this.#closed) return;
    this.#reason ??= error;
    this.#connection.destroy();
  }

  /** Whether it may be used for something new. */
  get usable(): boolean {
    return !this.#closed && !this.#retirement.begun;
  }

  /** Ends the connection when all calls on it have been answered. Another must be there for new ones. */
  retire(): void {
    this.#retirement.begin();
  }

  /** The other end may ask for a certificate from now on, and is told this when it asks for anything else. */
  restrict(why: string): void {
    this.#restriction = why;
  }

  /** False when the queue is full and the message was dropped. */
  sendRaft(message: Uint8Array): boolean {
    if (this.#outbox.urgentBytes > limits.maxQueuedRaftBytes) return false;
    this.#outbox.urgent(FRAME.raft, message);
    return true;
  }

  sendBook(entries: unknown): void {
    this.#outbox.urgent(FRAME.book, encodeMsgpack(entries));
  }

  call(method: MethodName | typeof SIGN_CERTIFICATE, request: unknown, options: CallOptions): Promise<unknown> {
    const refused = this.#refusal();
    return refused === undefined ? this.#calls.call(method, request, options) : Promise.reject(refused);
  }

  /** See `Calls.download`. */
  download(request: Streams["Snapshot.Save"]["request"]): Promise<Streams["Snapshot.Save"]["response"]> {
    const refused = this.#refusal();
    return refused === undefined ? this.#calls.download(request) : Promise.reject(refused);
  }

  /** See `Calls.upload`. */
  upload(request: object, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const refused = this.#refusal();
    return refused === undefined ? this.#calls.upload(request, chunks) : Promise.reject(refused);
  }

  #refusal(): KvorumError | undefined {
    const why = this.#closed || this.#hello === undefined ? "Not connected" : refusalOf(this.#calls, this.#outbox);
    return why === undefined ? undefined : new KvorumError("unavailable", `${why}: ${this.remote}`);
  }

  /** Nothing is said to a server before its certificate is believed. */
  #askSecurely(dialed: Dialed): void {
    const { security } = this.#host;
    this.#secure(undefined, serverName(security, dialed.datacenter), (peer) => {
      const fault = serverFault(security, peer, dialed.datacenter);
      if (fault === undefined) {
        this.#outbox.urgent(FRAME.hello, encodeHello(this.#host.self(dialed.purpose)));
        return;
      }
      this.#host.insecure(this.remote, fault);
      this.#turnAway(fault);
    });
  }

  #secure(first: Buffer | undefined, name: string, onSecure: (peer: TlsPeer) => void): void {
    const { context } = this.#host.security;
    if (context === undefined || this.#connection.secure === undefined || (first !== undefined && !context.canAnswer))
      throw new KvorumError("unavailable", "Cannot speak TLS: this agent has no certificate (cert_file, key_file)");
    this.#securing = true;
    this.#connection.secure({
      context,
      first,
      serverName: name,
      onSecure: (peer) => {
        this.#securing = false;
        this.#peer = peer;
        onSecure(peer);
      },
    });
  }

  /** Closes the connection, and says why at both ends. */
  #turnAway(why: string): void {
    this.#outbox.urgent(FRAME.refuse, encodeMsgpack([why]));
    this.#outbox.flush();
    this.#reason = new KvorumError("unavailable", why);
    this.#connection.end();
  }

  #data(bytes: Buffer): void {
    this.#lastHeard = this.#host.clock.now();
    try {
      if (!this.#begun && this.#peer === undefined && bytes[0] === TLS_HANDSHAKE) {
        this.#secure(bytes, "", () => undefined);
        return;
      }
      if (!this.#begun) refuseConsul(bytes);
      this.#begun = true;
      this.#reader.push(bytes);
      // A complete plaintext hello has been refused by now. There is no reason to wait for the rest of one.
      if (this.#isUnwantedPlaintext()) {
        this.#turnAway(TLS_REQUIRED);
        this.#host.unreadable(this.remote, TLS_REQUIRED);
      }
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      this.#host.meters.requestError.add(1);
      this.#host.unreadable(this.remote, error.message);
      this.fail(error);
    }
  }

  #isUnwantedPlaintext(): boolean {
    const awaitsHello = this.#hello === undefined && this.#reason === undefined;
    return awaitsHello && this.dialed === undefined && this.#peer === undefined && this.#host.security.verifyIncoming;
  }

  #frame(kind: number, body: Buffer): void {
    if (this.#closed || this.#reason !== undefined) return;
    if (this.#hello === undefined) this.#shake(kind, body);
    else if (kind === FRAME.raft) this.#raft(body, this.#hello.id);
    else if (kind === FRAME.dataUp || kind === FRAME.dataDown) dispatchData(this.#ends, kind, body);
    else this.#control(kind, kind === FRAME.reply ? this.#replies.read(body) : decodeMsgpack(body));
  }

  /** Whoever is no server of this cluster has no say in it. */
  #raft(body: Buffer, from: NodeId): void {
    if (this.purpose !== "cluster") throw new KvorumError("corrupt", `Cannot take a raft message from a ${this.purpose}`);
    this.#host.raft(from, decodeMsgpack(body));
  }

  #shake(kind: number, body: Buffer): void {
    if (kind === FRAME.refuse) {
      const [text] = asList(decodeMsgpack(body));
      const why = `Refused by ${this.remote}: ${String(text).slice(0, 200)}`;
      this.#host.unreadable(this.remote, why);
      this.fail(new KvorumError("unavailable", why));
      return;
    }
    if (kind !== FRAME.hello) throw new KvorumError("corrupt", `Cannot read handshake: frame ${kind} came first`);
    const hello = decodeHello(body);
    const refusal = this.#host.refuse(hello, this);
    if (refusal !== undefined) {
      this.#turnAway(refusal);
      return;
    }
    this.#hello = hello;
    this.#reader.allow(limits.maxFrameBytes);
    if (this.dialed === undefined) this.#outbox.urgent(FRAME.hello, encodeHello(this.#host.self("cluster")));
    this.#watchSilence();
    this.#host.opened(this, hello);
  }

  /** The other machine may be gone without a word: nobody who is there stays silent when pinged. */
  #watchSilence(): void {
    if (this.#watch !== undefined) this.#host.deadlines.cancel(this.#watch);
    this.#watch = this.#host.deadlines.add(limits.pingAfterMs, () => {
      const silentMs = this.#host.clock.now() - this.#lastHeard;
      if (silentMs >= limits.silentAfterMs) this.fail(new KvorumError("unavailable", `Nothing heard from ${this.remote} for ${Math.round(silentMs)} ms`));
      else {
        this.#retirement.look();
        if (silentMs >= limits.pingAfterMs) this.#outbox.urgent(FRAME.ping, encodeMsgpack([]));
        this.#watchSilence();
      }
    });
  }

  #control(kind: number, body: unknown): void {
    const fields = asList(body);
    if (kind === FRAME.ping) this.#outbox.urgent(FRAME.pong, encodeMsgpack([]));
    else if (kind === FRAME.book) this.#book(fields);
    else if (kind === FRAME.retire) this.#retirement.heard();
    else if (kind !== FRAME.pong && !dispatch(this.#ends, kind, fields)) {
      // A newer server may speak of things that this one does not know; it copes with silence.
      this.#host.logger.debug("Frame of unknown kind", { remote: this.remote, kind });
    }
  }

  #book(entries: readonly unknown[]): void {
    if (this.purpose === "cluster") this.#host.book(entries);
  }

  #gone(error: Error | undefined): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#outbox.close();
    if (this.#watch !== undefined) this.#host.deadlines.cancel(this.#watch);
    const why = new ConnectionLostError(this.#reason ?? error);
    this.#calls.close(why);
    this.#serving.close(why);
    if (this.#securing && this.dialed === undefined && error !== undefined) this.#host.insecure(this.remote, error.message);
    this.#host.closed(this, this.#reason ?? error);
  }
}
