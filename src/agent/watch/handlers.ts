import {
  formatCommandOutput,
  type Job,
  type Logger,
  type OutboundHttpClient,
  type ProcessRunner,
  redactUrlParts,
} from "../../lib/platform/index.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import { getUrlOrigin } from "../../lib/util/net/redact-url.ts";
import type { WatchHandler } from "./definition.ts";
import type { WatchHandlerInput } from "./run.ts";

/** Number of trailing bytes of handler output to log. Matches Consul. */
const HANDLER_OUTPUT_MAX_BYTES = 4 * 1024;

export interface WatchHandlerDeps {
  /** Undefined if the platform lacks the capability, in which case such handlers log an error. */
  readonly processes: ProcessRunner | undefined;
  readonly web: OutboundHttpClient | undefined;
  readonly logger: Logger;
  readonly job: Job;
}

interface Invocation extends WatchHandlerDeps {
  readonly index: string;
  readonly body: Buffer;
  readonly signal: AbortSignal;
}

/** Runs a handler to completion. Returns false after a failure, which the log and the job record. */
export async function runWatchHandler(
  handler: WatchHandler,
  change: WatchHandlerInput,
  dependencies: WatchHandlerDeps,
  signal: AbortSignal,
): Promise<boolean> {
  const body = Buffer.from(`${change.text}\n`);
  const call = { ...dependencies, index: change.index, body, signal };
  return dependencies.job.run(() =>
    handler.kind === "web" ? callHttpHandler(handler, call) : runProgram(handler, call),
  );
}

async function runProgram(
  { command, timeoutMs }: WatchHandler & { readonly kind: "program" },
  { index, body, signal, processes, logger, job }: Invocation,
): Promise<boolean> {
  const name = typeof command === "string" ? command : `[${command.join(", ")}]`;
  const failed = (error: string): false => {
    job.recordFailure(error);
    logger.error("Failed to run watch handler", { watch_handler: name, error });
    return false;
  };
  if (processes === undefined) return failed("this agent cannot run programs");
  try {
    const { exitCode, timedOut, output } = await processes.run({
      command: typeof command === "string" ? processes.shell(command) : command,
      env: { CONSUL_INDEX: index, KVORUM_INDEX: index },
      stdin: body,
      timeoutMs,
      keepBytes: HANDLER_OUTPUT_MAX_BYTES,
      signal,
    });
    if (timedOut) failed("it timed out and was killed");
    else if (exitCode !== 0 && !signal.aborted)
      failed(exitCode === undefined ? "it was terminated by a signal" : `exit status ${exitCode}`);
    logger.debug("Watch handler output", {
      watch_handler: name,
      output: formatCommandOutput(output),
    });
    return exitCode === 0 && !timedOut;
  } catch (error) {
    return failed(getErrorMessage(error));
  }
}

async function callHttpHandler(
  { url, method, headers, timeoutMs, skipVerify }: WatchHandler & { readonly kind: "web" },
  { index, body, signal, web, logger, job }: Invocation,
): Promise<boolean> {
  // The URL of a webhook is often a secret, and the job's error is gossiped.
  const watch = getUrlOrigin(url);
  const failed = (message: string): false => {
    const error = redactUrlParts(message.replace(/https?:\/\/[^\s"]+/gi, "URL"), url);
    job.recordFailure(error);
    logger.error("Failed to invoke http watch handler", { watch, error });
    return false;
  };
  if (web === undefined) return failed("this agent cannot make HTTP requests");
  try {
    const response = await web.request({
      method,
      url,
      headers: [
        ["Content-Type", "application/json"],
        ["X-Consul-Index", index],
        ["X-Kvorum-Index", index],
        ...headers,
        ["User-Agent", "Kvorum watch"],
        ["Content-Length", String(body.length)],
      ],
      body,
      skipVerify,
      timeoutMs,
      keepBytes: HANDLER_OUTPUT_MAX_BYTES,
      signal,
    });
    const fields = {
      watch,
      status: response.status,
      output: redactUrlParts(formatCommandOutput(response.body), url),
    };
    if (response.status >= 200 && response.status < 300) {
      logger.trace("HTTP watch handler succeeded", fields);
      return true;
    }
    job.recordFailure(`HTTP status ${response.status}`);
    logger.error("HTTP watch handler failed with output", fields, {
      isEvidence: true,
      subject: watch,
    });
  } catch (error) {
    if (!signal.aborted) failed(getErrorMessage(error));
  }
  return false;
}
