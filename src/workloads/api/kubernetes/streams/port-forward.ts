import type { Duplex } from "node:stream";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { BadRequestError, getErrorMessage } from "../../../../lib/util/errors.ts";
import type { StreamFrame, TaskStream } from "../../../../model/workload/index.ts";
import { encodeSpdyData, SpdyCodec, type SpdyFrame } from "./spdy.ts";
import { writeToClient } from "./websocket.ts";

/** Maximum number of concurrent connections in one port-forward session. */
const MAX_FORWARDED_CONNECTIONS = 256;

export const PORT_FORWARD_PROTOCOL = "portforward.k8s.io";

const EMPTY = Buffer.alloc(0);

/** Serves port forwarding over a SPDY connection until the client disconnects. */
export class PortForwarder {
  readonly #client: Duplex;
  readonly #connect: (port: number) => Promise<TaskStream>;
  /** For each connection, the client opens an error stream and then a data stream. */
  readonly #errorStreams = new Map<string, number>();
  /**
   * Connections to the task, keyed by data stream ID. A promise resolves to `undefined` if its
   * connection failed.
   */
  readonly #connections = new Map<number, Promise<TaskStream | undefined>>();

  constructor(client: Duplex, connect: (port: number) => Promise<TaskStream>) {
    this.#client = client;
    this.#connect = connect;
  }

  /** Rejects on a protocol error, after closing the client's connection. */
  async run(): Promise<void> {
    // Disable the listener limit, because every forwarded connection may be waiting for `drain`.
    this.#client.setMaxListeners(0).once("close", () => {
      for (const id of this.#connections.keys()) void this.#close(id);
    });
    using codec = new SpdyCodec();
    try {
      for await (const frame of codec.read(this.#client)) await this.#handle(frame, codec);
    } finally {
      this.#client.destroy();
    }
  }

  async #handle(frame: SpdyFrame, codec: SpdyCodec): Promise<void> {
    switch (frame.kind) {
      case "ping":
        return this.#write(frame.reply);
      case "reset":
        return void this.#close(frame.id);
      case "open":
        await this.#write(await codec.encodeReply(frame.id));
        return this.#open(frame.id, frame.headers);
      case "data": {
        const end: StreamFrame[] = frame.isLast ? [{ kind: "end" }] : [];
        const stream = await this.#connections.get(frame.id);
        return stream?.send([{ kind: "data", data: frame.data }, ...end]);
      }
    }
  }

  async #open(id: number, headers: ReadonlyMap<string, string>): Promise<void> {
    if (this.#client.destroyed) return;
    const requestId = headers.get("requestid") ?? "";
    if (headers.get("streamtype") === "error") {
      if (this.#errorStreams.size >= MAX_FORWARDED_CONNECTIONS)
        throw new BadRequestError("Too many error streams without a data stream");
      this.#errorStreams.set(requestId, id);
      return;
    }
    const errorId = this.#errorStreams.get(requestId);
    const port = headers.get("port") ?? "";
    if (errorId === undefined || !/^\d{1,5}$/.test(port) || this.#connections.has(id))
      throw new BadRequestError("A data stream needs a new ID, a port and an error stream");
    this.#errorStreams.delete(requestId);
    if (this.#connections.size >= MAX_FORWARDED_CONNECTIONS)
      return this.#finish(id, errorId, `more than ${MAX_FORWARDED_CONNECTIONS} connections`);
    const opening = this.#connect(Number(port));
    this.#connections.set(
      id,
      opening.catch(() => undefined),
    );
    void opening
      .then(
        (stream) => this.#forwardOutput(id, stream).then(() => ""),
        (error: unknown) => `error forwarding port ${port}: ${getErrorMessage(error)}`,
      )
      .then((message) => this.#finish(id, errorId, message));
  }

  /**
   * Copies the task's output to the client. A broken connection is not reported to the client,
   * because any error message would make kubectl exit.
   */
  async #forwardOutput(id: number, stream: TaskStream): Promise<void> {
    await stream
      .readOutput(async (frame) => {
        if (frame.kind === "data") await this.#write(encodeSpdyData(id, frame.data));
        if (frame.kind === "end") await this.#write(encodeSpdyData(id, EMPTY, { isLast: true }));
      })
      .catch(crashOnBug);
  }

  async #finish(id: number, errorId: number, message: string): Promise<void> {
    await this.#write(encodeSpdyData(errorId, Buffer.from(message), { isLast: true }));
    await this.#write(encodeSpdyData(id, EMPTY, { isLast: true }));
    await this.#close(id);
    this.#connections.delete(id);
  }

  async #close(id: number): Promise<void> {
    await (await this.#connections.get(id))?.close();
  }

  #write(data: Buffer): Promise<void> {
    return writeToClient(this.#client, data);
  }
}
