import { assertNever } from "../../lib/util/assert.ts";
import { DNS_CLASS_IN, RECORD_TYPE } from "./codes.ts";
import { HEADER_BYTES, MAX_COMPRESSION_POINTER_OFFSET, TCP_MAX_BYTES } from "./limits.ts";
import { decodeLabel, type QueryHeader } from "./question.ts";
import type { DnsRecord } from "./records.ts";
import { type DnsReply, OPT_RECORD_BYTES } from "./reply.ts";
import { encodeDnsName, isUnescapedDnsName } from "./wire-names.ts";

/** Maximum number of names for which a linear search is faster than a map lookup. */
const LINEAR_SEARCH_MAX = 8;
const UPPERCASE = /[A-Z]/;

/** Large enough for a maximum-size message plus the record that overflows it. */
const scratch = Buffer.alloc(2 * (TCP_MAX_BYTES + 1));

export interface EncodedReply {
  readonly message: Buffer;
  /** Offsets of the SOA serial numbers, which hold the current time. */
  readonly serials: readonly number[];
}

/**
 * Encodes a reply, omitting records with invalid names. Returns `undefined` if it exceeds the
 * maximum message size.
 */
export function encodeReply(reply: DnsReply, compress: boolean): Buffer | undefined {
  return encodeCacheableReply(reply, compress)?.message;
}

/**
 * Like `encodeReply`, but also returns the SOA serial offsets so that a cached copy can be updated.
 */
export function encodeCacheableReply(reply: DnsReply, compress: boolean): EncodedReply | undefined {
  const { at, serials } = write(reply, compress);
  return at > TCP_MAX_BYTES
    ? undefined
    : { message: Buffer.from(scratch.subarray(0, at)), serials };
}

/**
 * Returns the encoded size without EDNS. A result above 65,535 means that the message cannot be
 * sent.
 */
export function computeEncodedReplySize(reply: DnsReply, compress: boolean): number {
  return write({ ...reply, edns: undefined }, compress).at;
}

/** Returns a cheap upper bound on the encoded size, ignoring name compression. */
export function estimateMaxReplySize({
  head,
  answers,
  authorities,
  additionals,
}: DnsReply): number {
  const questionLength = head.questionBytes.length;
  let bytes = HEADER_BYTES + questionLength;
  for (const records of [answers, authorities, additionals]) {
    for (const { name, data } of records) {
      bytes += (questionLength > 0 && name === head.name ? questionLength : nameBytes(name)) + 10;
      bytes += dataBound(data);
    }
  }
  return bytes;
}

function dataBound(data: DnsRecord["data"]): number {
  switch (data.kind) {
    case "bytes":
      return data.bytes.length;
    case "name":
      return nameBytes(data.target);
    case "srv":
      return 6 + nameBytes(data.target);
    case "soa":
      return 20 + nameBytes(data.server) + nameBytes(data.mailbox);
    default:
      return assertNever(data);
  }
}

function nameBytes(name: string): number {
  return isUnescapedDnsName(name) ? name.length + 2 : (encodeDnsName(name)?.bytes.length ?? 0) + 1;
}

function write(reply: DnsReply, compress: boolean): Writer {
  const writer = new Writer(compress, reply.head);
  const answers = writer.records(reply.answers);
  const authorities = writer.records(reply.authorities);
  const additionals = writer.records(reply.additionals);
  if (reply.edns !== undefined) writer.opt(reply.edns.size, reply.edns.option);
  writeHeader(reply, answers, authorities, additionals + (reply.edns === undefined ? 0 : 1));
  return writer;
}

function writeHeader(
  reply: DnsReply,
  ...counts: readonly [answers: number, authorities: number, additionals: number]
): void {
  const { head } = reply;
  const flags =
    0x8000 |
    (head.opcode << 11) |
    (reply.authoritative ? 0x0400 : 0) |
    (reply.truncated ? 0x0200 : 0) |
    head.echoed |
    (reply.recursionAvailable ? 0x0080 : 0) |
    reply.code;
  scratch.writeUInt16BE(head.id, 0);
  scratch.writeUInt16BE(flags, 2);
  scratch.writeUInt16BE(head.questionBytes.length > 0 ? 1 : 0, 4);
  scratch.writeUInt16BE(counts[0], 6);
  scratch.writeUInt16BE(counts[1], 8);
  scratch.writeUInt16BE(counts[2], 10);
}

const NO_SERIALS: readonly number[] = [];

/** Writes records sequentially, with name compression (RFC 1035 §4.1.4). */
class Writer {
  at: number;
  serials = NO_SERIALS;
  readonly #compress: boolean;
  readonly #question: Uint8Array;
  /**
   * The question name, which compression pointers can refer to. It is empty if there is no
   * question. It is also empty for the root name, because a pointer to the root would save no
   * space.
   */
  readonly #questionName: string;
  /** The table is created when the writer first encounters a name other than the question name. */
  #compressionTable: CompressionTable | undefined;

  constructor(compress: boolean, head: QueryHeader) {
    this.#compress = compress;
    this.#question = head.questionBytes;
    this.#questionName = compress && head.questionBytes.length > 0 ? head.name : "";
    scratch.set(head.questionBytes, HEADER_BYTES);
    this.at = HEADER_BYTES + head.questionBytes.length;
  }

  /** Writes the records and returns the number written. */
  records(records: readonly DnsRecord[]): number {
    let count = 0;
    for (const record of records) {
      if (this.at > TCP_MAX_BYTES) return count;
      if (!this.#isWritable(record)) continue;
      this.#record(record);
      count += 1;
    }
    return count;
  }

  opt(size: number, option: Uint8Array): void {
    const end = this.at + OPT_RECORD_BYTES + option.length;
    scratch.fill(0, this.at, end);
    scratch.writeUInt16BE(RECORD_TYPE.OPT, this.at + 1);
    scratch.writeUInt16BE(size, this.at + 3);
    scratch.writeUInt16BE(option.length, this.at + 9);
    scratch.set(option, this.at + OPT_RECORD_BYTES);
    this.at = end;
  }

  #record({ name, type, ttl, data }: DnsRecord): void {
    this.#name(name, true);
    scratch.writeUInt16BE(type, this.at);
    scratch.writeUInt16BE(DNS_CLASS_IN, this.at + 2);
    // a prepared query's TTL may overflow; keep the low 32 bits, as Consul does
    scratch.writeUInt32BE(ttl >>> 0, this.at + 4);
    const start = this.at + 10;
    this.at = start;
    this.#data(data);
    scratch.writeUInt16BE(this.at - start, start - 2);
  }

  #data(data: DnsRecord["data"]): void {
    switch (data.kind) {
      case "bytes":
        scratch.set(data.bytes, this.at);
        this.at += data.bytes.length;
        return;
      case "name":
        return this.#name(data.target, true);
      case "srv":
        scratch.writeUInt16BE(data.priority, this.at);
        scratch.writeUInt16BE(data.weight, this.at + 2);
        scratch.writeUInt16BE(data.port, this.at + 4);
        this.at += 6;
        // RFC 2782: the target is not compressed, but later names may point to it.
        return this.#name(data.target, false);
      case "soa":
        this.#name(data.server, true);
        this.#name(data.mailbox, true);
        this.serials = [...this.serials, this.at];
        for (const part of data.numbers) {
          scratch.writeUInt32BE(part >>> 0, this.at);
          this.at += 4;
        }
        return;
      default:
        return assertNever(data);
    }
  }

  #name(name: string, mayPoint: boolean): void {
    if (mayPoint && name !== "" && name === this.#questionName) this.#pointer(HEADER_BYTES);
    else if (isUnescapedDnsName(name)) this.#plainName(name, mayPoint);
    else this.#escapedName(name, mayPoint);
  }

  #plainName(name: string, mayPoint: boolean): void {
    for (let from = 0; ; ) {
      if (this.#tryWritePointer(from === 0 ? name : name.slice(from), this.at, mayPoint)) return;
      const dot = name.indexOf(".", from);
      const end = dot === -1 ? name.length : dot;
      scratch[this.at++] = end - from;
      for (let at = from; at < end; at++) scratch[this.at++] = name.charCodeAt(at);
      if (dot === -1) break;
      from = dot + 1;
    }
    scratch[this.at++] = 0;
  }

  #escapedName(name: string, mayPoint: boolean): void {
    const wire = encodeDnsName(name);
    if (wire === undefined) return; // unreachable: checked by `#isWritable`
    const { bytes, suffixes: ends, offsets } = wire;
    const start = this.at;
    for (const [part, end] of ends.entries()) {
      const from = offsets[part] ?? 0;
      if (this.#tryWritePointer(end, start + from, mayPoint)) return;
      const to = offsets[part + 1] ?? bytes.length;
      scratch.set(bytes.subarray(from, to), this.at);
      this.at += to - from;
    }
    scratch[this.at++] = 0;
  }

  /**
   * Writes a compression pointer and returns true if the suffix is already in the message.
   * Otherwise records a new suffix at `offset` and returns false.
   */
  #tryWritePointer(end: string, offset: number, mayPoint: boolean): boolean {
    if (!this.#compress) return false;
    this.#compressionTable ??= new CompressionTable(this.#questionName, this.#question);
    const there = this.#compressionTable.find(end);
    if (there === undefined && offset <= MAX_COMPRESSION_POINTER_OFFSET)
      this.#compressionTable.add(end, offset);
    if (there === undefined || !mayPoint) return false;
    this.#pointer(there);
    return true;
  }

  #pointer(offset: number): void {
    scratch.writeUInt16BE(0xc000 | offset, this.at);
    this.at += 2;
  }

  /**
   * Returns whether the record's names and data can be encoded. The question name is known to be
   * valid.
   */
  #isWritable({ name, data }: DnsRecord): boolean {
    if ((name === "" || name !== this.#questionName) && !isName(name)) return false;
    switch (data.kind) {
      case "bytes":
        // node metadata in a TXT record can exceed this limit
        return data.bytes.length <= TCP_MAX_BYTES;
      case "name":
      case "srv":
        return isName(data.target);
      case "soa":
        return isName(data.server) && isName(data.mailbox);
      default:
        return assertNever(data);
    }
  }
}

function isName(name: string): boolean {
  return isUnescapedDnsName(name) || encodeDnsName(name) !== undefined;
}

/**
 * Offsets of the names and suffixes in a message being encoded, starting with the question name
 * (RFC 1035 §4.1.4).
 */
class CompressionTable {
  readonly #question: string;
  /**
   * Whether the question name has no escapes. If so, offsets in its text form equal offsets in its
   * wire form.
   */
  readonly #isPlain: boolean;
  readonly #texts: string[] = [];
  readonly #offsets: number[] = [];
  #table: Map<string, number> | undefined;

  /** Takes the question name as text and in wire format. */
  constructor(question: string, bytes: Uint8Array) {
    this.#question = question;
    this.#isPlain = !question.includes("\\");
    if (!this.#isPlain) this.#addSuffixes(bytes);
  }

  /**
   * Returns the offset of a name in the message. Suffixes of the question name are skipped if they
   * contain uppercase letters, because a cached response is reused for queries that differ only in
   * case.
   */
  find(name: string): number | undefined {
    const before = this.#question.length - name.length;
    if (this.#isPlain && before >= 0 && this.#question.endsWith(name)) {
      if (before === 0 || (this.#question[before - 1] === "." && !UPPERCASE.test(name)))
        return HEADER_BYTES + before;
    }
    if (this.#table !== undefined) return this.#table.get(name);
    const at = this.#texts.indexOf(name);
    return at === -1 ? undefined : this.#offsets[at];
  }

  add(name: string, offset: number): void {
    if (this.#table === undefined && this.#texts.length === LINEAR_SEARCH_MAX)
      this.#table = new Map(this.#texts.map((text, at) => [text, this.#offsets[at] ?? 0]));
    if (this.#table !== undefined) {
      this.#table.set(name, offset);
      return;
    }
    this.#texts.push(name);
    this.#offsets.push(offset);
  }

  #addSuffixes(question: Uint8Array): void {
    const labels: { readonly offset: number; readonly text: string }[] = [];
    const bytes = Buffer.from(question.buffer, question.byteOffset, question.length);
    for (let at = 0, length = bytes[0] ?? 0; length > 0; length = bytes[at] ?? 0) {
      labels.push({ offset: HEADER_BYTES + at, text: decodeLabel(bytes, at + 1, at + 1 + length) });
      at += length + 1;
    }
    let end = "";
    for (const { offset, text } of labels.reverse()) {
      end = end === "" ? text : `${text}.${end}`;
      if (offset === HEADER_BYTES || !UPPERCASE.test(end)) this.add(end, offset);
    }
  }
}
