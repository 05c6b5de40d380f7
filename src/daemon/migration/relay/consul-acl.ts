import { parseJsonTime } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import {
  asJsonObject,
  asJsonObjects,
  asString,
  isJsonArray,
  type JsonObject,
  type JsonValue,
} from "../../../lib/util/json.ts";
import { convertLegacyRulesToPolicy, renderTemplatedPolicy } from "../../../model/acl/index.ts";
import { MANAGEMENT_POLICY_ID, type ResolvedTokenPermissions } from "../../../model/index.ts";

/**
 * Returns the permissions of a token in Consul's JSON format. `read` fetches its roles and
 * policies, which the token itself may not be allowed to see.
 */
export async function resolveConsulToken(
  token: JsonObject,
  datacenter: string,
  read: (path: string) => Promise<JsonValue>,
): Promise<ResolvedTokenPermissions> {
  const { AccessorID, Roles, Rules, ExpirationTime } = token;
  if (AccessorID === undefined) throw new KvorumError("permission-denied", "ACL not found");
  const fetchAll = (kind: string, links: readonly JsonObject[]): Promise<JsonObject[]> =>
    Promise.all(links.map(async ({ ID }) => asJsonObject(await read(`acl/${kind}/${ID}`))));
  const appliesHere = ({ Datacenters }: JsonObject): boolean =>
    !isJsonArray(Datacenters) || Datacenters.length === 0 || Datacenters.includes(datacenter);
  const holders = [token, ...(await fetchAll("role", asJsonObjects(Roles)))];
  const collect = (field: string): readonly JsonObject[] =>
    holders.flatMap((holder) => asJsonObjects(holder[field])).filter(appliesHere);
  const policies = (await fetchAll("policy", collect("Policies"))).filter(appliesHere);
  const templated = collect("TemplatedPolicies").map(({ TemplateName, TemplateVariables }) =>
    renderTemplatedPolicy({
      templateName: asString(TemplateName),
      name: asString(Object.values(asJsonObject(TemplateVariables))[0]),
    }),
  );
  return {
    accessorId: asString(AccessorID),
    isManagement: false,
    rules: [
      ...(Rules ? [convertLegacyRulesToPolicy(asString(Rules))] : []),
      ...policies.map((policy) => asString(policy["Rules"])),
      ...(policies.some(({ ID }) => ID === MANAGEMENT_POLICY_ID) ? ['host = "write"'] : []),
      ...templated,
    ],
    services: collect("ServiceIdentities").map(({ ServiceName }) => asString(ServiceName)),
    nodes: collect("NodeIdentities")
      .filter(({ Datacenter }) => Datacenter === datacenter)
      .map(({ NodeName }) => asString(NodeName)),
    expiresAt: ExpirationTime ? parseJsonTime(asString(ExpirationTime)) : undefined,
  };
}
