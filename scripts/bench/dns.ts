import dgram from "node:dgram";
import net from "node:net";
import { encodeTestQuery } from "../../test/support/dns/client.ts";
import type { ServerProcess } from "../../test/support/server-process.ts";
import { alternate, type BenchContext, withClusters } from "./contestants.ts";

const PORT = 8600;
const SOCKETS = 4;
/** Number of in-flight queries per socket. */
const IN_FLIGHT = 16;
/** After this long without a response, in-flight queries are considered lost and replaced. */
const LOST_MS = 500;
/** Number of name variants in the randomized-case benchmark. */
const CASE_VARIANTS = 4_000;
/** Number of distinct names in the benchmarks that query a different name each time. */
const MANY_NAMES = 10_000;
const SERVICES_PER_TRANSACTION = 60;
const WRITERS = 8;
const TCP_CONNECTIONS = 16;

/** A list to cycle through, or a function that returns the next query. */
type Questions = readonly Buffer[] | (() => Buffer);

interface Kind {
  readonly name: string;
  readonly questions: Questions;
  /** Whether the benchmark page includes this query type. */
  readonly onPage?: true;
}

const KINDS: readonly Kind[] = [
  {
    name: "A, 3 instances (cached)",
    onPage: true,
    questions: [encodeTestQuery("A web.service.consul")],
  },
  {
    name: "SRV, 3 instances (cached)",
    onPage: true,
    questions: [encodeTestQuery("SRV web.service.consul edns=1232")],
  },
  {
    name: "SRV, 40 instances (cached)",
    questions: [encodeTestQuery("SRV many.service.consul edns=4096")],
  },
  { name: "A, node", questions: [encodeTestQuery("A web-1.node.consul")] },
  { name: "A, nonexistent name", questions: [encodeTestQuery("A nosuch.service.consul")] },
  { name: "A, prepared query", questions: [encodeTestQuery("A web.query.consul")] },
  { name: "A, .addr", questions: [encodeTestQuery("A 0a000001.addr.consul")] },
  { name: "PTR", questions: [encodeTestQuery("PTR 1.3.0.10.in-addr.arpa")] },
  {
    name: "A, 3 instances, randomized case (0x20)",
    questions: buildQueries(CASE_VARIANTS, (n) => `A ${randomizeCase("web.service.consul", n)}`),
  },
  {
    name: "A, cycling through 10,000 services (mostly cached)",
    onPage: true,
    questions: buildQueries(MANY_NAMES, (n) => `A s${n}.service.consul`),
  },
  {
    name: "SRV, cycling through 10,000 services (mostly cached)",
    onPage: true,
    questions: buildQueries(MANY_NAMES, (n) => `SRV s${n}.service.consul edns=1232`),
  },
  {
    name: "A, cycling through 10,000 client subnets",
    questions: buildQueries(
      MANY_NAMES,
      (n) => `A web.service.consul subnet=10.${n >> 8}.${n & 255}.0/24`,
    ),
  },
  {
    name: "A, a new nonexistent name each time",
    onPage: true,
    questions: buildUniqueQueries((n) => `A none${n}.service.consul`),
  },
];

const TCP_KINDS: readonly (readonly [name: string, question: string])[] = [
  ["A, 3 instances", "A web.service.consul"],
  ["SRV, 40 instances", "SRV many.service.consul"],
  ["A, nonexistent name", "A nosuch.service.consul"],
  ["PTR", "PTR 1.3.0.10.in-addr.arpa"],
];

/** Benchmarks DNS throughput and CPU time per response on one server, for each query type. */
export async function benchDns(bench: BenchContext): Promise<void> {
  await withClusters(bench, { servers: 1 }, async (standings) => {
    for (const standing of standings) await fill(await standing.leader());
    for (const { name, questions, onPage } of KINDS) {
      if (bench.page && !onPage) continue;
      for (const standing of standings)
        await overUdp(await standing.leader(), questions, Math.min(1, bench.seconds));
      await alternate(bench.rounds, standings, async (standing) => {
        const { perSecond, processorUs } = await overUdp(
          await standing.leader(),
          questions,
          bench.seconds,
        );
        bench.figures.add(standing.at, `DNS ${name}`, "per second", "more", perSecond);
        bench.figures.add(
          standing.at,
          `DNS ${name}: CPU time per query`,
          "µs",
          "less",
          processorUs,
        );
      });
    }
    for (const [name, question] of bench.page ? [] : TCP_KINDS) {
      await alternate(bench.rounds, standings, async (standing) => {
        const { perSecond, processorUs } = await overTcp(
          await standing.leader(),
          encodeTestQuery(question),
          bench.seconds,
        );
        bench.figures.add(
          standing.at,
          `DNS ${name}, over ${TCP_CONNECTIONS} TCP connections`,
          "per second",
          "more",
          perSecond,
        );
        bench.figures.add(
          standing.at,
          `DNS ${name}, over ${TCP_CONNECTIONS} TCP connections: CPU time per query`,
          "µs",
          "less",
          processorUs,
        );
      });
    }
  });
}

async function fill({ api }: ServerProcess): Promise<void> {
  const register = (service: string, n: number): Promise<unknown> => {
    const body = {
      Node: `${service}-${n}`,
      Address: `10.0.${service.length}.${n}`,
      Service: { ID: `${service}-${n}`, Service: service, Port: 8_000 + n },
    };
    return api.json("PUT", "/v1/catalog/register", { body: JSON.stringify(body) });
  };
  for (let n = 1; n <= 3; n++) await register("web", n);
  for (let n = 1; n <= 40; n++) await register("many", n);
  await api.json("POST", "/v1/query", {
    body: JSON.stringify({ Name: "web", Service: { Service: "web" } }),
  });
  await api.json("PUT", "/v1/catalog/register", {
    body: JSON.stringify({ Node: "host", Address: "10.9.9.9" }),
  });
  let next = 0;
  const writer = async (): Promise<void> => {
    while (next < MANY_NAMES) {
      const first = next;
      next += SERVICES_PER_TRANSACTION;
      const operations = Array.from(
        { length: Math.min(SERVICES_PER_TRANSACTION, MANY_NAMES - first) },
        (_, at) => {
          const name = `s${first + at}`;
          return {
            Service: {
              Verb: "set",
              Node: "host",
              Service: {
                ID: name,
                Service: name,
                Port: 1,
                Address: `10.${20 + ((first + at) >> 8)}.${(first + at) & 255}.1`,
              },
            },
          };
        },
      );
      const { status, body } = await api.request("PUT", "/v1/txn", {
        body: JSON.stringify(operations),
      });
      if (status !== 200) throw new Error(`Transaction: ${status} ${body.toString()}`);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
}

interface Rate {
  readonly perSecond: number;
  readonly processorUs: number;
}

async function overUdp(
  server: ServerProcess,
  questions: Questions,
  seconds: number,
): Promise<Rate> {
  let answered = 0;
  let asked = 0;
  const sockets = Array.from({ length: SOCKETS }, () => dgram.createSocket("udp4"));
  const next =
    typeof questions === "function"
      ? questions
      : (): Buffer => questions[asked++ % questions.length] ?? Buffer.alloc(0);
  let before = 0;
  const lost = setInterval(() => {
    // If no response arrived during this interval, assume that all in-flight queries were lost and
    // send new ones.
    if (answered === before)
      for (const socket of sockets)
        for (let n = 0; n < IN_FLIGHT; n++) socket.send(next(), PORT, server.address);
    before = answered;
  }, LOST_MS);
  const processor = server.process.cpuTimeMs();
  const began = performance.now();
  for (const socket of sockets) {
    socket.on("message", () => {
      answered += 1;
      socket.send(next(), PORT, server.address);
    });
    for (let n = 0; n < IN_FLIGHT; n++) socket.send(next(), PORT, server.address);
  }
  await new Promise((resolve) => setTimeout(resolve, seconds * 1000));
  const result = computeRate(
    answered,
    performance.now() - began,
    server.process.cpuTimeMs() - processor,
  );
  clearInterval(lost);
  await Promise.all(
    sockets.map((socket) => new Promise<void>((resolve) => socket.close(() => resolve()))),
  );
  return result;
}

async function overTcp(server: ServerProcess, question: Buffer, seconds: number): Promise<Rate> {
  const frame = Buffer.alloc(question.length + 2);
  frame.writeUInt16BE(question.length);
  question.copy(frame, 2);
  let answered = 0;
  const processor = server.process.cpuTimeMs();
  const began = performance.now();
  const connections = Array.from({ length: TCP_CONNECTIONS }, () => {
    const socket = net.connect({ host: server.address, port: PORT, noDelay: true });
    let held: Buffer = Buffer.alloc(0);
    socket.on("error", () => {});
    socket.on("connect", () => socket.write(frame));
    socket.on("data", (bytes: Buffer) => {
      held = held.length === 0 ? bytes : Buffer.concat([held, bytes]);
      if (held.length < 2 || held.length < 2 + held.readUInt16BE(0)) return;
      held = held.subarray(2 + held.readUInt16BE(0));
      answered += 1;
      socket.write(frame);
    });
    return socket;
  });
  await new Promise((resolve) => setTimeout(resolve, seconds * 1000));
  const result = computeRate(
    answered,
    performance.now() - began,
    server.process.cpuTimeMs() - processor,
  );
  for (const socket of connections) socket.destroy();
  return result;
}

function computeRate(answered: number, ms: number, processorMs: number): Rate {
  return {
    perSecond: (answered * 1000) / ms,
    processorUs: (processorMs * 1000) / Math.max(1, answered),
  };
}

function buildQueries(count: number, text: (n: number) => string): readonly Buffer[] {
  return Array.from({ length: count }, (_, n) => encodeTestQuery(text(n)));
}

/** Returns a source of queries that never repeat, so that no cache can answer them. */
function buildUniqueQueries(text: (n: number) => string): Questions {
  let count = 0;
  return () => encodeTestQuery(text(count++));
}

/** Randomizes the case of a name from the given bits, as resolvers do (0x20 encoding). */
function randomizeCase(name: string, bits: number): string {
  return [...name]
    .map((letter, at) => ((bits >> (at % 12)) & 1 ? letter.toUpperCase() : letter))
    .join("");
}
