import { randomUUID } from "node:crypto";
import { mapValues } from "../util/objects.ts";
import type { AuditRecord } from "./interfaces.ts";

/** Names come from callers, and those of a refused request have not been validated. */
const MAX_AUDITED_TEXT_LENGTH = 512;

/** Formats a record as one JSON object, with the field names of Consul Enterprise's audit log. */
export function formatAuditRecord(record: AuditRecord, at: number): string {
  const time = new Date(at).toISOString();
  const { query = {}, objects = [], status } = record;
  return JSON.stringify({
    created_at: time,
    event_type: "audit",
    payload: {
      id: randomUUID(),
      version: "1",
      type: "HTTPEvent",
      timestamp: time,
      auth: {
        accessor_id: record.accessorId,
        description: record.tokenName || undefined,
        user: record.user,
        impersonated_user: record.impersonatedUser,
      },
      request: {
        operation: record.method,
        endpoint: record.path,
        query_params: mapValues(query, shorten),
        object: record.object && shorten(record.object),
        objects: objects.map(({ name, id, node, ...object }) => ({
          ...object,
          name: shorten(name),
          id: id && shorten(id),
          node: node && shorten(node),
        })),
        omitted_objects: record.omittedObjects || undefined,
        remote_addr: record.from,
        user_agent: record.userAgent,
        host: record.host,
      },
      response: { status: String(status), outcome: getOutcome(record) },
      stage: "OperationComplete",
    },
  });
}

function getOutcome({ status, outcome }: AuditRecord): string {
  if (status === 401 || status === 403) return "denied";
  if (status >= 500) return "error";
  return status >= 400 ? "not-applied" : (outcome ?? "success");
}

function shorten(text: string): string {
  return text.length > MAX_AUDITED_TEXT_LENGTH
    ? `${text.slice(0, MAX_AUDITED_TEXT_LENGTH)}…`
    : text;
}
