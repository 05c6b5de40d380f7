import dgram from "node:dgram";
import net from "node:net";
import dnsPacket, { type DecodedPacket, type StringAnswer } from "dns-packet";
import { AnswerStore } from "../../../src/agent/answers/index.ts";
import {
  type DnsOptions,
  type DnsServer,
  type DnsSettings,
  startDnsServer,
} from "../../../src/api/dns/index.ts";
import {
  type Clock,
  createRealPlatform,
  type RealPlatform,
} from "../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../src/lib/util/errors.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import type { InstanceWithChecks, ReadOptions } from "../../../src/model/index.ts";
import { ImmediateJobSupervisor } from "../job-failures.ts";
import { sampleService } from "../samples.ts";

export const SETTINGS: DnsSettings = {
  allowStale: true,
  maxStaleMs: 1e12,
  nodeTtlS: 0,
  serviceTtlS: {},
  onlyPassing: false,
  enableTruncate: true,
  disableCompression: false,
  aRecordLimit: 0,
  udpAnswerLimit: 3,
  nodeMetaTxt: true,
  soa: { refresh: 1, retry: 2, expire: 3, minTtl: 4 },
  useCache: false,
  cacheMaxAgeMs: 0,
  recursors: [],
  recursorTimeoutMs: 2_000,
};

/** Builds instances of a service, each on its own node with a 10.x.y.z address. */
export function buildInstances(service: string, count: number): readonly InstanceWithChecks[] {
  return Array.from({ length: count }, (_, n) => ({
    node: {
      id: "",
      node: `node-${n}`,
      address: `10.${n >> 16}.${(n >> 8) & 255}.${n & 255}`,
      datacenter: "dc1",
      taggedAddresses: undefined,
      meta: undefined,
      createIndex: 1,
      modifyIndex: 1,
    },
    service: {
      ...sampleService(`${service}-${n}`, { node: `node-${n}`, service, port: 8000 }),
      createIndex: 1,
      modifyIndex: 1,
    },
    checks: [],
  }));
}

/** Returns a store of answers for which no server tracks any. */
export function createUntrackedStore(clock: Clock): AnswerStore {
  return new AnswerStore({ clock, isServer: false, isOutage: () => false, servers: undefined });
}

/** Returns a store of answers whose server never invalidates any. */
function createTrackedStore(clock: Clock): AnswerStore {
  const position = { index: 0 };
  const renewal = {
    tracker: "t",
    sequence: 0,
    ids: [],
    position,
    isCurrent: true,
    lastContactMs: 0,
  };
  const call = (method: string) =>
    (method === "Answers.Renew" ? Promise.resolve(renewal) : new Promise(() => {})) as never;
  const servers = { backend: { call }, floor: { get: () => position, raise: async () => {} } };
  return new AnswerStore({ clock, isServer: false, isOutage: () => false, servers });
}

/** An in-process DNS server on a free port that serves a fixed set of services. */
export class TestDns implements AsyncDisposable {
  readonly platform: RealPlatform;
  readonly jobs = new ImmediateJobSupervisor();
  /** What the fake server reports with each result. */
  lastContactMs = 0;
  readonly #scope = new Scope();
  #server: DnsServer | undefined;

  private constructor() {
    this.platform = createRealPlatform(this.#scope, { log: { level: "error", write: () => {} } });
  }

  static async start(
    services: Readonly<Record<string, readonly InstanceWithChecks[]>>,
    settings: Partial<DnsSettings> = {},
    deps: Partial<Pick<DnsOptions, "members" | "registrations" | "clientNames" | "clientZone">> & {
      readonly isTracked?: boolean;
    } = {},
  ): Promise<TestDns> {
    const test = new TestDns();
    let index = 0;
    test.#server = await startDnsServer({
      identity: {
        domain: "consul",
        altDomain: "",
        datacenter: "dc1",
        nodeName: "self",
        translateWanAddrs: false,
      },
      settings: { ...SETTINGS, ...settings },
      listenAddresses: ["127.0.0.1:0"],
      answers: (deps.isTracked ? createTrackedStore : createUntrackedStore)(test.platform.clock),
      backend: {
        call: async (method, request) => {
          if (method !== "Health.ServiceNodes")
            throw new KvorumError("no-leader", "No cluster leader");
          const { service } = request as { readonly service: string };
          const isTracked = (request as { options: ReadOptions }).options.tracking && true;
          const meta = {
            index: ++index,
            lastContactMs: test.lastContactMs,
            knownLeader: true,
            isTracked,
          };
          // Only this method is implemented.
          return { value: services[service] ?? [], meta } as never;
        },
      },
      members: deps.members,
      registrations: deps.registrations,
      ...(deps.clientZone === undefined ? {} : { clientZone: deps.clientZone }),
      ...(deps.clientNames === undefined ? {} : { clientNames: deps.clientNames }),
      platform: { ...test.platform, jobs: test.jobs },
    });
    return test;
  }

  get port(): number {
    return Number(this.#server?.addresses[0]?.split(":")[1]);
  }

  configure(settings: Partial<DnsSettings>): void {
    this.#server?.configure({ ...SETTINGS, ...settings });
  }

  /** Returns the value of a DNS counter. */
  async getCounter(name: string): Promise<number> {
    const { text } = await this.platform.metricsView.prometheus();
    return Number(
      new RegExp(`^consul_dns_${name}\\{[^}]*\\} (\\d+)`, "m").exec(text)?.[1] ?? Number.NaN,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server?.[Symbol.asyncDispose]();
    await this.#scope[Symbol.asyncDispose]();
  }
}

/** Returns a fake recursor's response to a query, or `undefined` to drop it. */
export type RecursorHandler = (
  question: DecodedPacket,
  transport: "udp" | "tcp",
) => Buffer | undefined;

/** A fake recursor that listens on UDP and TCP on one free port. */
export class TestRecursor implements AsyncDisposable {
  readonly #socket: dgram.Socket;
  readonly #server: net.Server;
  /** The transport and name of each query received. */
  readonly queries: string[] = [];
  readonly address: string;

  private constructor(socket: dgram.Socket, server: net.Server, handler: RecursorHandler) {
    this.#socket = socket;
    this.#server = server;
    this.address = `127.0.0.1:${socket.address().port}`;
    socket.on("message", (bytes, from) => {
      const answer = this.#handle(bytes, "udp", handler);
      if (answer !== undefined) socket.send(answer, from.port, from.address);
    });
    server.on("connection", (connection) => {
      connection.on("error", () => {});
      connection.on("data", (bytes: Buffer) => {
        const answer = this.#handle(bytes.subarray(2), "tcp", handler);
        if (answer === undefined) return;
        const length = Buffer.alloc(2);
        length.writeUInt16BE(answer.length);
        connection.write(Buffer.concat([length, answer]));
      });
    });
  }

  static async start(handler: RecursorHandler): Promise<TestRecursor> {
    const server = net.createServer();
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const { port } = server.address() as net.AddressInfo;
    const socket = dgram.createSocket("udp4");
    await new Promise<void>((resolve) => socket.bind(port, "127.0.0.1", resolve));
    return new TestRecursor(socket, server, handler);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await new Promise<void>((resolve) => this.#socket.close(() => resolve()));
    this.#server.close();
  }

  #handle(bytes: Buffer, transport: "udp" | "tcp", handler: RecursorHandler): Buffer | undefined {
    const question = tryDecode(bytes);
    if (question === undefined) return undefined;
    this.queries.push(`${transport} ${question.questions?.[0]?.name}`);
    return handler(question, transport);
  }
}

function tryDecode(bytes: Buffer): DecodedPacket | undefined {
  try {
    return dnsPacket.decode(bytes);
  } catch {
    return undefined; // ignore malformed queries
  }
}

/** Encodes a response with the specified A records, code and flags. */
export function reply(
  question: DecodedPacket,
  ips: readonly string[],
  { code = 0, truncated = false, id = question.id ?? 0 } = {},
): Buffer {
  const name = question.questions?.[0]?.name ?? "";
  const answers = ips.map((data): StringAnswer => ({ type: "A", name, ttl: 77, data }));
  const flags =
    dnsPacket.RECURSION_AVAILABLE | code | (truncated ? dnsPacket.TRUNCATED_RESPONSE : 0);
  return Buffer.from(
    dnsPacket.encode({ type: "response", id, flags, questions: question.questions ?? [], answers }),
  );
}
