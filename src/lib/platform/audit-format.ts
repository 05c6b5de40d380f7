import { randomUUID } from "node:crypto";
import type { AuditRecord } from "./interfaces.ts";

/** Formats a record as one JSON object, with the field names of Consul Enterprise's audit log. */
export function formatAuditRecord(record: AuditRecord, at: number): string {
  const time = new Date(at).toISOString();
  return JSON.stringify({
    created_at: time,
    event_type: "audit",
    payload: {
      id: randomUUID(),
      version: "1",
      type: "HTTPEvent",
      timestamp: time,
      auth: { accessor_id: record.accessorId },
      request: {
        operation: record.method,
        endpoint: record.path,
        remote_addr: record.from,
        user_agent: record.userAgent,
        host: record.host,
      },
      response: { status: String(record.status) },
      stage: "OperationComplete",
    },
  });
}
