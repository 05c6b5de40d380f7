import type { ConsumerReport, ConsumerSubject } from "../../../../lib/util/consumers.ts";
import { BadRequestError, KvorumError } from "../../../../lib/util/errors.ts";
import { nonNegativeIntSchema, record } from "../../../../lib/util/schema.ts";
import { mayReadSubject } from "../../../../model/acl/index.ts";
import { consumerReportSchema } from "../../../../model/index.ts";
import { requirePermission } from "../../agent-acl.ts";
import { createJsonBodyRule, decodeBody, decodeRequest } from "../../body.ts";
import type { AgentConsumers } from "../../interfaces.ts";
import { callBackend, getTargetDatacenter, WRITE_PARAMETERS } from "../../reads.ts";
import type { HttpApiRequest } from "../../request.ts";
import { jsonResponse, type RouteResponse, TRUE_RESPONSE } from "../../responses/route-response.ts";
import { pathParam, queryParam, type Route, type RouteContext } from "../../route.ts";

/** An ID is its consumer's credential, so it must be too long to guess. */
const ID_PATTERN = /^[\w-]{32,64}$/;
const ID_PARAMETER = pathParam("id", "A secret that the consumer chooses, such as a random UUID");
const SUBJECT_KINDS = ["key", "service", "prefix"] as const;
const SUBJECT_PARAMETERS = [
  queryParam("key", "text", "The key"),
  queryParam("prefix", "text", "A prefix of keys, instead of a key"),
  queryParam("service", "text", "A service's name, instead of a key"),
  ...WRITE_PARAMETERS,
];

const bodySchema = record<{ readonly Sequence: number; readonly Report: ConsumerReport }>({
  Sequence: nonNegativeIntSchema,
  Report: consumerReportSchema,
});

/** Routes with which programs report the versions that they use, and take turns to restart. */
export const consumerRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/consumers",
    description: "List the cluster's consumers of a key, a prefix or a service, or all of them",
    parameters: SUBJECT_PARAMETERS,
    responses: { 200: "`Consumers`, and `IsComplete`, which is false soon after an election" },
    async handle(call, context) {
      const list = await callBackend(call, context, "Consumers.List", {
        subject: parseSubject(call),
      });
      return jsonResponse(JSON.stringify(list));
    },
  },
  {
    method: "PUT",
    path: "/v1/consumers/retry",
    description: "Let the consumers that have rejected a key or a prefix try it again now",
    parameters: SUBJECT_PARAMETERS,
    responses: { 200: "`Count`, the number of those consumers" },
    async handle(call, context) {
      const Count = await callBackend(call, context, "Consumers.Retry", {
        subject: parseSubject(call) ?? { Kind: "prefix", Name: "" },
      });
      return jsonResponse(JSON.stringify({ Count }));
    },
  },
  {
    method: "PUT",
    path: "/v1/consumer/*id",
    description: "Report the versions that a consumer uses, and ask for a turn",
    parameters: [
      ID_PARAMETER,
      queryParam("await-turn", "presence", "Respond when the consumer has a turn, or after 15 s"),
      ...WRITE_PARAMETERS,
    ],
    body: createJsonBodyRule("Sequence, Report"),
    responses: { 200: "`HasTurn`" },
    isAudited: false,
    handle: recordReport,
  },
  {
    method: "DELETE",
    path: "/v1/consumer/*id",
    description: "Report that a consumer has ended on purpose",
    parameters: [ID_PARAMETER],
    responses: { 200: "`true`" },
    isAudited: false,
    handle(call, context) {
      requireRegistry(context).remove(parseId(call));
      return TRUE_RESPONSE;
    },
  },
];

async function recordReport(call: HttpApiRequest, context: RouteContext): Promise<RouteResponse> {
  const registry = requireRegistry(context);
  const id = parseId(call);
  const decode = (value: unknown): ReturnType<typeof bodySchema> =>
    decodeRequest(bodySchema, value);
  const { Sequence, Report } = decodeBody(call.body, decode, "Request decode failed: ");
  const datacenter = getTargetDatacenter(call, context);
  if (datacenter !== "" && datacenter !== context.config.datacenter)
    throw new BadRequestError("A consumer can report only the inputs of its agent's datacenter");
  await authorizeNewInputs(call, context, Report, registry.find(id));
  registry.update(id, Sequence, Report);
  if (call.query.has("await-turn")) await registry.waitForTurn(id);
  const isLatest = registry.find(id)?.Rollout?.Request === Report.Rollout?.Request;
  return jsonResponse(JSON.stringify({ HasTurn: isLatest && registry.hasTurn(id) }));
}

/** Checks each input once, so that a consumer can still report that its token has expired. */
async function authorizeNewInputs(
  call: HttpApiRequest,
  { access }: RouteContext,
  { Inputs }: ConsumerReport,
  known: ConsumerReport | undefined,
): Promise<void> {
  const getId = ({ Kind, Name }: ConsumerSubject): string => `${Kind} ${Name}`;
  const authorized = new Set(known?.Inputs.map(getId));
  const added = Inputs.filter((input) => !authorized.has(getId(input)));
  if (Inputs.length === 0) throw new BadRequestError("A consumer needs at least one input");
  if (added.length === 0) return;
  const authorizer = await access.authorizer(call.token);
  for (const input of added) requirePermission(authorizer, mayReadSubject(authorizer, input));
}

function requireRegistry({ consumers }: RouteContext): AgentConsumers {
  if (consumers !== undefined) return consumers;
  throw new KvorumError("not-found", "This endpoint does not take the reports of consumers");
}

function parseId({ name }: HttpApiRequest): string {
  if (ID_PATTERN.test(name)) return name;
  throw new BadRequestError("The ID of a consumer must have 32 to 64 letters, digits, _ and -");
}

function parseSubject({ query }: HttpApiRequest): ConsumerSubject | undefined {
  const [Kind, other] = SUBJECT_KINDS.filter((kind) => query.has(kind));
  if (other !== undefined) throw new BadRequestError("Use only one of key, prefix and service");
  if (Kind === undefined) return undefined;
  const name = query.get(Kind);
  return { Kind, Name: Kind === "service" ? name : name.replace(/^\//, "") };
}
