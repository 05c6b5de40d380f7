import type { RuntimeConfig } from "../daemon/config/index.ts";
import { messageOf } from "../lib/util/errors.ts";
import type { Scope } from "../lib/util/scope.ts";
import { LogFile } from "./log-file.ts";

/** Opens the files that tell who changed what; `undefined`: none is asked for. Only their owner may read them. */
export function openAuditLog(sinks: RuntimeConfig["audit"], scope: Scope, onFault: (text: string) => void): ((text: string) => void) | undefined {
  if (sinks.length === 0) return undefined;
  const files = sinks.map(({ path, rotateBytes, rotateMs, rotateMaxFiles }) => {
    const file = new LogFile(path, {
      onFault: (error) => onFault(`==> Cannot write the audit log: ${messageOf(error)}`),
      rotation: { bytes: rotateBytes, ms: rotateMs, maxFiles: rotateMaxFiles },
      mode: 0o600,
      describeDropped: (count) => JSON.stringify({ event_type: "dropped", payload: { count } }),
    });
    scope.defer(() => file.close());
    return file;
  });
  return (text) => {
    for (const file of files) file.write(text);
  };
}
