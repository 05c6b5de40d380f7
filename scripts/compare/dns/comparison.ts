import { isDeepStrictEqual } from "node:util";
import type { TestDnsResponse } from "../../../test/support/dns/client.ts";
import type { DnsAgent } from "../../../test/support/dns/recording.ts";

export interface Difference {
  readonly question: string;
  readonly ours: string;
  readonly theirs: string;
}

/** Response timeout. Some queries are never answered. */
const TIMEOUT_MS = 1_500;
/** Maximum repetitions of a query whose response may be randomized. */
const ROUNDS = 40;
/**
 * Time to wait for a cached response to expire. The server caches a response for one second and
 * shuffles its records again after that.
 */
const CACHE_EXPIRY_MS = 1_100;

/** The union of all responses to one repeated query. */
class ResponseSet {
  readonly #parts = new Map<string, Set<string>>();

  add(heard: TestDnsResponse | null): void {
    if (heard === null) return this.#note("head", "silence");
    this.#note("head", heard.head);
    this.#note("question", heard.question.join());
    for (const section of ["answer", "authority", "additional"] as const) {
      for (const record of heard[section])
        this.#note(section, record.replace(/(SOA \S+ \S+) \d+/, "$1 <time>"));
    }
    this.#note(
      "counts",
      [heard.answer.length, heard.authority.length, heard.additional.length].join("/"),
    );
    // Compare sizes only for authoritative responses. Non-authoritative responses differ in size,
    // because Kvorum relays them unchanged while Consul re-encodes them.
    if (heard.head.includes(" aa")) this.#note("bytes", String(heard.bytes));
  }

  get parts(): object {
    return Object.fromEntries([...this.#parts].map(([part, seen]) => [part, [...seen].sort()]));
  }

  #note(part: string, text: string): void {
    const seen = this.#parts.get(part) ?? new Set();
    this.#parts.set(part, seen.add(text));
  }
}

/** Sends the same requests to Kvorum and Consul and collects the differences. */
export class DnsComparison {
  readonly #ours: DnsAgent;
  readonly #theirs: DnsAgent;
  readonly differences: Difference[] = [];

  constructor(ours: DnsAgent, theirs: DnsAgent) {
    this.#ours = ours;
    this.#theirs = theirs;
  }

  async put(method: "PUT" | "POST", path: string, body: object): Promise<void> {
    const [a, b] = await Promise.all(
      [this.#ours, this.#theirs].map((side) =>
        side.api.request(method, path, { body: JSON.stringify(body) }),
      ),
    );
    if (
      a?.status !== b?.status ||
      (a?.status !== 200 && a?.body.toString() !== b?.body.toString())
    ) {
      this.differences.push({
        question: `${method} ${path} ${JSON.stringify(body)}`,
        ours: `${a?.status} ${a?.body}`,
        theirs: `${b?.status} ${b?.body}`,
      });
    }
  }

  /**
   * Sends a query to both servers. Responses may be randomized, so the query is repeated until both
   * servers have returned the same set of responses or more attempts cannot help.
   */
  async compare(question: string): Promise<void> {
    const [ours, theirs] = [new ResponseSet(), new ResponseSet()];
    for (let round = 0; round < ROUNDS; round++) {
      const [a, b] = await Promise.all([
        this.#query(this.#ours, question),
        this.#query(this.#theirs, question),
      ]);
      ours.add(a);
      theirs.add(b);
      if (isDeepStrictEqual(ours.parts, theirs.parts)) return;
      // Consul does not respond if the catalog contains names or text that DNS cannot encode.
      if (b === null) return;
      if (round === ROUNDS / 2)
        await new Promise((resolve) => setTimeout(resolve, CACHE_EXPIRY_MS));
      if (a === null || (a.answer.length < 2 && b.answer.length < 2 && round > 2)) break;
    }
    this.differences.push({
      question,
      ours: JSON.stringify(ours.parts),
      theirs: JSON.stringify(theirs.parts),
    });
  }

  async #query(side: DnsAgent, question: string): Promise<TestDnsResponse | null> {
    try {
      return await side.answer(question, TIMEOUT_MS);
    } catch (error) {
      return {
        head: `cannot be read: ${error}`,
        question: [],
        answer: [],
        authority: [],
        additional: [],
        bytes: 0,
      };
    }
  }
}
