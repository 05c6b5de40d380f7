import { requirePermission } from "../../../api/consul/agent-acl.ts";
import type { QueryParams } from "../../../api/consul/query.ts";
import { bytesResponse } from "../../../api/consul/responses/route-response.ts";
import { pathParam, queryParam, type Route } from "../../../api/consul/route.ts";
import { mergeStreams } from "../../../lib/util/async/merge-streams.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import type {
  LogSource,
  ServiceLogRecord,
  TaskLogEvent,
  TaskLogOptions,
} from "../../../model/workload/index.ts";

/** Maximum number of services in one request. Each has its own session on the leader. */
const MAX_SERVICES = 50;
/** Maximum length of an ID or container name, so that a log request fits into a gossip event. */
const MAX_NAME_LENGTH = 128;

/** Streams the output of a service's tasks as typed records. */
export const workloadLogsRoute: Route = {
  method: "GET",
  path: "/v1/workload/logs/*id",
  description: "Stream the output of a service's tasks on all nodes",
  parameters: [
    pathParam("id", "The ID of the service, or several IDs separated by commas"),
    queryParam("token", "text", "The ACL token for the request"),
    queryParam("task", "text", "Read only the task with this ID"),
    queryParam("container", "text", "The name of a container. Defaults to the main one"),
    queryParam("previous", "presence", "Read the container's run before its last restart"),
    queryParam("tail", "integer", "Maximum number of existing lines per task. Defaults to all"),
    queryParam("since", "integer", "Start of the time range, in Unix milliseconds"),
    queryParam("until", "integer", "End of the time range, in Unix milliseconds"),
    queryParam("follow", "presence", "Continue with new lines and new tasks"),
  ],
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
    const sources = parseSources(call.name, call.query.get("task"));
    const { swarm } = agent;
    if (swarm?.taskLogs === undefined) throw new BadRequestError("This agent runs no tasks");
    const disconnect = new AbortController();
    call.onGone(() => disconnect.abort());
    const streams: AsyncIterable<TaskLogEvent>[] = [];
    for (const source of sources)
      streams.push(await swarm.taskLogs(source, { logOptions, token, signal: disconnect.signal }));
    const events = mergeStreams(streams, () => disconnect.abort());
    return bytesResponse("application/x-ndjson", { chunks: encodeEvents(events) });
  },
};

function parseSources(serviceIds: string, taskId: string): readonly LogSource[] {
  const ids = [...new Set(serviceIds.split(","))];
  if (ids.length > MAX_SERVICES)
    throw new BadRequestError(`Cannot merge the logs of more than ${MAX_SERVICES} services`);
  if ([taskId, ...ids].some(({ length }) => length > MAX_NAME_LENGTH))
    throw new BadRequestError(`An ID has at most ${MAX_NAME_LENGTH} characters`);
  return taskId === "" ? ids.map((serviceId) => ({ serviceId })) : [{ taskId }];
}

function parseLogOptions(query: QueryParams): TaskLogOptions {
  const parseCount = (name: string, fallback: number): number => {
    const text = query.get(name);
    if (text === "") return fallback;
    if (/^\d{1,15}$/.test(text)) return Number(text);
    throw new BadRequestError(`Invalid "${name}": expected a non-negative integer, got "${text}"`);
  };
  const container = query.get("container");
  if (container.length > MAX_NAME_LENGTH)
    throw new BadRequestError(`A container name has at most ${MAX_NAME_LENGTH} characters`);
  return {
    ...(container !== "" && { container }),
    ...(query.has("previous") && { previous: true }),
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
