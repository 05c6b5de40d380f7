import { createHash } from "node:crypto";
import {
  getCheckType,
  type PersistedCheck,
  type PersistedService,
  type PersistedTtlCheckState,
  type RegistrationFileStore,
  toLocalService,
} from "../../../agent/discovery/index.ts";
import type { Logger } from "../../../lib/platform/index.ts";
import { parseJson } from "../../../lib/util/encoding/json-parse.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import { asJsonObject, asString, type JsonObject, writeJson } from "../../../lib/util/json.ts";
import {
  buildMaintenanceCheck,
  type CheckDefinition,
  convertDurationsToNs,
  decodeCheckDefinition,
  decodeServiceDefinition,
  encodeCheckDefinition,
  isMaintenanceCheck,
  NEWER_CHECK_TYPES,
  writeService,
} from "../../../model/index.ts";

/** The contents of files, by their path in a data directory. */
export type AgentFiles = ReadonlyMap<string, Buffer>;

interface Registrations {
  readonly services: Map<string, PersistedService>;
  readonly checks: Map<string, PersistedCheck>;
  readonly reports: PersistedTtlCheckState[];
  /** Files that are not JSON, such as empty ones after a power failure. Consul ignores them too. */
  readonly damaged: string[];
}

/**
 * Decodes Consul's files as registrations that were made at the Unix time `at`. Services must
 * precede their checks. Throws an error with code `config` if Kvorum cannot run a definition.
 */
export function decodeRegistrations(files: AgentFiles, at: number): Registrations {
  const found: Registrations = { services: new Map(), checks: new Map(), reports: [], damaged: [] };
  for (const [path, content] of files) {
    if (!/^(services|checks)\//.test(path)) continue;
    let stored: JsonObject | undefined;
    try {
      stored = asJsonObject(parseJson(content.toString("utf8")));
      if (path.startsWith("services/")) addService(found, stored, at);
      else if (path.startsWith("checks/state/")) found.reports.push(decodeReport(stored));
      else addCheck(found, stored, at);
    } catch (error) {
      const message = `Cannot import Consul's file "${path}": ${getErrorMessage(error)}`;
      if (stored !== undefined) throw new KvorumError("config", message, { cause: error });
      found.damaged.push(path);
    }
  }
  return found;
}

function addService({ services }: Registrations, stored: JsonObject, at: number): void {
  // Only the mesh routes by locality, and the conversion of a snapshot drops it too.
  const { Service, CreateIndex, ModifyIndex, Locality, ...fields } = asJsonObject(
    stored["Service"],
  );
  const proxy = fields["Kind"] && fields["Proxy"];
  const definition = decodeServiceDefinition(
    omitUnset({ ...fields, Name: Service, Token: stored["Token"], Proxy: proxy }),
  );
  if (definition.id === "") throw new KvorumError("corrupt", "the service has no ID");
  const sidecar = stored["LocallyRegisteredAsSidecar"] === true;
  services.set(definition.id, { definition, sidecar, isTask: false, at, checks: [], checksAt: [] });
}

function addCheck({ services, checks }: Registrations, stored: JsonObject, at: number): void {
  const { CheckID: ID, Name, Notes, ServiceID } = asJsonObject(stored["Check"]);
  const { CheckID, ProxyHTTP, ProxyGRPC, ...fields } = asJsonObject(stored["ChkType"]);
  const definition = decodeCheckDefinition({
    ...omitUnset({ ...fields, ID, Name, Notes, ServiceID, Token: stored["Token"] }),
    H2PingUseTLS: fields["H2PingUseTLS"] === true,
  });
  const { id, serviceId, notes: reason, token } = definition;
  if (id === "") throw new KvorumError("corrupt", "the check has no ID");
  const service = services.get(serviceId);
  if (isMaintenanceCheck(id)) checks.set(id, { kind: "maintenance", serviceId, reason, token, at });
  else if (service === undefined) checks.set(id, { kind: "check", definition, at });
  else services.set(serviceId, { ...service, checks: [...service.checks, definition] });
}

function decodeReport({ CheckID, Status, Output, Expires }: JsonObject): PersistedTtlCheckState {
  const expires = Number(Expires ?? 0) * 1000;
  return {
    checkId: asString(CheckID),
    status: asString(Status),
    output: asString(Output),
    expires,
  };
}

/** Removes zero values, so that a field of a newer Consul is an error only if it is in use. */
function omitUnset(fields: JsonObject): JsonObject {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => Boolean(value)));
}

/** Encodes the stored registrations as Consul's files, except for those of Kvorum's tasks. */
export async function encodeRegistrations(
  store: RegistrationFileStore,
  logger: Logger,
): Promise<AgentFiles> {
  const files = new Map<string, Buffer>();
  const add = (directory: string, id: string, content: JsonObject): void => {
    // Consul 1.11 and later use SHA-256, and rename these files when they start.
    const name = createHash("md5").update(id).digest("hex");
    files.set(`${directory}/${name}`, Buffer.from(writeJson(content)));
  };
  for (const { definition, checks, sidecar, isTask } of await store.services()) {
    if (isTask === true) continue;
    const service = { ...toLocalService(definition, ""), createIndex: 0, modifyIndex: 0 };
    add("services", service.id, {
      Service: parseJson(writeService(service, "null")),
      Token: definition.token,
      Source: "remote",
      LocallyRegisteredAsSidecar: sidecar,
    });
    for (const check of checks) add("checks", check.id, encodeCheck(check, logger));
  }
  for (const stored of await store.checks()) {
    if (stored.kind === "check") {
      add("checks", stored.definition.id, encodeCheck(stored.definition, logger));
      continue;
    }
    const { serviceId: id, reason, token } = stored;
    const { checkId, name, notes, type } = buildMaintenanceCheck(
      "",
      reason,
      id ? { id } : undefined,
    );
    const Check = { CheckID: checkId, Name: name, Notes: notes, ServiceID: id, Type: type };
    add("checks", checkId, { Check, Token: token, Source: "local" });
  }
  for (const { checkId, status, output, expires } of await store.reports()) {
    const Expires = Math.ceil(expires / 1000);
    add("checks/state", checkId, { CheckID: checkId, Status: status, Output: output, Expires });
  }
  return files;
}

function encodeCheck(definition: CheckDefinition, logger: Logger): JsonObject {
  const { ID, Name, Notes, ServiceID, Token, ...fields } = encodeCheckDefinition(definition);
  const Check = { CheckID: ID, Name, Notes, ServiceID, Type: getCheckType(definition) };
  const since = NEWER_CHECK_TYPES.get(Check.Type);
  if (since) logger.warn(`Consul drops this check before version ${since}`, { id: definition.id });
  return { Check, ChkType: convertDurationsToNs(fields), Token, Source: "remote" };
}
