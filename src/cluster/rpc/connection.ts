import {
  type Connection,
  type ConnectionHandlers,
  getListBudget,
  type LinkQuality,
  PskContext,
  type TlsHandshaker,
  type TlsPeer,
} from "../../lib/platform/index.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import { decodeMsgpack, encodeMsgpack } from "../../lib/util/encoding/msgpack.ts";
import {
  KEY_MISMATCH_DETAIL,
  KvorumError,
  UNTRUSTED_SERVER_DETAIL,
} from "../../lib/util/errors.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type { MethodName, StreamingRpcMethods } from "../../model/index.ts";
import { unpackRaftMessage } from "./compact/raft.ts";
import { ConnectionDrainer } from "./connection-drainer.ts";
import type { RpcConnectionOwner } from "./connection-owner.ts";
import type { Deadline } from "./deadlines.ts";
import {
  dispatchDataFrame,
  dispatchFrame,
  expectFrameArray,
  type FrameHandlers,
} from "./dispatch.ts";
import { FrameReader } from "./frame-reader.ts";
import { FRAME_KIND } from "./frames.ts";
import { HeartbeatReceiver } from "./heartbeats.ts";
import {
  type ConnectionPurpose,
  type DialTarget,
  decodeHello,
  encodeHello,
  type HelloMessage,
  type KeyClaim,
  rejectConsulProtocol,
} from "./hello.ts";
import { IncomingCalls } from "./incoming-calls.ts";
import * as limits from "./limits.ts";
import { type CallOptions, getOverloadReason, OutgoingCalls } from "./outgoing-calls.ts";
import { ConnectionLostError } from "./remote-error.ts";
import { ReplyReader, readReplyHeader } from "./replies.ts";
import {
  getServerCertificateName,
  PSK_SERVER_NAME,
  TLS_REQUIRED_MESSAGE,
  verifyServerPeer,
} from "./security.ts";
import { RpcSendQueue } from "./send-queue.ts";
import type { SIGN_CERTIFICATE_METHOD } from "./signing.ts";
import { SilenceMonitor } from "./silence-monitor.ts";

/**
 * First byte of a TLS connection (RFC 8446 §5.1). Plaintext connections start with the hello's
 * length, whose first byte is 0.
 */
const TLS_HANDSHAKE = 0x16;

const NO_CERTIFICATE = "this agent has no certificate (cert_file, key_file)";
const NO_KEY = "the peer has a gossip key, but this agent has none (encrypt)";
const KEY_ADVICE = "Both agents need the same gossip key (encrypt)";

/**
 * A connection between two servers, or between a client and a server. After the handshake, it
 * carries calls, streams and Raft messages in both directions.
 *
 * Remote errors keep their code and message. A call rejects with code `unavailable` if nothing was
 * sent, and with `timeout` if no response arrives in time. If the connection breaks during a call,
 * the call rejects with code `leadership-lost` and the message `EOF`.
 */
export class RpcConnection {
  /** The dial target, or `undefined` for an incoming connection. */
  readonly dialed: DialTarget | undefined;
  readonly remote: string;
  readonly heartbeats: HeartbeatReceiver;
  /** Whether the peer has said that it is stopping because of its disk. */
  hasPeerDiskFailed = false;
  readonly #host: RpcConnectionOwner<RpcConnection>;
  readonly #connection: Connection;
  readonly #outbox: RpcSendQueue;
  readonly #reader: FrameReader;
  readonly #calls: OutgoingCalls;
  readonly #serving: IncomingCalls;
  readonly #frameTargets: FrameHandlers;
  readonly #retirement: ConnectionDrainer;
  readonly #replies = new ReplyReader();
  readonly #helloDeadline: Deadline;
  #silence: SilenceMonitor | undefined;
  #hello: HelloMessage | undefined;
  #isCompact = false;
  #isOutdated = false;
  #logVersion = 0;
  #receivedData = false;
  #securing = false;
  #usesKey = false;
  /** The start of the peer's TLS handshake, while that waits for its turn. */
  #waitingTlsBytes: Buffer | undefined;
  #handshakeTurn: Disposable | undefined;
  #peer: TlsPeer | undefined;
  #restriction: string | undefined;
  #closed = false;
  #reason: Error | undefined;

  constructor(
    host: RpcConnectionOwner<RpcConnection>,
    connection: Connection,
    dialed: DialTarget | undefined,
  ) {
    const { metrics: meters, logger } = host;
    const { remote } = connection;
    this.#host = host;
    this.#connection = connection;
    this.dialed = dialed;
    this.remote = remote;
    this.#outbox = new RpcSendQueue(connection);
    this.#reader = new FrameReader(limits.MAX_HELLO_BYTES, (kind, body) =>
      this.#onFrame(kind, body),
    );
    this.#calls = new OutgoingCalls(this.#outbox, host.deadlines, host.clock);
    this.#serving = new IncomingCalls({
      outbox: this.#outbox,
      clock: host.clock,
      metrics: meters,
      logger,
      remote,
      handler: () => host.handler(this),
      restriction: () => this.#restriction,
      sign: (request) => host.sign(request, this.#peer),
      isDraining: () => host.isDraining(),
      fail: (error) => this.fail(error),
    });
    this.#retirement = new ConnectionDrainer({
      callsInFlight: () => this.#calls.size,
      sendRetire: () => this.#outbox.urgent(FRAME_KIND.retire, encodeMsgpack([])),
      end: () => this.#connection.end(),
    });
    this.#frameTargets = { calls: this.#calls, serving: this.#serving };
    this.heartbeats = new HeartbeatReceiver(host.clock, this.#outbox);
    this.#helloDeadline = host.deadlines.add(host.helloTimeoutMs, () =>
      this.fail(new KvorumError("unavailable", "Handshake timed out")),
    );
    const ownerRefusal = host.admission?.findOwnerRefusal(connection);
    if (ownerRefusal !== undefined)
      runInBackground(this.#admitOwner(ownerRefusal), (error) => this.fail(error as Error));
    else if (dialed !== undefined) this.#startHandshake(dialed);
  }

  readonly handlers: ConnectionHandlers = {
    onData: (bytes) => this.#onData(bytes),
    onBorrowedData: (bytes) => this.#onData(bytes, true),
    onDrain: () => this.#outbox.drained(),
    onClose: (error) => this.#onClose(error),
  };

  /** The peer's hello, or `undefined` before the handshake. */
  get hello(): HelloMessage | undefined {
    return this.#hello;
  }

  /**
   * The connection's purpose. Defaults to `client`, the least privileged, until the peer's hello
   * arrives.
   */
  get purpose(): ConnectionPurpose {
    return this.dialed?.purpose ?? this.#hello?.purpose ?? "client";
  }

  /** Whether the peer reads the compact forms of messages. */
  get isCompact(): boolean {
    return this.#isCompact;
  }

  /** Whether the peer's hello shows that it is older than the previous release. */
  get isOutdated(): boolean {
    return this.#isOutdated;
  }

  /** The peer's log version, or 0 if it announces none. */
  get logVersion(): number {
    return this.#logVersion;
  }

  /** See `IncomingCalls.isStreaming`. */
  get isStreaming(): boolean {
    return this.#serving.isStreaming;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** The peer's TLS identity, or `undefined` on a plaintext connection. */
  get peer(): TlsPeer | undefined {
    return this.#peer;
  }

  /** Closes the connection with an error, failing all pending calls. */
  fail(error: Error): void {
    if (this.#closed) return;
    this.#reason ??= error;
    this.#connection.destroy();
  }

  /** Whether new calls may use this connection. */
  get usable(): boolean {
    return !this.#closed && this.#reason === undefined && !this.#retirement.begun;
  }

  /**
   * Closes the connection once all pending calls have completed. New calls need another connection.
   */
  retire(): void {
    this.#retirement.begin();
  }

  /**
   * Allows the peer to send only certificate signing requests. All other calls fail with `reason`.
   */
  restrict(reason: string): void {
    this.#restriction = reason;
  }

  /** Sends a Raft message. Returns false if it was dropped because the queue is full. */
  sendRaft(message: Uint8Array): boolean {
    if (this.#outbox.urgentBytes > limits.MAX_QUEUED_RAFT_BYTES) return false;
    this.#outbox.urgent(FRAME_KIND.raft, message);
    return true;
  }

  measureLink(): LinkQuality | undefined {
    return this.#connection.measureLink?.(this.#host.clock.now());
  }

  announceDiskFailure(): void {
    this.#outbox.urgent(FRAME_KIND.diskFailed, encodeMsgpack([]));
  }

  sendAddressBook(entries: unknown): void {
    this.#outbox.urgent(FRAME_KIND.book, encodeMsgpack(entries));
  }

  call(
    method: MethodName | typeof SIGN_CERTIFICATE_METHOD,
    request: unknown,
    options: CallOptions,
  ): Promise<unknown> {
    const refused = this.#getSendError();
    return refused === undefined
      ? this.#calls.call(method, request, options, this.#isCompact)
      : Promise.reject(refused);
  }

  /** See `OutgoingCalls.download`. */
  download(
    request: StreamingRpcMethods["Snapshot.Save"]["request"],
    onCancel?: (cancel: () => void) => void,
  ): Promise<StreamingRpcMethods["Snapshot.Save"]["response"]> {
    const refused = this.#getSendError();
    return refused === undefined
      ? this.#calls.download(request, onCancel)
      : Promise.reject(refused);
  }

  /** See `OutgoingCalls.upload`. */
  upload(
    request: object,
    chunks: AsyncIterable<Uint8Array>,
    onCancel?: (cancel: () => void) => void,
  ): Promise<unknown> {
    const refused = this.#getSendError();
    return refused === undefined
      ? this.#calls.upload(request, chunks, onCancel)
      : Promise.reject(refused);
  }

  #getSendError(): KvorumError | undefined {
    const reason =
      this.#closed || this.#hello === undefined
        ? "Not connected"
        : getOverloadReason(this.#calls, this.#outbox);
    return reason === undefined
      ? undefined
      : new KvorumError("unavailable", `${reason}: ${this.remote}`);
  }

  /** Neither sends nor reads anything until the owner of the other end is known. */
  async #admitOwner(verdict: Promise<string | undefined>): Promise<void> {
    this.#connection.pause();
    const refusal = await verdict;
    this.#connection.resume();
    if (this.#closed) return;
    if (refusal !== undefined) {
      this.#host.unreadable(this.remote, refusal);
      this.#rejectPeer(refusal);
    } else if (this.dialed !== undefined) this.#startHandshake(this.dialed);
  }

  /** Sends the hello, but only after the server has proved its certificate or key, if it must. */
  #startHandshake(dialed: DialTarget): void {
    const { security, admission } = this.#host;
    const sendHello = (): void => {
      const binding = this.#peer?.channelBinding;
      const keyProof = binding && admission?.proveKey(dialed.purpose, binding);
      this.#sendHello(dialed.purpose, keyProof && { keyProof });
    };
    if (!security.verifyOutgoing) {
      const key = admission?.selectKey(dialed);
      if (key === undefined) sendHello();
      else this.#secure(key, { first: undefined, serverName: PSK_SERVER_NAME }, sendHello);
      return;
    }
    const serverName = getServerCertificateName(security, dialed.datacenter);
    if (security.context === undefined) throw createTlsError(NO_CERTIFICATE);
    this.#secure(security.context, { first: undefined, serverName }, (peer) => {
      const problem = verifyServerPeer(security, peer, dialed.datacenter);
      if (problem === undefined) return sendHello();
      this.#host.insecure(this.remote, problem);
      this.#rejectPeer(problem, { detail: UNTRUSTED_SERVER_DETAIL });
    });
  }

  #sendHello(purpose: ConnectionPurpose, claim: KeyClaim | undefined): void {
    this.#outbox.urgent(FRAME_KIND.hello, encodeHello(this.#host.self(purpose), claim));
  }

  /**
   * Records the gossip key on which a session with certificates rests, so that both ends follow
   * its rotation. A trusted certificate admits a peer by itself, whatever happens to the key.
   */
  #recordProvedKey({ purpose }: HelloMessage, claim: KeyClaim): string | undefined {
    const peer = this.#peer;
    if (peer?.channelBinding === undefined) return undefined;
    const proof = peer.verifyError === undefined ? undefined : claim.keyProof;
    const keyId =
      this.dialed === undefined
        ? proof && this.#host.admission?.verifyKeyProof(purpose, peer.channelBinding, proof)
        : claim.keyId;
    if (keyId !== undefined) this.#peer = { ...peer, keyId };
    return keyId;
  }

  /** Keeps reading until it is the handshake's turn, so that a peer that gives up costs nothing. */
  #queueTls(bytes: Buffer): void {
    const earlier = this.#waitingTlsBytes;
    const first = Buffer.concat(earlier === undefined ? [bytes] : [earlier, bytes]);
    this.#waitingTlsBytes = first;
    if (earlier === undefined)
      this.#handshakeTurn = this.#host.paceHandshake(this.remote, () => this.#startQueuedTls());
    else if (first.length > limits.MAX_WAITING_HANDSHAKE_BYTES)
      throw new KvorumError("too-large", "Cannot read handshake: the first message is too large");
  }

  #startQueuedTls(): void {
    const first = this.#waitingTlsBytes;
    this.#waitingTlsBytes = undefined;
    if (first === undefined || this.#reason !== undefined) return;
    try {
      this.#acceptTls(first);
    } catch (error) {
      this.#failOnInput(error);
    }
  }

  /** Answers a peer's TLS handshake, which `first` begins. */
  #acceptTls(first: Buffer): void {
    const { security, admission } = this.#host;
    const offersKey = first.includes(PSK_SERVER_NAME);
    const certificates = security.context?.canAccept === true ? security.context : undefined;
    const context = offersKey ? admission?.getAcceptedKeys() : certificates;
    if (context === undefined) throw createTlsError(offersKey ? NO_KEY : NO_CERTIFICATE);
    this.#secure(context, { first, serverName: "" }, () => undefined);
  }

  #secure(
    context: TlsHandshaker,
    { first, serverName }: { readonly first: Buffer | undefined; readonly serverName: string },
    onSecure: (peer: TlsPeer) => void,
  ): void {
    if (this.#connection.secure === undefined) throw createTlsError(NO_CERTIFICATE);
    this.#usesKey = context instanceof PskContext;
    this.#securing = true;
    this.#connection.secure({
      context,
      first,
      serverName,
      onSecure: (peer) => {
        this.#securing = false;
        this.#peer = peer;
        this.#endHandshakeTurn();
        onSecure(peer);
      },
    });
  }

  #endHandshakeTurn(): void {
    this.#handshakeTurn?.[Symbol.dispose]();
    this.#handshakeTurn = undefined;
  }

  /** Sends the rejection reason to the peer and closes the connection. */
  #rejectPeer(reason: string, options?: { readonly detail: string }): void {
    this.#outbox.urgent(FRAME_KIND.refuse, encodeMsgpack([reason]));
    this.#outbox.flush();
    this.#reason = new KvorumError("unavailable", reason, options);
    this.#connection.end();
  }

  #onData(bytes: Buffer, isBorrowed = false): void {
    if (this.#reason !== undefined) return;
    this.#silence?.recordData();
    try {
      const isFirst = !this.#receivedData && this.#peer === undefined;
      if (isFirst && (bytes[0] === TLS_HANDSHAKE || this.#waitingTlsBytes !== undefined)) {
        this.#queueTls(bytes);
        return;
      }
      if (!this.#receivedData) rejectConsulProtocol(bytes);
      this.#receivedData = true;
      this.#reader.push(bytes, isBorrowed);
      // Reject a plaintext connection if TLS is required, even though only part of the hello
      // message has arrived. A complete hello would already have been rejected while it was parsed.
      if (this.#isUnwantedPlaintext()) {
        this.#rejectPeer(TLS_REQUIRED_MESSAGE);
        this.#host.unreadable(this.remote, TLS_REQUIRED_MESSAGE);
      }
    } catch (error) {
      this.#failOnInput(error);
    }
  }

  #failOnInput(error: unknown): void {
    if (!(error instanceof KvorumError)) throw error;
    this.#host.metrics.requestError.add(1);
    this.#host.unreadable(this.remote, error.message);
    this.fail(error);
  }

  #isUnwantedPlaintext(): boolean {
    const awaitsHello = this.#hello === undefined && this.#reason === undefined;
    return (
      awaitsHello &&
      this.dialed === undefined &&
      this.#peer === undefined &&
      this.#host.security.verifyIncoming
    );
  }

  #onFrame(kind: number, body: Buffer): void {
    if (this.#closed || this.#reason !== undefined) return;
    if (this.#hello === undefined) this.#handleHandshake(kind, body);
    else if (kind === FRAME_KIND.raft) this.#onRaftMessage(body, this.#hello.id);
    else if (kind === FRAME_KIND.dataUp || kind === FRAME_KIND.dataDown)
      dispatchDataFrame(this.#frameTargets, kind, body);
    else if (kind !== FRAME_KIND.reply) this.#onControlFrame(kind, decodeMsgpack(body, true));
    else if (!this.#deferReply(body)) this.#onControlFrame(kind, this.#replies.read(body));
  }

  /** Postpones decoding a large reply if this tick has no time left. Returns whether it did. */
  #deferReply(body: Buffer): boolean {
    if (body.length < limits.MIN_DEFERRED_REPLY_BYTES || getListBudget(this.#host.clock).hasTime())
      return false;
    const header = readReplyHeader(body);
    const decode = (): unknown => expectFrameArray(this.#replies.read(body))[1];
    return header !== undefined && this.#calls.deferReply(header, decode);
  }

  /** Accepts Raft messages only from servers of this cluster. */
  #onRaftMessage(body: Buffer, from: NodeId): void {
    if (this.purpose !== "cluster")
      throw new KvorumError("corrupt", `Unexpected raft message on a ${this.purpose} connection`);
    this.#host.raft(from, unpackRaftMessage(decodeMsgpack(body, true)));
  }

  #handleHandshake(kind: number, body: Buffer): void {
    if (kind === FRAME_KIND.refuse) {
      const [text] = expectFrameArray(decodeMsgpack(body, true));
      const reason = `Refused by ${this.remote}: ${String(text).slice(0, 200)}`;
      this.#host.unreadable(this.remote, reason);
      this.fail(new KvorumError("unavailable", reason));
      return;
    }
    if (kind !== FRAME_KIND.hello)
      throw new KvorumError("corrupt", `Cannot read handshake: frame ${kind} came first`);
    const { hello, claim, isCompact, logVersion, isOutdated } = decodeHello(body);
    const keyId = this.#recordProvedKey(hello, claim);
    this.#logVersion = logVersion;
    this.#isOutdated = isOutdated;
    const rejection = this.#host.refuse(hello, this);
    if (rejection !== undefined) {
      this.#rejectPeer(rejection);
      return;
    }
    this.#hello = hello;
    this.#isCompact = isCompact;
    this.#reader.setLimit(limits.MAX_FRAME_BYTES);
    if (this.dialed === undefined)
      this.#sendHello("cluster", keyId === undefined ? undefined : { keyId });
    this.#host.deadlines.cancel(this.#helloDeadline);
    this.#silence = this.#monitorSilence();
    this.#host.opened(this, hello);
  }

  #monitorSilence(): SilenceMonitor {
    return new SilenceMonitor({
      clock: this.#host.clock,
      deadlines: this.#host.deadlines,
      outbox: this.#outbox,
      isInUse: () =>
        this.purpose !== "client" ||
        this.#serving.awaitsPeer ||
        (this.#calls.awaitsPeer && this.heartbeats.remainingMs < 0),
      onCheck: () => this.#retirement.poll(),
      onDead: (silentMs) => {
        const reason = `No data received from ${this.remote} for ${Math.round(silentMs)} ms`;
        this.fail(new KvorumError("unavailable", reason));
      },
    });
  }

  #onControlFrame(kind: number, body: unknown): void {
    const fields = expectFrameArray(body);
    if (kind === FRAME_KIND.ping) this.#outbox.urgent(FRAME_KIND.pong, encodeMsgpack([]));
    else if (kind === FRAME_KIND.heartbeat) this.heartbeats.receive(fields);
    else if (kind === FRAME_KIND.contactLost) this.heartbeats.handleContactLost();
    else if (kind === FRAME_KIND.startHeartbeats) this.#startHeartbeats(fields);
    else if (kind === FRAME_KIND.stopHeartbeats) this.#host.heartbeats.stop(this.#outbox);
    else if (kind === FRAME_KIND.book) this.#onAddressBook(fields);
    else if (kind === FRAME_KIND.retire) this.#retirement.onPeerRetire();
    else if (kind === FRAME_KIND.diskFailed) this.hasPeerDiskFailed = true;
    else if (kind === FRAME_KIND.pong) this.#serving.handlePong();
    else if (!dispatchFrame(this.#frameTargets, kind, fields)) {
      // Ignore unknown frame kinds. A peer with a newer version may send them and does not require
      // a response.
      this.#host.logger.debug("Frame of unknown kind", { remote: this.remote, kind });
    }
  }

  #startHeartbeats(fields: readonly unknown[]): void {
    if (this.#restriction === undefined) this.#host.heartbeats.start(this.#outbox, fields);
  }

  #onAddressBook(entries: readonly unknown[]): void {
    if (this.purpose === "cluster") this.#host.onAddressBook(entries);
  }

  #onClose(error: Error | undefined): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#outbox.close();
    this.#endHandshakeTurn();
    this.#host.deadlines.cancel(this.#helloDeadline);
    this.#silence?.[Symbol.dispose]();
    this.#host.heartbeats.stop(this.#outbox);
    const reason = new ConnectionLostError(this.#reason ?? error);
    this.#calls.close(reason);
    this.#serving.close(reason);
    const failure =
      this.#securing && this.#usesKey && error !== undefined
        ? new KvorumError("unavailable", `${error.message}. ${KEY_ADVICE}`, {
            cause: error,
            detail: KEY_MISMATCH_DETAIL,
          })
        : error;
    if (this.#securing && this.dialed === undefined && failure !== undefined)
      this.#host.insecure(this.remote, failure.message);
    this.#host.closed(this, this.#reason ?? failure);
  }
}

function createTlsError(reason: string): KvorumError {
  return new KvorumError("unavailable", `Cannot speak TLS: ${reason}`);
}
