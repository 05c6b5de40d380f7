import { Duplex } from "node:stream";

/** A connection that carries its bytes in frames. `send` and `close` never reject. */
interface FramedConnection {
  receive(): Promise<{ readonly kind: string; readonly data?: Uint8Array } | undefined>;
  send(frames: readonly { readonly kind: "data"; readonly data: Uint8Array }[]): Promise<void>;
  close(): Promise<void>;
}

/** Wraps a connection as a socket for TLS and HTTP clients. Any frame other than data ends it. */
export function createFrameSocket(connection: FramedConnection): Duplex {
  return new Duplex({
    // Otherwise a pool would keep a connection that the peer has closed.
    allowHalfOpen: false,
    read() {
      connection.receive().then(
        (frame) => this.push(frame?.kind === "data" ? frame.data : null),
        (error) => this.destroy(error),
      );
    },
    write(data, _encoding, done) {
      void connection.send([{ kind: "data", data }]).then(() => done());
    },
    destroy(error, done) {
      void connection.close().then(() => done(error));
    },
  });
}
