import type {
  Clock,
  FileSystem,
  OutboundHttpClient,
  ProcessRunner,
} from "../../lib/platform/index.ts";

/** Limit for a whole lookup, with its credentials and all its pages. */
export const LOOKUP_TIMEOUT_MS = 30_000;
/** Instances or pods in one response. A page of this size is parsed within milliseconds. */
export const PAGE_SIZE = 100;

export interface LookupContext {
  readonly clock: Clock;
  readonly files: Pick<FileSystem, "read">;
  readonly web: OutboundHttpClient;
  readonly processes: ProcessRunner;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
}
