import type { Duplex } from "node:stream";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import type { StreamFrame, TaskStream } from "../../../../model/workload/index.ts";
import { decodeResize, relayCommandOutput } from "./command.ts";
import type { RemoteCommandRequest } from "./requests.ts";
import { encodeSpdyData, SpdyCodec, type SpdyFrame } from "./spdy.ts";
import { writeToClient } from "./websocket.ts";

const EMPTY = Buffer.alloc(0);

/** Serves exec or attach over SPDY, which Go operators and kubectl before 1.30 use. */
export class SpdyCommand {
  readonly #client: Duplex;
  readonly #command: RemoteCommandRequest;
  readonly #open: () => Promise<TaskStream>;
  /** The types of the streams that the client has yet to open. The command waits for them. */
  readonly #missing: Set<string>;
  /** The ID of each stream, by its type. */
  readonly #ids = new Map<string, number>();
  #task: Promise<TaskStream | undefined> | undefined;

  constructor(client: Duplex, command: RemoteCommandRequest, open: () => Promise<TaskStream>) {
    const { stdin, stdout, stderr, tty, version } = command;
    const resize = tty && version >= 3;
    const wanted = { error: true, stdin, stdout, stderr: stderr && !tty, resize };
    this.#client = client;
    this.#command = command;
    this.#open = open;
    this.#missing = new Set(Object.entries(wanted).flatMap(([type, isOn]) => (isOn ? type : [])));
  }

  /** Resolves when the client has disconnected. Rejects on a protocol error. */
  async run(): Promise<void> {
    this.#client.once("close", () => void this.#task?.then((task) => task?.close()));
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
        return writeToClient(this.#client, frame.reply);
      case "reset":
        return (await this.#task)?.send(this.#decodeInput(frame.id, EMPTY, true));
      case "data":
        return (await this.#task)?.send(this.#decodeInput(frame.id, frame.data, frame.isLast));
      case "open": {
        const type = frame.headers.get("streamtype") ?? "";
        if (!this.#missing.delete(type)) throw new BadRequestError("Unexpected SPDY stream type");
        this.#ids.set(type, frame.id);
        await writeToClient(this.#client, await codec.encodeReply(frame.id));
        if (this.#missing.size === 0 && !this.#client.destroyed) void this.#execute();
      }
    }
  }

  #decodeInput(id: number, data: Buffer, isLast: boolean): readonly StreamFrame[] {
    if (id === this.#ids.get("resize") && data.length > 0) return [decodeResize(data)];
    if (id !== this.#ids.get("stdin")) return [];
    return isLast ? [{ kind: "data", data }, { kind: "end" }] : [{ kind: "data", data }];
  }

  async #execute(): Promise<void> {
    const opening = this.#open();
    this.#task = opening.catch(() => undefined);
    const status = await relayCommandOutput(opening, this.#command, this.#write.bind(this));
    await this.#write("error", status);
    for (const id of this.#ids.values())
      await writeToClient(this.#client, encodeSpdyData(id, EMPTY, { isLast: true }));
    await (await this.#task)?.close();
  }

  async #write(type: string, data: Uint8Array): Promise<void> {
    const id = this.#ids.get(type);
    if (id !== undefined) await writeToClient(this.#client, encodeSpdyData(id, data));
  }
}
