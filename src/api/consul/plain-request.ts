import { flatString } from "../../lib/util/flat-string.ts";
import { acceptsGzip } from "./gzip.ts";
import { isHost } from "./head.ts";
import { EXPRESS_HEAD_BYTES } from "./limits.ts";

/** Headers of a request, names in small letters. */
export class PlainHeaders {
  /** The lines as they came: the next request of a connection mostly has the same. */
  readonly block: string;
  /** `Content-Length`; 0 when there is none. */
  readonly bodyBytes: number;
  /** By `Accept-Encoding`. */
  readonly takesGzip: boolean;
  readonly #names: readonly string[];
  readonly #values: readonly string[];

  private constructor(block: string, names: readonly string[], values: readonly string[], bodyBytes: number) {
    this.block = block;
    this.#names = names;
    this.#values = values;
    this.bodyBytes = bodyBytes;
    this.takesGzip = acceptsGzip(this.get("accept-encoding"));
  }

  /** `undefined` when there is anything in them that is better left to node:http. */
  static parse(block: string): PlainHeaders | undefined {
    const names: string[] = [];
    const values: string[] = [];
    for (const line of block.split("\r\n")) {
      const parts = LINE.exec(line);
      if (parts === null) return undefined;
      const name = (parts[1] ?? "").toLowerCase();
      const value = parts[2] ?? "";
      if (names.includes(name) || !isPlain(name, value)) return undefined;
      names.push(name);
      values.push(flatString(value));
    }
    if (!names.includes("host")) return undefined;
    const length = values[names.indexOf("content-length")];
    return new PlainHeaders(block, names, values, length === undefined ? 0 : Number(length));
  }

  get(name: string): string {
    const at = this.#names.indexOf(name);
    return at === -1 ? "" : (this.#values[at] ?? "");
  }
}

/** A request that came whole, in one piece, with nothing about it that needs thought. */
export interface PlainRequest {
  readonly method: string;
  readonly target: string;
  readonly headers: PlainHeaders;
  readonly body: Buffer;
}

const NO_BODY = Buffer.alloc(0);
/** Bytes beyond ASCII come as they are from people's programs (curl), as letters of UTF-8. */
const REQUEST_LINE = /^(GET|PUT|DELETE) (\/v1\/[!-~\x80-\xff]*) HTTP\/1\.[1-9]$/;
const RAW_LINE = /^([A-Z]+ [!-~\x80-\xff]* HTTP\/)0*1\.0*([0-9]+)$/;
const RAW_BYTE = /[\x80-\xff]/g;
const LINE = /^([!#$%&'*+\-.^_`|~0-9A-Za-z]+):[ \t]*([ -~]*?)[ \t]*$/;

/** Reads a chunk as one plain request, of which nothing stays in it; `undefined` when it is anything else. `before` are the headers of the connection's last one. */
export function readPlain(chunk: Buffer, before: PlainHeaders | undefined): PlainRequest | undefined {
  const text = chunk.toString("latin1", 0, Math.min(chunk.length, EXPRESS_HEAD_BYTES));
  const lineEnd = text.indexOf("\r\n");
  const end = text.indexOf("\r\n\r\n", lineEnd);
  if (end === -1 || end === lineEnd) return undefined;
  const line = REQUEST_LINE.exec(text.slice(0, lineEnd));
  if (line === null) return undefined;
  const block = text.slice(lineEnd + 2, end);
  const headers = before?.block === block ? before : PlainHeaders.parse(block);
  if (headers === undefined || chunk.length !== end + 4 + headers.bodyBytes) return undefined;
  const [, method = "", raw = ""] = line;
  const target = escaped(raw);
  if (headers.bodyBytes > 0 && method !== "PUT") return undefined;
  return { method, target, headers, body: headers.bodyBytes === 0 ? NO_BODY : Buffer.from(chunk.subarray(end + 4)) };
}

/**
 * The same request with a first line that node:http takes, as Go's server does: bytes beyond ASCII in the target are escaped, and any version above
 * 1.1 is 1.1. Anything else comes back as it is.
 */
export function withPlainLine(chunk: Buffer): Buffer {
  const lineEnd = chunk.subarray(0, EXPRESS_HEAD_BYTES).indexOf("\r\n");
  const line = chunk.toString("latin1", 0, Math.max(0, lineEnd));
  const [, before, minor] = RAW_LINE.exec(line) ?? [];
  if (before === undefined) return chunk;
  const plain = `${escaped(before)}1.${minor === "0" ? "0" : "1"}`;
  return plain === line ? chunk : Buffer.concat([Buffer.from(plain, "latin1"), chunk.subarray(lineEnd)]);
}

function escaped(latin1: string): string {
  if (latin1.search(RAW_BYTE) === -1) return latin1;
  return latin1.replace(RAW_BYTE, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`);
}

/** Whether a header leaves the request plain: no other framing, no other protocol, nothing to be asked back. */
function isPlain(name: string, value: string): boolean {
  switch (name) {
    case "content-length":
      return /^[0-9]{1,9}$/.test(value);
    case "connection":
      return value.toLowerCase() === "keep-alive";
    case "host":
      return value !== "" && isHost(value);
    case "transfer-encoding":
    case "expect":
    case "upgrade":
    case "te":
    case "trailer":
      return false;
    default:
      return true;
  }
}
