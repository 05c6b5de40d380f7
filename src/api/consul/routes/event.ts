import { BadRequestError } from "../../../lib/util/errors.ts";
import { quoteJson } from "../../../lib/util/json.ts";
import { type AgentEvent, computeEventIndex, writeJsonList } from "../../../model/index.ts";
import { parseUint } from "../numbers.ts";
import {
  getTargetDatacenter,
  parseWaitOptions,
  READ_PARAMETERS,
  WRITE_PARAMETERS,
} from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import { jsonResponse, type RouteResponse } from "../responses/route-response.ts";
import {
  pathParam,
  queryParam,
  type RequestBodyRule,
  type Route,
  type RouteContext,
} from "../route.ts";

/**
 * Maximum size of an event request body. Gossip separately rejects payloads over about 400 bytes,
 * with Consul's message.
 */
const MAX_EVENT_BODY_BYTES = 512 * 1024;

const PAYLOAD: RequestBodyRule = {
  kind: "collect",
  type: "application/octet-stream",
  description: "The event payload. The name and payload together are limited to about 400 bytes",
  limit: () => ({ announced: MAX_EVENT_BODY_BYTES, collected: MAX_EVENT_BODY_BYTES }),
  tooLarge: (size, limit) => `Request body(${size} bytes) too large, max size: ${limit} bytes.`,
};

/** Routes for user events, which are broadcast by gossip with best-effort delivery. */
export const eventRoutes: readonly Route[] = [
  {
    method: "PUT",
    path: "/v1/event/fire/*name",
    description: "Fire an event",
    parameters: [
      pathParam("name", "The event's name"),
      queryParam(
        "node",
        "text",
        "Deliver only to nodes whose name matches this regular expression",
      ),
      queryParam(
        "service",
        "text",
        "Deliver only to agents with a service that matches this regular expression",
      ),
      queryParam(
        "tag",
        "text",
        "Deliver only to agents whose service has a tag that matches this regular expression",
      ),
      ...WRITE_PARAMETERS,
    ],
    body: PAYLOAD,
    responses: {
      200: "The event",
      400: "The name is missing",
      500: "A filter is invalid, or the event is too large",
    },
    async handle(call, context) {
      const { query } = call;
      if (call.rest === "") throw new BadRequestError("Missing name");
      const event = await context.agent.events.fire({
        name: call.name,
        payload: call.body,
        nodeFilter: query.get("node"),
        serviceFilter: query.get("service"),
        tagFilter: query.get("tag"),
        datacenter: getTargetDatacenter(call, context),
        token: call.token,
      });
      return jsonResponse(writeEvent(event));
    },
  },
  {
    method: "GET",
    path: "/v1/event/list",
    description:
      "List the recent events that this agent received; the index is derived from the latest event's ID and is not monotonic",
    parameters: [
      queryParam("name", "text", "Only events with this name"),
      ...READ_PARAMETERS.filter(({ name }) => ["index", "wait", "pretty"].includes(name)),
    ],
    responses: { 200: "A list of events, oldest first", 400: "A parameter is invalid" },
    async handle(call, context) {
      const { minIndex, maxWaitMs } = parseWaitOptions(call, context);
      const known = minIndex === 0 ? 0n : parseEventIndex(call);
      const events = getEventsByName(context, call.query.get("name"));
      if (known !== getLatestEventIndex(events)) return eventListResponse(events);
      return eventListResponse(await waitForEvents(call, context, known, maxWaitMs));
    },
  },
];

/**
 * Waits until the event index differs from `known` or the timeout elapses, then returns the
 * matching events.
 */
function waitForEvents(
  call: HttpApiRequest,
  context: RouteContext,
  known: bigint,
  waitMs: number,
): Promise<readonly AgentEvent[]> {
  const name = call.query.get("name");
  return new Promise((resolve) => {
    let next: Disposable | undefined;
    const finish = (): void => {
      next?.[Symbol.dispose]();
      timer[Symbol.dispose]();
      resolve(getEventsByName(context, name));
    };
    const check = (): void => {
      if (getLatestEventIndex(getEventsByName(context, name)) !== known) finish();
      else next = context.agent.events.onNext(check);
    };
    const timer = context.platform.clock.after(waitMs, finish);
    call.onGone(finish);
    check();
  });
}

function getEventsByName(context: RouteContext, name: string): readonly AgentEvent[] {
  const events = context.agent.events.recent();
  return name === "" ? events : events.filter((event) => event.name === name);
}

function parseEventIndex(call: HttpApiRequest): bigint {
  const index = parseUint(call.query.get("index"));
  return typeof index === "string" ? 0n : index;
}

function eventListResponse(events: readonly AgentEvent[]): RouteResponse {
  return jsonResponse(writeJsonList(events, writeEvent), [
    "X-Consul-Index",
    String(getLatestEventIndex(events)),
  ]);
}

/**
 * Returns the index of the latest event, or 1 if there is none, so that clients block instead of
 * busy-looping.
 */
function getLatestEventIndex(events: readonly AgentEvent[]): bigint {
  return computeEventIndex(events.at(-1)?.id ?? "");
}

function writeEvent(event: AgentEvent): string {
  const payload =
    event.payload.length === 0 ? "null" : `"${Buffer.from(event.payload).toString("base64")}"`;
  return `{"ID":${quoteJson(event.id)},"Name":${quoteJson(event.name)},"Payload":${payload},"NodeFilter":${quoteJson(event.nodeFilter)},"ServiceFilter":${quoteJson(event.serviceFilter)},"TagFilter":${quoteJson(event.tagFilter)},"Version":${event.version},"LTime":${event.ltime}}`;
}
