import { BadRequestError } from "../../../../lib/util/errors.ts";
import type {
  ServiceLogRecord,
  TaskLogEvent,
  TaskLogOptions,
} from "../../../../model/workload/index.ts";
import { requirePermission } from "../../agent-acl.ts";
import type { QueryParams } from "../../query.ts";
import { NO_BODY, pathParam, queryParam, type Route } from "../../route.ts";
import { bytesResponse } from "../../route-response.ts";

/** Streams the output of a service's tasks as typed records. */
export const workloadLogsRoute: Route = {
  method: "GET",
  path: "/v1/workload/logs/*id",
  description: "Stream the output of a service's tasks on all nodes",
  parameters: [
    pathParam("id", "The ID of the service"),
    queryParam("token", "text", "The ACL token for the request"),
    queryParam("tail", "integer", "Maximum number of existing lines per task. Defaults to all"),
    queryParam("since", "integer", "Start of the time range, in Unix milliseconds"),
    queryParam("until", "integer", "End of the time range, in Unix milliseconds"),
    queryParam("follow", "presence", "Continue with new lines and new tasks"),
  ],
  body: NO_BODY,
  responses: {
    200: "One JSON object per line, whose `kind` is `line`, `fault` (a task's log is incomplete) or `missing` (a node did not respond)",
  },
  async handle(call, { agent, access, config }) {
    const { token } = call;
    if (config.accessControl) {
      const authorizer = await access.authorizer(token);
      requirePermission(authorizer, authorizer.allowsGlobal("operator", "read"));
    }
    const logOptions = parseLogOptions(call.query);
    if (agent.swarm?.taskLogs === undefined) throw new BadRequestError("This agent runs no tasks");
    const disconnect = new AbortController();
    call.onGone(() => disconnect.abort());
    const events = await agent.swarm.taskLogs(
      { serviceId: call.name },
      { logOptions, token, signal: disconnect.signal },
    );
    return bytesResponse("application/x-ndjson", { chunks: encodeEvents(events) });
  },
};

function parseLogOptions(query: QueryParams): TaskLogOptions {
  const parseCount = (name: string, fallback: number): number => {
    const text = query.get(name);
    if (text === "") return fallback;
    if (/^\d{1,15}$/.test(text)) return Number(text);
    throw new BadRequestError(`Invalid "${name}": expected a non-negative integer, got "${text}"`);
  };
  return {
    stdout: true,
    stderr: true,
    tail: parseCount("tail", -1),
    sinceMs: parseCount("since", 0),
    untilMs: parseCount("until", 0),
    follow: query.has("follow"),
  };
}

async function* encodeEvents(events: AsyncIterable<TaskLogEvent>): AsyncGenerator<Buffer> {
  for await (const event of events) {
    const lines = toRecords(event).map((record) => `${JSON.stringify(record)}\n`);
    yield Buffer.from(lines.join(""));
  }
}

function toRecords(event: TaskLogEvent): ServiceLogRecord[] {
  if (event.kind !== "lines") return [event];
  return event.lines.map(({ stream, at, text }) => ({
    kind: "line",
    taskId: event.taskId,
    stream,
    at,
    text: Buffer.from(text).toString("utf8"),
  }));
}
