import { quoteJson } from "../../../lib/util/json.ts";
import {
  fetchWriteMark,
  IDEMPOTENCY_WINDOW_MS,
  type IssuedMark,
  writeStringList,
} from "../../../model/index.ts";
import { formatMark } from "../idempotency.ts";
import { parseReadOptions } from "../reads.ts";
import { jsonResponse } from "../responses/route-response.ts";
import { queryParam, type Route } from "../route.ts";

const DC = queryParam("dc", "text", "The datacenter to query");

export const statusRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/status/leader",
    description: "Get the leader's address",
    parameters: [DC],
    responses: {
      200: "The address as an ip:port string, or an empty string if there is no leader",
    },
    async handle(call, context) {
      const { datacenter } = parseReadOptions(call, context);
      const leader = await context.backend.call("Status.Leader", { datacenter });
      return jsonResponse(quoteJson(leader));
    },
  },
  {
    method: "GET",
    path: "/v1/status/peers",
    description: "List the addresses of the Raft peers",
    parameters: [DC],
    responses: { 200: "A list of ip:port" },
    async handle(call, context) {
      const { datacenter } = parseReadOptions(call, context);
      const peers = await context.backend.call("Status.Peers", { datacenter });
      return jsonResponse(writeStringList(peers));
    },
  },
  {
    method: "GET",
    path: "/v1/status/idempotency",
    description: "Tell whether writes honor Idempotency-Key",
    parameters: [DC],
    responses: { 200: "WindowSeconds, which is 0 while keys are ignored, and the mark Since" },
    async handle(call, context) {
      // During a migration from Consul, which ignores the keys, the relay returns no mark.
      const mark: IssuedMark | undefined = await fetchWriteMark(
        context.backend,
        parseReadOptions(call, context).datacenter,
      );
      const WindowSeconds = mark === undefined ? 0 : IDEMPOTENCY_WINDOW_MS / 1_000;
      return jsonResponse(JSON.stringify({ WindowSeconds, Since: mark ? formatMark(mark) : "" }));
    },
  },
];
