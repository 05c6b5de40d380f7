// Turns DNS lookups into reads of the servers, in the form that the agent's store of answers takes.

import { assertNever } from "../../lib/util/assert.ts";
import { type MaybeAsync, mapWhenReady, toAwaitable } from "../../lib/util/async/maybe-async.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  type CallerOptions,
  type FetchedAnswer,
  HAS_OWN_CACHE,
  type Question,
  type ReadMeta,
  type ReadOptions,
} from "../../model/index.ts";
import type { DnsRpcBackend } from "./interfaces.ts";
import { DEFAULT_CACHE_MAX_AGE_MS } from "./limits.ts";
import { countRows, type LookupResult, type NamedLookup } from "./lookups.ts";
import { findNodeOwner, findServiceOwner } from "./reverse-names.ts";
import type { DnsIdentity, DnsSettings } from "./settings.ts";

export interface QuestionContext {
  readonly identity: DnsIdentity;
  readonly backend: DnsRpcBackend;
  /** Returns the ACL token for DNS, or "" if there is none. */
  readonly getToken: () => string;
  /** Called when a lookup names a datacenter that does not exist. */
  readonly onUnknownDatacenter: (datacenter: string, error: KvorumError) => void;
}

/** The tables in which a reverse lookup searches, in this order. */
export const ADDRESS_TABLES = ["nodes", "services"] as const;

export function buildLookupQuestion(
  lookup: NamedLookup,
  settings: DnsSettings,
  context: QuestionContext,
): Question<LookupResult> {
  const isLocal = lookup.datacenter === context.identity.datacenter;
  const subject = lookup.kind === "instances" ? getServiceKey(lookup) : undefined;
  const token = context.getToken();
  return {
    asker: "dns",
    key: getLookupKey(lookup),
    token,
    subject,
    maxStaleMs: settings.maxStaleMs,
    reuseMs: settings.useCache && (!isLocal || lookup.kind === "query") ? getReuseMs(settings) : 0,
    fetch(tracking) {
      const options = buildReadOptions(lookup.datacenter, token, settings, tracking);
      const recover = (error: unknown): LookupRead => toEmptyResult(lookup, error, context);
      try {
        const read = toAwaitable(readLookup(lookup, options, context));
        return read instanceof Promise ? read.catch(recover) : read;
      } catch (error) {
        return recover(error);
      }
    },
  };
}

/** An address, and its name in a reverse lookup. */
export interface ReverseName {
  readonly name: string;
  readonly address: string;
}

/** Asks for the DNS name of an address's owner in one table. */
export function buildAddressQuestion(
  table: (typeof ADDRESS_TABLES)[number],
  { name, address }: ReverseName,
  settings: DnsSettings,
  { identity, backend, getToken }: QuestionContext,
): Question<string | undefined> {
  const token = getToken();
  const toAnswer = (value: string | undefined, meta: ReadMeta): FetchedAnswer<typeof value> => ({
    value,
    rows: Number(value !== undefined),
    meta,
  });
  return {
    asker: "dns",
    key: `address\n${table}\n${address}`,
    token,
    maxStaleMs: settings.maxStaleMs,
    reuseMs: 0,
    fetch(tracking) {
      const options = buildReadOptions(identity.datacenter, token, settings, tracking);
      if (table === "nodes")
        return mapWhenReady(
          backend.call("Catalog.Nodes", { nodeMeta: {}, near: "", address, options }),
          ({ value, meta }) => toAnswer(findNodeOwner(name, value, identity.domain), meta),
        );
      return mapWhenReady(
        backend.call("Internal.Services", { address, options }),
        ({ value, meta }) => toAnswer(findServiceOwner(name, value, identity.domain), meta),
      );
    },
  };
}

/** Returns the key of a service without a tag. The key with a tag continues with that tag. */
export function getServiceKey(lookup: Extract<NamedLookup, { kind: "instances" }>): string {
  return `${lookup.connect ? "connect" : "service"}\n${lookup.datacenter}\n${lookup.service}\n`;
}

/** The separator is safe because names cannot contain an unescaped newline. */
function getLookupKey(lookup: NamedLookup): string {
  switch (lookup.kind) {
    case "node":
      return `node\n${lookup.datacenter}\n${lookup.node}`;
    case "query":
      return `query\n${lookup.datacenter}\n${lookup.clientIp}\n${lookup.query}`;
    case "instances":
      return getServiceKey(lookup) + lookup.tag;
    default:
      return assertNever(lookup);
  }
}

type LookupRead = FetchedAnswer<LookupResult>;

/** Reads a lookup's data, which needs no promise on a server. */
function readLookup(
  lookup: NamedLookup,
  options: ReadOptions,
  { backend, identity }: QuestionContext,
): MaybeAsync<LookupRead> {
  switch (lookup.kind) {
    case "node":
      return mapWhenReady(
        backend.call("Catalog.NodeServices", { node: lookup.node, options }),
        ({ value, meta }) => toLookupRead({ kind: "node", node: value?.node }, meta),
      );
    case "instances": {
      const { service, tag, connect } = lookup;
      const tags = tag === "" ? [] : [tag];
      const request = { service, connect, tags, nodeMeta: {}, near: "", options };
      return mapWhenReady(backend.call("Health.ServiceNodes", request), ({ value, meta }) =>
        toLookupRead({ kind: "instances", instances: value }, meta),
      );
    }
    case "query": {
      const { nodeName: agent, datacenter } = identity;
      const source = { near: "", ip: lookup.clientIp, agent, datacenter };
      const request = { idOrName: lookup.query, connect: false, limit: 0, source, options };
      // A server tracks only the results that have no order.
      return mapWhenReady(backend.call("Query.Execute", request), ({ found, meta }) =>
        toLookupRead({ kind: "query", found, needsShuffle: meta.isTracked === true }, meta),
      );
    }
    default:
      return assertNever(lookup);
  }
}

function toLookupRead(value: LookupResult, meta?: ReadMeta): LookupRead {
  return { value, rows: countRows(value), meta };
}

/** Returns the result for an unknown datacenter or prepared query, and rethrows other errors. */
function toEmptyResult(lookup: NamedLookup, error: unknown, context: QuestionContext): LookupRead {
  if (!(error instanceof KvorumError)) throw error;
  if (error.code === "unknown-datacenter") context.onUnknownDatacenter(lookup.datacenter, error);
  else if (error.code !== "not-found" || lookup.kind !== "query") throw error;
  if (lookup.kind === "node") return toLookupRead({ kind: "node", node: undefined });
  if (lookup.kind === "instances") return toLookupRead({ kind: "instances", instances: [] });
  return toLookupRead({ kind: "query", found: undefined, needsShuffle: false });
}

function getReuseMs({ cacheMaxAgeMs, maxStaleMs }: DnsSettings): number {
  return Math.min(cacheMaxAgeMs || DEFAULT_CACHE_MAX_AGE_MS, maxStaleMs);
}

function buildReadOptions(
  datacenter: string,
  token: string,
  { allowStale, maxStaleMs }: DnsSettings,
  tracking: ReadOptions["tracking"],
): ReadOptions & CallerOptions {
  const consistency = allowStale ? "stale" : "default";
  return {
    datacenter,
    token,
    consistency,
    maxStaleMs,
    minIndex: 0,
    maxWaitMs: 0,
    filter: "",
    tracking,
    // The agent caches only stale lookups. The others still need the server's read cache.
    [HAS_OWN_CACHE]: allowStale,
  };
}
