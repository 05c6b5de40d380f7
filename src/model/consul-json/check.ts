import { formatDuration } from "../../lib/util/duration.ts";
import { type JsonObject, quoteJson } from "../../lib/util/json.ts";
import { memoizeRecurring } from "../../lib/util/memoize.ts";
import { mapValues } from "../../lib/util/objects.ts";
import type { CheckTiming } from "../agent.ts";
import type { Check } from "../catalog.ts";
import {
  type DecodedValue,
  type GoFieldDecoder,
  goAny,
  goBool,
  goDuration,
  goInt,
  goMap,
  goSlice,
  goString,
  goStruct,
} from "./go-struct.ts";
import { unimplementedField } from "./unsupported.ts";
import { writeJsonList, writeStoredJson, writeStringList } from "./write.ts";

/**
 * Encodes a check as Consul 1.8.7 does. Unset tags are an empty list by default, and `null` in
 * transaction responses. Later versions add `timing`, which only the check's agent knows.
 */
export function writeCheck(
  check: Check,
  nilTags: "[]" | "null" = "[]",
  timing?: CheckTiming,
): string {
  const times =
    timing === undefined
      ? ""
      : `"Interval":${quoteJson(timing.interval)},"Timeout":${quoteJson(timing.timeout)},`;
  const tags = check.serviceTags.length === 0 ? nilTags : writeStringList(check.serviceTags);
  return `{"Node":${quoteJson(check.node)},"CheckID":${quoteJson(check.checkId)},"Name":${quoteJson(check.name)},"Status":${quoteJson(check.status)},"Notes":${quoteJson(check.notes)},"Output":${quoteJson(check.output)},"ServiceID":${quoteJson(check.serviceId)},"ServiceName":${quoteJson(check.serviceName)},"ServiceTags":${tags},"Type":${quoteJson(check.type)},${times}"Definition":${writeStoredJson(check.definition)},"CreateIndex":${check.createIndex},"ModifyIndex":${check.modifyIndex}}`;
}

export function writeChecks(checks: readonly Check[]): string {
  return writeJsonList(checks, (check) => writeCheck(check));
}

/** Memoized `writeChecks`, for responses that are sent to many clients. */
export const writeCheckList = memoizeRecurring(writeChecks);

const definitionBody = goStruct(
  "structs.HealthCheckDefinition",
  {
    Interval: goDuration,
    OutputMaxSize: goInt,
    Timeout: goDuration,
    DeregisterCriticalServiceAfter: goDuration,
    HTTP: goString,
    TLSSkipVerify: goBool,
    Header: goMap(goSlice(goString, "string"), "[]string"),
    Method: goString,
    Body: goString,
    TCP: goString,
    ScriptArgs: goSlice(goString, "string"),
    DockerContainerID: goString,
    Shell: goString,
    GRPC: goString,
    GRPCUseTLS: goBool,
    AliasNode: goString,
    AliasService: goString,
    TTL: goDuration,
    TLSServerName: goString,
    DisableRedirects: goBool,
    TCPUseTLS: goBool,
    UDP: goString,
    H2PING: goString,
    H2PingUseTLS: goBool,
    OSService: goString,
    SessionName: unimplementedField,
    // In transactions, the Go API client sends durations in the following three fields. If set,
    // they override `Interval`, `Timeout` and `DeregisterCriticalServiceAfter`.
    IntervalDuration: goDuration,
    TimeoutDuration: goDuration,
    DeregisterCriticalServiceAfterDuration: goDuration,
  },
  { loose: true },
);
type DefinitionBody = DecodedValue<typeof definitionBody>;

/**
 * Decodes a check's `Definition` into its non-empty fields, in Consul's order and format, or
 * `undefined` if all are empty. Unknown fields are ignored.
 */
export const checkDefinitionField: GoFieldDecoder<JsonObject | undefined> = {
  shape: definitionBody.shape,
  zero: undefined,
  read: (value, location) =>
    value === null ? undefined : normalizeDefinition(definitionBody.read(value, location)),
};

function normalizeDefinition(decoded: DefinitionBody): JsonObject | undefined {
  const time = (value: bigint): string | undefined =>
    value === 0n ? undefined : formatDuration(value);
  const normalized: JsonObject = {
    Interval: time(decoded.IntervalDuration || decoded.Interval),
    OutputMaxSize: decoded.OutputMaxSize === 0 ? undefined : decoded.OutputMaxSize,
    Timeout: time(decoded.TimeoutDuration || decoded.Timeout),
    DeregisterCriticalServiceAfter: time(
      decoded.DeregisterCriticalServiceAfterDuration || decoded.DeregisterCriticalServiceAfter,
    ),
    HTTP: decoded.HTTP || undefined,
    TLSSkipVerify: decoded.TLSSkipVerify || undefined,
    Header:
      decoded.Header === undefined
        ? undefined
        : goAny.read(headerJson(decoded.Header), { struct: "", path: "" }),
    Method: decoded.Method || undefined,
    Body: decoded.Body || undefined,
    TCP: decoded.TCP || undefined,
    ScriptArgs:
      decoded.ScriptArgs === undefined || decoded.ScriptArgs.length === 0
        ? undefined
        : decoded.ScriptArgs,
    DockerContainerID: decoded.DockerContainerID || undefined,
    Shell: decoded.Shell || undefined,
    GRPC: decoded.GRPC || undefined,
    GRPCUseTLS: decoded.GRPCUseTLS || undefined,
    AliasNode: decoded.AliasNode || undefined,
    AliasService: decoded.AliasService || undefined,
    TTL: decoded.TTL === 0n ? undefined : Number(decoded.TTL),
    TLSServerName: decoded.TLSServerName || undefined,
    DisableRedirects: decoded.DisableRedirects || undefined,
    TCPUseTLS: decoded.TCPUseTLS || undefined,
    UDP: decoded.UDP || undefined,
    H2PING: decoded.H2PING || undefined,
    H2PingUseTLS: decoded.H2PingUseTLS || undefined,
    OSService: decoded.OSService || undefined,
  };
  const set = Object.entries(normalized).filter(([, value]) => value !== undefined);
  return set.length === 0 ? undefined : Object.fromEntries(set);
}

/**
 * Infers a check's type from its definition. Returns an empty string if the definition is not
 * runnable.
 */
export function inferCheckType(checkDefinitionField: JsonObject | undefined): string {
  const { Interval, GRPC, HTTP, TTL, TCP, AliasNode, AliasService, ScriptArgs, DockerContainerID } =
    checkDefinitionField ?? {};
  if (GRPC !== undefined && Interval !== undefined) return "grpc";
  if (HTTP !== undefined && Interval !== undefined) return "http";
  if (TTL !== undefined) return "ttl";
  if (TCP !== undefined && Interval !== undefined) return "tcp";
  if (AliasNode !== undefined || AliasService !== undefined) return "alias";
  if (ScriptArgs !== undefined)
    return DockerContainerID !== undefined && Interval !== undefined ? "docker" : "script";
  return "";
}

function headerJson(header: Readonly<Record<string, readonly string[] | undefined>>): JsonObject {
  return mapValues(header, (values) => values ?? null);
}
