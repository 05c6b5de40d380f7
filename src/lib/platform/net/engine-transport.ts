import type { IncomingMessage } from "node:http";
import type { Duplex, Readable } from "node:stream";
import type { JsonObject } from "../../util/json.ts";

export interface EngineRequest {
  readonly method: string;
  /** Includes the API version prefix and the query string. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  /** Objects are encoded as JSON; bytes are sent unchanged. */
  readonly body: JsonObject | Uint8Array | AsyncIterable<Uint8Array> | undefined;
  /** Aborts the request and its response. */
  readonly signal: AbortSignal;
  /** Whether the request may use a keep-alive connection instead of one of its own. */
  readonly isPooled: boolean;
}

export type EngineResponse = Readable & Pick<IncomingMessage, "statusCode" | "headers">;

/** A hijacked connection, which carries raw bytes in both directions. */
export interface HijackedConnection {
  readonly connection: Duplex;
  /** Bytes that arrived together with the response headers. */
  readonly first: Buffer;
}

/** Carries requests to a Docker Engine. Rejects with code `unavailable` if that is unreachable. */
export interface EngineTransport {
  /** The image that copies volumes, if the engine cannot run one made of this machine's files. */
  readonly volumeWorkerImage?: string;
  /** Resolves when the response headers arrive. */
  send(request: EngineRequest): Promise<EngineResponse>;
  /** Upgrades the connection to a raw stream. Rejects with the engine's error if it refuses. */
  hijack(request: EngineRequest): Promise<HijackedConnection>;
}
