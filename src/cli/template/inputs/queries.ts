// The inputs of templates other than the values of keys.
import {
  createHiddenPartError,
  findHiddenPart,
  type ListOutcome,
  type ListParser,
  type ListSubject,
  type Query as QueryParameters,
  runBlockingQuery,
} from "../../../api/client/index.ts";
import { MAX_TEMPLATE_LENGTH } from "../../../lib/template/budget.ts";
import { fromTemplateBytes } from "../../../lib/template/bytes.ts";
import { ignoreOperationalError } from "../../../lib/util/errors.ts";
import { asJsonObject, asStrings, isJsonArray, type JsonValue } from "../../../lib/util/json.ts";
import type { AdvisingClient } from "../../advising-client.ts";
import { INCOMPLETE_REMEDY } from "../../hidden-by-acls.ts";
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
  /** The version of the query's `service` that the value shows. */
  readonly version?: number;
}

export interface Query {
  /** Equal for queries with the same result. */
  readonly id: string;
  /** What the query reads, for messages. */
  readonly subject: string;
  /** The pause between reads, for a query that cannot block. */
  readonly pollMs?: number;
  /** The service that the query reads. The datacenter "" is the client's own. */
  readonly service?: { readonly name: string; readonly datacenter: string };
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

export const LOCAL_DATACENTER_QUERY: Query = {
  id: "own datacenter",
  subject: "the agent's datacenter",
  pollMs: Number.POSITIVE_INFINITY,
  async read({ client, signal }) {
    const options = { signal, timeoutMs: READ_TIMEOUT_MS };
    // The nearest datacenter is first, and this list needs no permission.
    return {
      value: asStrings(await client.json("GET", "/v1/catalog/datacenters", options))[0] ?? "",
    };
  },
};

/** Creates a blocking query that only a leader answers, and that fails if ACLs hide its rows. */
export function createCatalogQuery(
  subject: string,
  path: string,
  parameters: QueryParameters,
  listed: ListSubject,
): Query {
  const query = { ...parameters, wait: BLOCKING_WAIT };
  const endpoint = { path, query, blocking: "index", mayBeAbsent: false } as const;
  return {
    id: path + JSON.stringify(parameters),
    subject,
    async read(context, index) {
      const { client, signal, parser } = context;
      const timeoutMs = index === undefined ? READ_TIMEOUT_MS : BLOCKING_TIMEOUT_MS;
      const result = await runBlockingQuery(client, endpoint, { index, signal, timeoutMs, parser });
      await rejectHiddenPart(context, listed, parameters, result);
      if (!result.mayBeHidden) return result;
      // The permission may be newer than the empty result.
      const limits = { signal, timeoutMs: READ_TIMEOUT_MS };
      const repeated = await runBlockingQuery(client, endpoint, {
        index: undefined,
        ...limits,
        parser,
      });
      if (repeated.isFiltered) await rejectHiddenPart(context, listed, parameters, repeated);
      return repeated;
    },
  };
}

/** Creates a query for a service's instances and their checks. */
export function createServiceQuery(
  subject: string,
  service: string,
  parameters: Readonly<Record<"dc" | "near" | "tag", string | undefined>>,
): Query {
  const path = `/v1/health/service/${service}`;
  const query = createCatalogQuery(subject, path, parameters, { service });
  const { dc } = parameters;
  const lacksInstances = async ({ client, signal }: QueryContext): Promise<boolean> => {
    const endpoint = { path, query: { dc }, blocking: "index", mayBeAbsent: false } as const;
    const options = { index: undefined, signal, timeoutMs: READ_TIMEOUT_MS };
    const { isEmpty, isFiltered } = await runBlockingQuery(client, endpoint, options);
    return isEmpty && !isFiltered;
  };
  return {
    ...query,
    service: { name: service, datacenter: dc ?? "" },
    async read(context, index) {
      const result = await query.read(context, index);
      const isEmpty = isJsonArray(result.value) && result.value.length === 0;
      // The version is that of the whole service, which may have instances without the tag.
      const isAbsent = isEmpty && (parameters.tag === undefined || (await lacksInstances(context)));
      return { ...result, version: isAbsent ? 0 : Number(result.index) };
    },
  };
}

/**
 * Creates a query that succeeds once ACLs hide none of the keys under a prefix. The watch of the
 * keys notices later losses, but cannot know what was hidden before it began.
 */
export function createPrefixAccessQuery(prefix: string, datacenter: string): Query {
  return {
    id: `access ${JSON.stringify([datacenter, prefix])}`,
    subject: `the keys under "${prefix}"`,
    pollMs: Number.POSITIVE_INFINITY,
    async read(context) {
      await rejectHiddenPart(context, { prefix }, { dc: datacenter || undefined });
      return { value: null };
    },
  };
}

async function rejectHiddenPart(
  { client, allowsIncomplete, signal }: QueryContext,
  listed: ListSubject,
  query: QueryParameters,
  outcome?: ListOutcome,
): Promise<void> {
  const options = { query, signal, timeoutMs: READ_TIMEOUT_MS };
  const hidden = await findHiddenPart(client, listed, options, outcome);
  if (hidden === undefined || (hidden.extent === "some" && allowsIncomplete)) return;
  throw createHiddenPartError(hidden, "results", INCOMPLETE_REMEDY);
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
