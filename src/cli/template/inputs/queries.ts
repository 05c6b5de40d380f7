// The inputs of templates other than the values of keys.
import {
  buildKvUrlPath,
  Client,
  createDenialError,
  type ListParser,
  type Query as QueryParameters,
  runBlockingQuery,
} from "../../../api/client/index.ts";
import { MAX_TEMPLATE_LENGTH } from "../../../lib/template/budget.ts";
import { fromTemplateBytes } from "../../../lib/template/bytes.ts";
import { ignoreOperationalError, KvorumError } from "../../../lib/util/errors.ts";
import { asJsonObject, asStrings, type JsonValue } from "../../../lib/util/json.ts";
import type { AdvisingClient } from "../../advising-client.ts";
import { readFileUpTo } from "../../input.ts";

const READ_TIMEOUT_MS = 30_000;
const BLOCKING_WAIT = "1m";
/** Allows for the jitter that servers add to the wait, and for the transfer of a large result. */
const BLOCKING_TIMEOUT_MS = 90_000;
const DATACENTERS_POLL_MS = 15_000;
const FILE_POLL_MS = 2_000;

export interface QueryContext {
  readonly client: AdvisingClient;
  /** Whether a list may lack the rows that ACLs hide, as long as it has others. */
  readonly allowsIncomplete: boolean;
  readonly signal: AbortSignal;
  /** Holds the previous result of this query. */
  readonly parser: ListParser | undefined;
}

/** The part of the context that all queries share. */
export type SharedQueryContext = Omit<QueryContext, "signal" | "parser">;

export interface QueryResult {
  readonly value: JsonValue;
  /** The index after which the next read blocks. */
  readonly index?: string;
}

export interface Query {
  /** Equal for queries with the same result. */
  readonly id: string;
  /** What the query reads, for messages. */
  readonly subject: string;
  /** The pause between reads, for a query that cannot block. */
  readonly pollMs?: number;
  /** Rejects with `KvorumError` or `FileError`. */
  read(context: QueryContext, index: string | undefined): Promise<QueryResult>;
}

export const LOCAL_NODE_QUERY: Query = {
  id: "self",
  subject: "the agent's name",
  pollMs: Number.POSITIVE_INFINITY,
  async read({ client, signal }) {
    const self = await client.json("GET", "/v1/agent/self", { signal, timeoutMs: READ_TIMEOUT_MS });
    return { value: asJsonObject(asJsonObject(self)["Config"])["NodeName"] ?? null };
  },
};

/** Creates a blocking query that only a leader answers, and that fails if ACLs hide its rows. */
export function createCatalogQuery(
  subject: string,
  path: string,
  parameters: QueryParameters,
  scope?: { readonly service: string } | { readonly prefix: string } | { readonly node: string },
): Query {
  const [node, listed] = scope && "node" in scope ? [scope.node] : [undefined, scope];
  const endpoint = {
    path,
    query: { ...parameters, wait: BLOCKING_WAIT },
    blocking: "index",
    mayBeAbsent: listed !== undefined && "prefix" in listed,
    ...(listed && { subject: listed }),
  } as const;
  return {
    id: path + JSON.stringify(parameters),
    subject,
    async read({ client, allowsIncomplete, signal, parser }, index) {
      const timeoutMs = index === undefined ? READ_TIMEOUT_MS : BLOCKING_TIMEOUT_MS;
      const result = await runBlockingQuery(client, endpoint, { index, signal, timeoutMs, parser });
      const { value, isFiltered, mayBeHidden } = result;
      // An anonymous caller is not told of hidden rows. With `listed`, the client has asked for the
      // rules instead. Otherwise it helps that a datacenter always has a node and a service.
      const mayBeEmpty = listed !== undefined || (value === null && hasToken(client));
      if (mayBeHidden && (isFiltered || !mayBeEmpty))
        throw node === undefined
          ? new KvorumError("permission-denied", "Permission denied: ACLs hide all results")
          : createDenialError(`node "${node}": read`);
      if (isFiltered && !allowsIncomplete)
        throw new KvorumError(
          "permission-denied",
          "Permission denied: ACLs hide some results. Use a token that can read all of them, or add -allow-incomplete",
        );
      return result;
    },
  };
}

/**
 * Creates a query that succeeds once ACLs hide none of the keys under a prefix. The watch of the
 * keys notices later losses, but cannot know what was hidden before it began.
 */
export function createPrefixAccessQuery(prefix: string, datacenter: string): Query {
  const parameters = { keys: true, dc: datacenter || undefined };
  const subject = `the keys under "${prefix}"`;
  const listing = createCatalogQuery(subject, buildKvUrlPath(prefix), parameters, { prefix });
  return {
    ...listing,
    pollMs: Number.POSITIVE_INFINITY,
    async read(context) {
      await listing.read({ ...context, parser: undefined }, undefined);
      return { value: null };
    },
  };
}

/** With `omitsFailing`, the result lacks the other datacenters that have no leader. */
export function createDatacentersQuery(omitsFailing: boolean): Query {
  return {
    id: `datacenters ${omitsFailing}`,
    subject: "the datacenters",
    pollMs: DATACENTERS_POLL_MS,
    async read({ client, signal }) {
      const limits = { signal, timeoutMs: READ_TIMEOUT_MS };
      const askLeader = (dc?: string): Promise<unknown> =>
        client.ask("GET", "/v1/catalog/service/consul", { ...limits, query: { dc } });
      // Any server lists the datacenters, even one that is cut off from all others.
      await askLeader();
      const names = asStrings(await client.json("GET", "/v1/catalog/datacenters", limits));
      if (!omitsFailing) return { value: names };
      const answers = await Promise.all(
        names.map((name) => askLeader(name).catch(ignoreOperationalError)),
      );
      return { value: names.filter((_, at) => answers[at] !== undefined) };
    },
  };
}

export function createFileQuery(path: string): Query {
  return {
    id: `file ${path}`,
    subject: "a file",
    pollMs: FILE_POLL_MS,
    async read() {
      return { value: fromTemplateBytes(await readFileUpTo(path, MAX_TEMPLATE_LENGTH)) };
    },
  };
}

function hasToken(client: Client): boolean {
  return Boolean(Client.getOptions(client).token);
}
