import dnsPacket, { type Answer } from "dns-packet";
import {
  type Connection,
  type Job,
  type Logger,
  type Platform,
  parseAddress,
} from "../../lib/platform/index.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import { DnsTcpMessageReader, frameDnsMessage } from "./frames.ts";
import { MAX_CONCURRENT_RECURSIONS, UDP_MAX_BYTES } from "./limits.ts";
import type { DnsMetrics } from "./metrics.ts";
import { buildAddressRecord, buildCnameRecord, type DnsRecord } from "./records.ts";
import type { DnsSettings } from "./settings.ts";

type RecursorSettings = Pick<DnsSettings, "recursors" | "recursorStrategy" | "recursorTimeoutMs">;

const NO_ERROR = 0;
const NAME_ERROR = 3;
const REFUSED = 5;

/**
 * Forwards queries to upstream DNS servers, trying each in order until a server returns NOERROR or
 * NXDOMAIN. To resist spoofing, each query uses its own source port and a random ID. The response
 * must match the port, the ID and the question (RFC 5452).
 */
export class UpstreamDnsForwarder {
  readonly #platform: Pick<Platform, "network" | "clock" | "random">;
  readonly #metrics: DnsMetrics;
  readonly #logger: Logger;
  readonly #job: Job;
  #inFlight = 0;
  /** The name that last got an error code, until a lookup succeeds. */
  #failedName: string | undefined;

  constructor(
    platform: Pick<Platform, "network" | "clock" | "random">,
    metrics: DnsMetrics,
    logger: Logger,
    job: Job,
  ) {
    this.#platform = platform;
    this.#metrics = metrics;
    this.#logger = logger;
    this.#job = job;
  }

  /**
   * Forwards a raw query over the client's transport. Returns the response with the client's ID
   * restored, or `undefined` if all recursors fail.
   */
  async forward(
    question: Buffer,
    transport: "udp" | "tcp",
    settings: RecursorSettings,
  ): Promise<Buffer | undefined> {
    if (this.#inFlight >= MAX_CONCURRENT_RECURSIONS) {
      this.#metrics.dropped.add(1);
      this.#job.recordFailure(
        `${MAX_CONCURRENT_RECURSIONS} queries are waiting; check that no recursor forwards them back to this agent`,
      );
      return undefined;
    }
    this.#inFlight += 1;
    try {
      for (const recursor of this.#order(settings)) {
        const answer = await this.#tryRecursor(
          recursor,
          question,
          transport,
          settings.recursorTimeoutMs,
        );
        if (answer === undefined) continue;
        answer.writeUInt16BE(question.readUInt16BE(0), 0);
        return answer;
      }
      return undefined;
    } finally {
      this.#inFlight -= 1;
    }
  }

  /**
   * Resolves an external name to A and CNAME records, retrying over TCP if the response is
   * truncated. Returns an empty list on failure.
   */
  async resolveAddresses(name: string, settings: RecursorSettings): Promise<readonly DnsRecord[]> {
    const question = dnsPacket.encode({
      type: "query",
      id: 0,
      flags: dnsPacket.RECURSION_DESIRED,
      questions: [{ type: "A", name }],
    });
    let answer = await this.forward(question, "udp", settings);
    if (answer !== undefined && isTruncated(answer))
      answer = (await this.forward(question, "tcp", settings)) ?? answer;
    return answer === undefined ? [] : decodeRecords(answer);
  }

  #order({ recursors, recursorStrategy }: RecursorSettings): readonly string[] {
    if (recursorStrategy !== "random") return recursors;
    const remaining = [...recursors];
    return recursors.flatMap(() =>
      remaining.splice(this.#platform.random.int(remaining.length), 1),
    );
  }

  async #tryRecursor(
    recursor: string,
    question: Buffer,
    transport: "udp" | "tcp",
    timeoutMs: number,
  ): Promise<Buffer | undefined> {
    try {
      const answer = await this.#exchange(recursor, question, transport, timeoutMs);
      const code = (answer[3] ?? 0) & 15;
      if (code === NO_ERROR || code === NAME_ERROR) {
        this.#failedName = undefined;
        this.#job.recordSuccess();
        return answer;
      }
      this.#recordErrorCode(recursor, question, code);
      const isRefused = code === REFUSED;
      const message = isRefused ? "Recursor refused the query" : "Recursor returned an error";
      this.#logger.debug(message, { recursor, code }, { isEvidence: isRefused });
    } catch (error) {
      this.#job.recordFailure(`recursor ${recursor}: ${getErrorMessage(error)}`);
      this.#logger.warn("Recursor did not respond", { recursor, error });
    }
    this.#metrics.recursorFailed.add(1);
    return undefined;
  }

  /** Errors for only one name may be the fault of its domain, so they do not count as failures. */
  #recordErrorCode(recursor: string, question: Buffer, code: number): void {
    const name = question.toString("latin1", 12, questionEnd(question) - 4).toLowerCase();
    if (code === REFUSED) this.#job.recordFailure(`recursor ${recursor}: it refuses the queries`);
    else if (name !== (this.#failedName ?? name))
      this.#job.recordFailure(`recursor ${recursor}: it answers different names with an error`);
    this.#failedName = name;
  }

  async #exchange(
    recursor: string,
    question: Buffer,
    transport: "udp" | "tcp",
    timeoutMs: number,
  ): Promise<Buffer> {
    const { host, port } = parseAddress(recursor);
    const [ip = host] = await this.#platform.network.resolve(host);
    const query = Buffer.from(question);
    query.writeUInt16BE(this.#platform.random.int(0x1_0000), 0);
    return transport === "udp"
      ? this.#overUdp(ip, port, query, timeoutMs)
      : this.#overTcp(ip, port, query, timeoutMs);
  }

  async #overUdp(host: string, port: number, query: Buffer, timeoutMs: number): Promise<Buffer> {
    let settle: ((answer: Buffer | Error) => void) | undefined;
    const answered = new Promise<Buffer>((resolve, reject) => {
      settle = (answer) => (answer instanceof Error ? reject(answer) : resolve(answer));
    });
    const socket = await this.#platform.network.bindDatagrams(
      host.includes(":") ? "[::]:0" : "0.0.0.0:0",
      {
        onMessage: (bytes, from) => {
          if (
            from.host === host &&
            from.port === port &&
            bytes.length <= UDP_MAX_BYTES &&
            isResponseTo(bytes, query)
          )
            settle?.(bytes);
        },
        onSendFailed: (_to, error) => settle?.(error),
      },
    );
    const deadline = this.#platform.clock.after(timeoutMs, () =>
      settle?.(new Error(`no response in ${timeoutMs} ms`)),
    );
    try {
      socket.send(query, { host, port });
      return await answered;
    } finally {
      deadline[Symbol.dispose]();
      await socket[Symbol.asyncDispose]();
    }
  }

  async #overTcp(host: string, port: number, query: Buffer, timeoutMs: number): Promise<Buffer> {
    let connection: Connection | undefined;
    let deadline: Disposable | undefined;
    let over = false;
    try {
      return await new Promise<Buffer>((resolve, reject) => {
        deadline = this.#platform.clock.after(timeoutMs, () =>
          reject(new Error(`no answer in ${timeoutMs} ms`)),
        );
        const reader = new DnsTcpMessageReader();
        const onData = (bytes: Buffer): void => {
          reader.push(bytes);
          const message = reader.next();
          if (message === undefined) return;
          if (isResponseTo(message, query)) resolve(message);
          else reject(new Error("response does not match the query"));
        };
        const handlers = {
          onData,
          onClose: (error: Error | undefined) => reject(error ?? new Error("EOF")),
        };
        const address = host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
        this.#platform.network
          .connect(address, () => handlers, timeoutMs)
          .then((opened) => {
            connection = opened;
            if (over) opened.destroy();
            else opened.write(frameDnsMessage(query));
          }, reject);
      });
    } finally {
      over = true;
      deadline?.[Symbol.dispose]();
      connection?.destroy();
    }
  }
}

/** Returns whether a message is the response to a query, with the same ID, name, type and class. */
function isResponseTo(bytes: Buffer, query: Buffer): boolean {
  if (
    bytes.length < 12 ||
    bytes.readUInt16BE(0) !== query.readUInt16BE(0) ||
    (bytes.readUInt16BE(2) & 0x8000) === 0
  )
    return false;
  const end = questionEnd(query);
  return (
    bytes.length >= end &&
    bytes.readUInt16BE(4) === 1 &&
    bytes.toString("latin1", 12, end).toLowerCase() ===
      query.toString("latin1", 12, end).toLowerCase()
  );
}

/** Returns the end offset of the question section in a validated message. */
function questionEnd(query: Buffer): number {
  let at = 12;
  for (let length = query[at] ?? 0; length > 0; length = query[at] ?? 0) at += length + 1;
  return Math.min(query.length, at + 5);
}

function isTruncated(answer: Buffer): boolean {
  return ((answer[2] ?? 0) & 0x02) !== 0;
}

/** Decodes the supported records of a recursor's response. */
function decodeRecords(answer: Buffer): readonly DnsRecord[] {
  let records: readonly Answer[];
  try {
    records = dnsPacket.decode(answer).answers ?? [];
  } catch {
    return []; // treat a malformed response as empty
  }
  return records.flatMap((record) => toDnsRecord(record) ?? []);
}

function toDnsRecord(record: Answer): DnsRecord | undefined {
  if (record.type === "A" || record.type === "AAAA")
    return buildAddressRecord(record.name, record.data, record.ttl ?? 0);
  return record.type === "CNAME"
    ? buildCnameRecord(record.name, record.data, record.ttl ?? 0)
    : undefined;
}
