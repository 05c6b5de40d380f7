import { KvorumError } from "../../lib/util/errors.ts";
import { isJsonArray, isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";
import {
  buildConfigEntry,
  decodeCoordinateUpdate,
  decodeRegistration,
  JsonDecodeError,
  type LossKind,
  type MigrationLoss,
  toLosses,
  validateConfigEntry,
} from "../../model/index.ts";
import { SnapshotBuilder } from "../state/index.ts";
import * as acl from "./acl.ts";
import { GoStructReader, unwrapConfigEntry } from "./fields.ts";
import { MAX_WARNINGS } from "./limits.ts";
import {
  type ConsulRecord,
  type ConsulRecordName,
  readConsulRecords,
  SNAPSHOT_HEADER_RECORD_TYPE,
} from "./records.ts";
import * as store from "./store.ts";
import { type ConversionTarget, type RecordConverter, readIndexes } from "./target.ts";

/** Fields that contain user-defined keys. */
const USER_DEFINED_FIELDS = new Set(["Config", "Meta", "Arguments"]);

/**
 * Converts a config entry. Skips an entry that restricts access, because Kvorum would not enforce
 * the restriction.
 */
const convertConfigEntry: RecordConverter = (record, target) => {
  const kind = record.text("Kind");
  const name = record.text("Name") || kind;
  const { Kind, Name, CreateIndex, ModifyIndex, Hash, ...all } = record.toJson();
  const fields = omitZeroValues(all);
  const rejection = validateConfigEntry(kind, name, fields);
  if (rejection !== undefined) return target.skip("config-entries", `(${rejection})`);
  target.rows.addObject("configEntries", {
    ...buildConfigEntry(kind, name, fields),
    ...readIndexes(record),
    createdAt: 0,
    updatedAt: 0,
  });
};

/**
 * Converts a registration record, which holds a node, a service or a check. In a snapshot, a node's
 * record precedes those of its services and checks.
 */
const convertRegistration: RecordConverter = (record, target) => {
  if (record.text("PeerName") !== "") return target.skip("peering", "of peer clusters");
  const { node, service, checks } = decodeRegistration(record.toJson(), {
    loose: true,
  }).registration;
  const { rows } = target;
  if (service?.kind || service?.connect !== undefined) target.countMeshInstance();
  if (service !== undefined)
    rows.addRow("services", { ...service, ...readIndexes(record.struct("Service")) });
  for (const check of checks)
    rows.addRow("checks", { ...check, ...readIndexes(record.struct("Check")) });
  if (service === undefined && checks.length === 0)
    rows.addRow("nodes", { ...node, ...readIndexes(record) });
};

const convertCoordinate: RecordConverter = (record, { rows }) => {
  const { update } = decodeCoordinateUpdate({
    Node: record.text("Node"),
    Segment: record.text("Segment"),
    Coord: record.struct("Coord").toJson(),
  });
  rows.addRow("coordinates", update);
};

const CONVERTERS: ReadonlyMap<string, RecordConverter> = new Map([
  ["Register", convertRegistration],
  ["CoordinateBatchUpdate", convertCoordinate],
  ["KVS", store.convertKvEntry],
  ["Tombstone", store.convertTombstone],
  ["Session", store.convertSessionRecord],
  ["PreparedQuery", store.convertPreparedQuery],
  ["Autopilot", store.convertAutopilotConfig],
  ["Index", store.convertTableIndex],
  ["ConfigEntry", convertConfigEntry],
  ["ACL", acl.convertLegacyToken],
  ["ACLBootstrap", acl.convertLegacyBootstrap],
  ["ACLToken", acl.convertToken],
  ["ACLPolicy", acl.convertPolicy],
  ["ACLRole", acl.convertRole],
  ["ACLAuthMethod", acl.convertAuthMethod],
  ["ACLBindingRule", acl.convertBindingRule],
]);

/**
 * Records that Consul creates by itself, also in a datacenter that does not use their feature. The
 * CA and the virtual IPs matter only to mesh instances, which are counted as the loss.
 */
const BOOKKEEPING_RECORDS: ReadonlySet<string> = new Set<ConsulRecordName>([
  "ChunkingState",
  "ConnectCA",
  "ConnectCAConfig",
  "ConnectCAProviderState",
  "FeatureGate",
  "FederationState",
  "FreeVirtualIP",
  "KindServiceName",
  "ServiceVirtualIP",
  "SystemMetadata",
]);

const UNSUPPORTED_RECORDS: ReadonlyMap<string, LossKind> = new Map<ConsulRecordName, LossKind>([
  ["Intention", "mesh"],
  ["Peering", "peering"],
  ["PeeringSecret", "peering"],
  ["PeeringTrustBundle", "peering"],
]);

interface SkippedRecords {
  /** `undefined` if nothing depends on the records. */
  readonly kind: LossKind | undefined;
  readonly count: number;
}

/** Converts the state of one Consul snapshot to Kvorum's format. */
export class ConsulStateConverter {
  readonly #rows: SnapshotBuilder;
  /** Keyed by record type and reason. */
  readonly #skipped = new Map<string, SkippedRecords>();
  readonly #warnings: MigrationLoss[] = [];
  /** The number of warnings beyond `MAX_WARNINGS`. */
  readonly #unlistedWarnings = new Map<LossKind, number>();
  #meshInstances = 0;
  #recordCount = 0;

  /** `index` is the Raft index of the snapshot, from its `meta.json`. */
  constructor(index: number) {
    this.#rows = new SnapshotBuilder(index);
  }

  /** Describes the records that were skipped or that behave differently, one line each. */
  get warnings(): readonly string[] {
    return this.#listFindings().map(({ message }) => message);
  }

  /** Describes what applications would miss after a restore. */
  get losses(): readonly MigrationLoss[] {
    const mesh = `${this.#meshInstances} instance(s) use the service mesh, which Kvorum lacks`;
    return [
      ...toLosses("mesh", this.#meshInstances > 0 ? [mesh] : []),
      ...this.#listFindings().flatMap(({ kind, message }) => (kind ? [{ kind, message }] : [])),
    ];
  }

  #listFindings(): readonly { readonly kind: LossKind | undefined; readonly message: string }[] {
    return [
      ...[...this.#skipped].map(([noun, { kind, count }]) => ({
        kind,
        message: `Skipped ${count} ${noun}`,
      })),
      ...this.#warnings,
      ...[...this.#unlistedWarnings].map(([kind, count]) => ({
        kind,
        message: `${count} more warnings`,
      })),
    ];
  }

  /**
   * Streams the converted state, and passes each input record to `onRecord`. Throws `KvorumError`
   * with code `corrupt` if the input is invalid.
   */
  async *convert(
    chunks: AsyncIterable<Uint8Array>,
    onRecord?: (record: ConsulRecord) => void,
  ): AsyncGenerator<Uint8Array> {
    try {
      for await (const records of readConsulRecords(chunks)) {
        for (const record of records) {
          this.#add(record);
          onRecord?.(record);
        }
        yield this.#rows.take();
      }
    } catch (error) {
      if (!(error instanceof KvorumError) || error.code !== "corrupt") throw error;
      throw new KvorumError("corrupt", `failed to read Consul's state: ${error.message}`, {
        cause: error,
      });
    }
    yield this.#rows.finish();
  }

  #add(record: ConsulRecord): void {
    this.#recordCount++;
    try {
      this.#convertRecord(record);
    } catch (error) {
      if (!(error instanceof KvorumError || error instanceof JsonDecodeError)) throw error;
      const location = `record ${this.#recordCount} (${record.type})`;
      throw new KvorumError("corrupt", `${location}: ${error.message}`, { cause: error });
    }
  }

  #convertRecord({ type, value }: ConsulRecord): void {
    if (type === SNAPSHOT_HEADER_RECORD_TYPE) {
      if (!new GoStructReader(value).has("LastIndex"))
        throw new KvorumError("corrupt", "no LastIndex");
      return;
    }
    const target = this.#createTarget(type);
    const convert = CONVERTERS.get(type);
    if (convert === undefined)
      return this.#skip(getLossKind(type), `${type} record(s) that Kvorum does not use`);
    // A coordinate record holds a list of items, whereas other records hold a single item.
    for (const item of Array.isArray(value) ? value : [value]) {
      const fields = type === "ConfigEntry" ? unwrapConfigEntry(item) : new GoStructReader(item);
      if (isInDefaultNamespace(type, fields)) convert(fields, target);
      else target.skip("namespaces", "of other namespaces or partitions");
    }
  }

  #createTarget(type: string): ConversionTarget {
    return {
      rows: this.#rows,
      skip: (kind, reason) => this.#skip(kind, `${type} record(s) ${reason}`),
      warn: (kind, message) => {
        if (this.#warnings.length < MAX_WARNINGS) this.#warnings.push({ kind, message });
        else this.#unlistedWarnings.set(kind, (this.#unlistedWarnings.get(kind) ?? 0) + 1);
      },
      countMeshInstance: () => this.#meshInstances++,
    };
  }

  #skip(kind: LossKind | undefined, noun: string): void {
    this.#skipped.set(noun, { kind, count: (this.#skipped.get(noun)?.count ?? 0) + 1 });
  }
}

/** Classifies a record type without a converter. An unknown type counts as a loss. */
function getLossKind(type: string): LossKind | undefined {
  return BOOKKEEPING_RECORDS.has(type) ? undefined : (UNSUPPORTED_RECORDS.get(type) ?? "other");
}

/**
 * Reports whether a record belongs to the default namespace and partition. Kvorum has only the
 * default namespace, so importing other records could overwrite its rows or give other namespaces'
 * tokens access to it.
 */
function isInDefaultNamespace(type: string, record: GoStructReader): boolean {
  const parts =
    type === "Register" ? [record, record.struct("Service"), record.struct("Check")] : [record];
  const isDefault = (name: string): boolean => name === "" || name === "default";
  return parts.every(
    (part) => isDefault(part.bytes("Namespace")) && isDefault(part.bytes("Partition")),
  );
}

/** Removes zero-valued fields. Consul's snapshots include them, but its API responses do not. */
function omitZeroValues(fields: JsonObject): JsonObject {
  const visit = (value: JsonValue): JsonValue => {
    if (isJsonArray(value)) return value.map(visit);
    // Fractions, such as the weights of a splitter, are 32-bit floats with 7 significant digits.
    if (typeof value === "number" && !Number.isInteger(value)) return Number(value.toPrecision(7));
    return isJsonObject(value) ? omitZeroValues(value) : value;
  };
  return Object.fromEntries(
    Object.entries(fields).flatMap(([name, value]) =>
      value ? [[name, USER_DEFINED_FIELDS.has(name) ? value : visit(value)]] : [],
    ),
  );
}
