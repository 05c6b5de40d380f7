import { V8_SPREAD_WORKAROUND } from "../../lib/util/stable-shape.ts";
import {
  DNS_CLASS_IN,
  DNS_OPCODE,
  type DnsResponseCode,
  EDNS_CLIENT_SUBNET_OPTION,
  RCODE,
  RECORD_TYPE,
} from "./codes.ts";
import { HEADER_BYTES, LABEL_MAX_BYTES, NAME_MAX_BYTES } from "./limits.ts";

/** The EDNS Client Subnet option (RFC 7871 §6). */
interface ClientSubnet {
  /** 1 for IPv4, 2 for IPv6, or 0 if there is no address. */
  readonly family: number;
  /** 4 or 16 bytes. */
  readonly address: Uint8Array;
  readonly prefix: number;
}

/** The client's EDNS parameters (RFC 6891). */
export interface EdnsOptions {
  /** Maximum UDP response size that the client accepts, in bytes. */
  readonly size: number;
  readonly subnet: ClientSubnet | undefined;
}

/** The parts of a query that are echoed in the response. */
export interface QueryHeader {
  readonly id: number;
  readonly opcode: number;
  /** Header flags to copy into the response. */
  readonly echoed: number;
  /** The raw question section (name, type and class), or empty if there was none. */
  readonly questionBytes: Uint8Array;
  /**
   * The name in its original case, without the trailing dot and with special bytes escaped (`\.`,
   * `\255`). Empty for the root or if there is no question.
   */
  readonly name: string;
}

export interface DnsQuestion extends QueryHeader {
  readonly type: number;
  readonly class: number;
  readonly edns: EdnsOptions | undefined;
}

export type DecodedQuery =
  | { readonly kind: "question"; readonly question: DnsQuestion }
  /** Respond with only this error code. */
  | { readonly kind: "refuse"; readonly head: QueryHeader; readonly code: DnsResponseCode }
  /** Drop the message: it is too short or is itself a response. */
  | { readonly kind: "ignore" };

/**
 * The RD and CD flags are copied from a query to its response (RFC 1035 §4.1.1, RFC 4035 §3.2.2).
 */
const RD = 0x0100;
const ECHOED = RD | 0x0010;
/** When rejecting a malformed message, Consul's DNS library also copies the TC, RA and AD flags. */
const ECHOED_REFUSED = ECHOED | 0x0200 | 0x0080 | 0x0020;
const EMPTY_BYTES = new Uint8Array(0);

/**
 * Decodes a query with the same rules as Consul's DNS library: exactly one question, and at most
 * one answer, one authority and two additional records. Other counts or a truncated message yield
 * FORMERR. Opcodes other than QUERY and NOTIFY yield NOTIMP.
 */
export function decodeQuestion(bytes: Buffer): DecodedQuery {
  if (bytes.length < HEADER_BYTES) return { kind: "ignore" };
  const flags = bytes.readUInt16BE(2);
  if ((flags & 0x8000) !== 0) return { kind: "ignore" };
  const opcode = (flags >> 11) & 15;
  const head: QueryHeader = {
    id: bytes.readUInt16BE(0),
    opcode,
    echoed: flags & ECHOED_REFUSED,
    questionBytes: EMPTY_BYTES,
    name: "",
  };
  if (opcode !== DNS_OPCODE.query && opcode !== DNS_OPCODE.notify)
    return { kind: "refuse", head, code: RCODE.notImplemented };
  const questions = bytes.readUInt16BE(4);
  const answers = bytes.readUInt16BE(6);
  const authorities = bytes.readUInt16BE(8);
  const additionals = bytes.readUInt16BE(10);
  if (questions !== 1 || answers > 1 || authorities > 1 || additionals > 2)
    return { kind: "refuse", head, code: RCODE.formatError };
  if (bytes.length === HEADER_BYTES) return { kind: "refuse", head, code: RCODE.refused };
  const section = readQuestionSection(bytes);
  if (section === undefined) return { kind: "refuse", head, code: RCODE.formatError };
  const { name, type, end } = section;
  const rest = readRest(bytes, end, answers + authorities + additionals);
  if (rest === undefined)
    return {
      kind: "refuse",
      head: { ...V8_SPREAD_WORKAROUND, ...head, questionBytes: section.bytes, name },
      code: RCODE.formatError,
    };
  const echoed = opcode === DNS_OPCODE.query ? flags & ECHOED : 0;
  return {
    kind: "question",
    question: {
      id: head.id,
      opcode,
      echoed,
      questionBytes: section.bytes,
      name,
      type,
      class: section.class,
      edns: rest.edns,
    },
  };
}

interface QuestionSection {
  readonly name: string;
  readonly type: number;
  readonly class: number;
  readonly bytes: Uint8Array;
  readonly end: number;
}

/**
 * Reads the question section. The message may end after the name or the type. Missing fields are
 * read as 0, and so is a truncated class field.
 */
function readQuestionSection(bytes: Buffer): QuestionSection | undefined {
  const named = readName(bytes);
  if (named === undefined) return undefined;
  const { name, end } = named;
  const left = bytes.length - end;
  if (left === 1) return undefined;
  const type = left >= 2 ? bytes.readUInt16BE(end) : 0;
  const kind = left >= 4 ? bytes.readUInt16BE(end + 2) : 0;
  if (left >= 4)
    return { name, type, class: kind, bytes: bytes.subarray(HEADER_BYTES, end + 4), end: end + 4 };
  const whole = Buffer.alloc(end - HEADER_BYTES + 4);
  bytes.copy(whole, 0, HEADER_BYTES, left >= 2 ? end + 2 : end);
  return { name, type, class: kind, bytes: whole, end: bytes.length };
}

/**
 * Reads the question name. Rejects compression pointers, because the first name in a message has no
 * earlier name to point to.
 */
function readName(bytes: Buffer): { readonly name: string; readonly end: number } | undefined {
  let at = HEADER_BYTES;
  let plain = true;
  for (;;) {
    const length = bytes[at];
    if (length === undefined || length > LABEL_MAX_BYTES) return undefined;
    at += 1;
    if (length === 0) break;
    const end = at + length;
    if (end > bytes.length || end + 1 - HEADER_BYTES > NAME_MAX_BYTES) return undefined;
    for (; at < end; at++) plain &&= isPlain(bytes[at] ?? 0);
  }
  return { name: plain ? plainName(bytes, at) : readLabels(bytes).join("."), end: at };
}

const plainText = Buffer.alloc(NAME_MAX_BYTES);

/** Decodes a name that needs no escaping by replacing its length bytes with dots. */
function plainName(bytes: Buffer, end: number): string {
  const length = bytes.copy(plainText, 0, HEADER_BYTES, end);
  for (let at = plainText[0] ?? 0; at < length - 1; ) {
    const next = at + 1 + (plainText[at + 1] ?? 0);
    plainText[at + 1] = 0x2e;
    at = next;
  }
  return plainText.toString("latin1", 1, length - 1);
}

function readLabels(bytes: Buffer): readonly string[] {
  const labels: string[] = [];
  for (let at = HEADER_BYTES, length = bytes[at] ?? 0; length > 0; length = bytes[at] ?? 0) {
    labels.push(decodeLabel(bytes, at + 1, at + 1 + length));
    at += length + 1;
  }
  return labels;
}

/** Decodes a label, escaping special bytes so that distinct wire names remain distinct as text. */
export function decodeLabel(bytes: Buffer, from: number, to: number): string {
  let plain = true;
  for (let at = from; at < to && plain; at++) plain = isPlain(bytes[at] ?? 0);
  if (plain) return bytes.toString("latin1", from, to);
  let text = "";
  for (const byte of bytes.subarray(from, to)) {
    if (byte < 33 || byte > 126) text += `\\${String(byte).padStart(3, "0")}`;
    else text += isPlain(byte) ? String.fromCharCode(byte) : `\\${String.fromCharCode(byte)}`;
  }
  return text;
}

function isPlain(byte: number): boolean {
  return (
    byte > 32 &&
    byte < 127 &&
    byte !== 0x2e &&
    byte !== 0x5c &&
    byte !== 0x22 &&
    byte !== 0x28 &&
    byte !== 0x29 &&
    byte !== 0x3b &&
    byte !== 0x40
  );
}

/**
 * Scans the records after the question for an OPT record. Returns `undefined` if they are
 * malformed. The message may end between records.
 */
function readRest(
  bytes: Buffer,
  from: number,
  count: number,
): { readonly edns: EdnsOptions | undefined } | undefined {
  let at = from;
  let edns: EdnsOptions | undefined;
  for (let left = count; left > 0 && at < bytes.length; left--) {
    const data = skipName(bytes, at);
    if (data === undefined || data + 10 > bytes.length) return undefined;
    const end = data + 10 + bytes.readUInt16BE(data + 8);
    if (end > bytes.length) return undefined;
    if (bytes.readUInt16BE(data) === RECORD_TYPE.OPT) {
      const options = readOptions(bytes, data + 10, end);
      if (options === undefined) return undefined;
      edns = { size: bytes.readUInt16BE(data + 2), subnet: options.subnet };
    }
    at = end;
  }
  return { edns };
}

function skipName(bytes: Buffer, from: number): number | undefined {
  for (let at = from; ; ) {
    const length = bytes[at];
    if (length === undefined) return undefined;
    if (length === 0) return at + 1;
    if (length >= 0xc0) return at + 2 <= bytes.length ? at + 2 : undefined;
    if (length > LABEL_MAX_BYTES) return undefined;
    at += length + 1;
  }
}

function readOptions(
  bytes: Buffer,
  from: number,
  end: number,
): { readonly subnet: ClientSubnet | undefined } | undefined {
  let subnet: ClientSubnet | undefined;
  for (let at = from; at < end; ) {
    if (at + 4 > end) return undefined;
    const [code, length] = [bytes.readUInt16BE(at), bytes.readUInt16BE(at + 2)];
    if (at + 4 + length > end) return undefined;
    if (code === EDNS_CLIENT_SUBNET_OPTION) {
      subnet = readSubnet(bytes.subarray(at + 4, at + 4 + length));
      if (subnet === undefined) return undefined;
    }
    at += 4 + length;
  }
  return { subnet };
}

function readSubnet(bytes: Buffer): ClientSubnet | undefined {
  if (bytes.length < 4) return undefined;
  const [family, prefix, scope] = [bytes.readUInt16BE(0), bytes[2] ?? 0, bytes[3] ?? 0];
  const size = family === 1 ? 4 : family === 2 ? 16 : 0;
  if (family > 2 || prefix > size * 8 || scope > size * 8) return undefined;
  const address = Buffer.alloc(size);
  bytes.copy(address, 0, 4, 4 + size);
  return { family, address, prefix };
}

/** Builds an internal query for following a CNAME. */
export function buildCnameTargetQuestion(name: string, type: number): DnsQuestion {
  return {
    id: 0,
    opcode: DNS_OPCODE.query,
    echoed: RD,
    questionBytes: EMPTY_BYTES,
    name,
    type,
    class: DNS_CLASS_IN,
    edns: undefined,
  };
}
