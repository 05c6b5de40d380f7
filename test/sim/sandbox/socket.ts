import { X509Certificate } from "node:crypto";
import { Duplex } from "node:stream";
import type { SimProcess } from "../engine/process.ts";
import type { Scheduler } from "../engine/scheduler.ts";

export const SOCKET_LATENCY_MS = 0.05;

/** Creates an error like that of a failed system call. */
export function createSystemError(syscall: string, code: string): Error {
  return Object.assign(new Error(`${syscall} ${code}`), { syscall, code });
}

/** One end of an in-memory `net.Socket`. It has no idle timeout and no back pressure. */
export class VirtualSocket extends Duplex {
  /** Tells the product that the socket has no file descriptor. */
  readonly _handle = null;
  localAddress = "";
  localPort = 0;
  remoteAddress = "";
  remotePort = 0;
  bytesRead = 0;
  bytesWritten = 0;
  peer: VirtualSocket | undefined;
  #peerCertificates = "";
  readonly #scheduler: Scheduler;
  readonly #process: SimProcess | undefined;

  /** A server's end belongs to its process, and receives nothing while that process is paused. */
  constructor(scheduler: Scheduler, process?: SimProcess) {
    super({ allowHalfOpen: process !== undefined });
    this.#scheduler = scheduler;
    this.#process = process;
  }

  override _read(): void {
    // The peer pushes data as it arrives.
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk));
    this.bytesWritten += bytes.length;
    this.#send((peer) => {
      if (peer.destroyed) return peer.resetPeer();
      peer.bytesRead += bytes.length;
      peer.push(bytes);
    });
    done();
  }

  override _final(done: () => void): void {
    this.#send((peer) => peer.push(null));
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#send((peer) => peer.push(null));
    done(error);
  }

  resetPeer(): void {
    const { peer } = this;
    if (peer !== undefined)
      peer.#receive(() => peer.destroy(createSystemError("read", "ECONNRESET")));
  }

  /** Completes the client's TLS handshake with a PEM certificate chain. Nothing is encrypted. */
  presentCertificates(chain: string): void {
    this.#send((peer) => {
      peer.#peerCertificates = chain;
      peer.emit("secureConnect");
    });
  }

  getPeerCertificate(): object {
    const [own, issuerCertificate] = this.#peerCertificates
      .split(/(?=-----BEGIN)/)
      .map((pem) => new X509Certificate(pem));
    return { raw: own?.raw, issuerCertificate };
  }

  destroySoon(): void {
    this.end(() => this.destroy());
  }

  resetAndDestroy(): this {
    this.resetPeer();
    return this.destroy();
  }

  readonly setTimeout = (): this => this;
  readonly setNoDelay = (): this => this;
  readonly setKeepAlive = (): this => this;
  readonly ref = (): this => this;
  readonly unref = (): this => this;

  #send(arrive: (peer: VirtualSocket) => void): void {
    const { peer } = this;
    if (peer !== undefined && this.#process?.alive !== false) peer.#receive(() => arrive(peer));
  }

  #receive(run: () => void): void {
    this.#scheduler.schedule(SOCKET_LATENCY_MS, "io", this.#process, run);
  }
}
