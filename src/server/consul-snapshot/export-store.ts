import type { ByteString } from "../../lib/util/byte-string.ts";
import { asJsonObject } from "../../lib/util/json.ts";
import {
  type ConfigEntryRow,
  convertDurationsToNs,
  type KvEntry,
  NEWER_CHECK_TYPES,
  writeAutopilotConfig,
  writeCheck,
  writeNode,
  writeNodeCoordinate,
  writePreparedQuery,
  writeService,
  writeSession,
} from "../../model/index.ts";
import { INTERNAL_CONFIG_KIND, type StateTables, WATCH_TOPICS } from "../state/index.ts";
import { parseFields } from "./fields.ts";
import { encodeValues, RawBytes } from "./record-writer.ts";
import { OBJECT_INDEXES, TABLE_INDEXES } from "./store.ts";
import type { ExportTarget } from "./target.ts";

/** Consul's names of the table indexes, by Kvorum's. */
const INDEX_NAMES: ReadonlyMap<string, string> = new Map([
  ...[...TABLE_INDEXES].map((name) => [name, name] as const),
  ...[...OBJECT_INDEXES].map(([name, table]) => [WATCH_TOPICS.objects(table), name] as const),
  [WATCH_TOPICS.aclBootstrap, "acl-token-bootstrap"],
]);

/** Matches quoted text, an escape, a character class, or the start of a named group. */
const REGEXP_TOKENS = /\\Q.*?(?:\\E|$)|\\.|\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]\\])*\]|\(\?</gs;

export function exportKey(entry: KvEntry, { records, omit }: ExportTarget): void {
  if (entry.expiresAfterMs !== undefined)
    omit("expiry", "expiry time(s), so these keys stay until deleted");
  records.add("KVS", {
    Key: new RawBytes(entry.key),
    Value: entry.value === "" ? null : new RawBytes(entry.value),
    Flags: entry.flags,
    Session: entry.session,
    LockIndex: entry.lockIndex,
    CreateIndex: entry.createIndex,
    ModifyIndex: entry.modifyIndex,
  });
}

/** Writes all records other than keys and ACLs, and yields after each. */
export function* exportStoreTables(tables: StateTables, target: ExportTarget): Generator<void> {
  const { records, omit } = target;
  yield* exportCatalog(tables, target);
  for (const [, session] of tables.sessions.rows.entries()) {
    if (session.isLease) omit("expiry", "session lease(s), so these sessions expire by their TTL");
    const ttl = session.ttl || (session.isLease ? `${session.lockDelayNs}ns` : "");
    yield records.add("Session", parseFields(writeSession({ ...session, ttl })));
  }
  for (const [, query] of tables.queries.rows.entries()) {
    // Consul 1.8.7 crashes on a named group without the P.
    const regexp = query.template.regexp.replace(REGEXP_TOKENS, (token) =>
      token === "(?<" ? "(?P<" : token,
    );
    const template = { ...query.template, regexp };
    yield records.add("PreparedQuery", parseFields(writePreparedQuery({ ...query, template })));
  }
  for (const [, config] of tables.autopilot.rows.entries())
    records.add("Autopilot", convertDurationsToNs(parseFields(writeAutopilotConfig(config))));
  for (const [, entry] of tables.objects.rows.configEntries.entries())
    if (entry.kind !== INTERNAL_CONFIG_KIND) yield exportConfigEntry(entry, target);
  // Consul cannot store an empty key. The table's index covers that deletion.
  for (const deletions of [tables.prefixIndexes, tables.tombstones])
    for (const [key, ModifyIndex] of deletions.rows.entries())
      if (key !== "")
        yield records.add("Tombstone", { Key: new RawBytes(key as ByteString), ModifyIndex });
  // The indexes come last, because Consul overwrites them while it restores the rows.
  for (const [name, Value] of tables.indexes.rows.entries()) {
    const Key = name.startsWith("service.") ? name : INDEX_NAMES.get(name);
    if (Key !== undefined) yield records.add("Index", { Key, Value });
  }
}

function* exportCatalog(tables: StateTables, { records, omit }: ExportTarget): Generator<void> {
  for (const [, node] of tables.nodes.rows.entries()) {
    const { Meta, ...fields } = parseFields(writeNode(node));
    yield records.add("Register", { ...fields, NodeMeta: Meta });
  }
  for (const [, service] of tables.services.rows.entries()) {
    if (service.ports !== undefined)
      omit("newer-fields", "list(s) of named ports, if Consul is older than 1.22");
    if (service.socketPath !== undefined)
      omit("newer-fields", "socket path(s), if Consul is older than 1.10");
    const Service = parseFields(writeService(service, "null"));
    yield records.add("Register", { Node: service.node, SkipNodeUpdate: true, Service });
  }
  for (const [, check] of tables.checks.rows.entries()) {
    const since = NEWER_CHECK_TYPES.get(check.type);
    if (since)
      omit(
        "newer-fields",
        `${check.type} check(s), once a Consul agent older than ${since} takes over`,
      );
    const fields = parseFields(writeCheck(check, "null"));
    const Definition = convertDurationsToNs(asJsonObject(fields["Definition"]));
    const Check = { ...fields, Definition };
    yield records.add("Register", { Node: check.node, SkipNodeUpdate: true, Check });
  }
  for (const [, coordinate] of tables.coordinates.rows.entries())
    yield records.add("CoordinateBatchUpdate", [parseFields(writeNodeCoordinate(coordinate))]);
}

/**
 * Writes a config entry that came from Consul and has not changed. Kvorum does not validate the
 * fields of other entries, and a record that Consul cannot decode crashes its leader.
 */
function exportConfigEntry(row: ConfigEntryRow, { records, omit }: ExportTarget): void {
  if (row.updatedAt !== 0)
    return omit("config-entries", `config entry: ${row.id}. Copy it with consul config write`);
  // Consul computes the status again. Its binary timestamps did not survive the import.
  const { Status, ...fields } = parseFields(row.fields);
  const indexes = { CreateIndex: row.createIndex, ModifyIndex: row.modifyIndex };
  const entry = { ...fields, ...indexes, Kind: row.kind, Name: row.name };
  const Entry = row.kind === "proxy-defaults" ? encodeValues(entry) : entry;
  records.add("ConfigEntry", encodeValues(row.kind, { Entry }));
}
