import { KvorumError, wrapError } from "../../../lib/util/errors.ts";
import type { MethodRequest, WriteOrigin } from "../../../model/index.ts";
import { interpolateVariables } from "../../access/interpolate.ts";
import type { LoginIdentity } from "../../auth-method-service.ts";
import type { ServerContext } from "../../context.ts";
import { allocateTokenIds } from "./tokens.ts";
import { writeAclRow } from "./write.ts";

/** Node names are interpolated into filter expressions, so quotes would allow injection. */
const NODE_NAME = /^[\w.-]{1,128}$/;

/**
 * Verifies an agent's `auto_config` JWT and issues an ACL token for it (empty if ACLs are
 * disabled). Throws an error with code `permission-denied` with Consul's messages.
 */
export async function authorizeAutoConfig(
  context: ServerContext,
  origin: WriteOrigin,
  { node, bearerToken }: MethodRequest<"Acl.Introduce">,
): Promise<{ readonly secretId: string }> {
  const { autoConfigAuth, datacenter } = context.settings;
  if (autoConfigAuth === undefined)
    throw new KvorumError("permission-denied", "Permission denied: Auto Config is disabled");
  if (!NODE_NAME.test(node))
    throw new KvorumError(
      "permission-denied",
      `Permission denied: ${JSON.stringify(node)} is not a valid node name`,
    );
  const identity = await authenticateJwt(context, autoConfigAuth.method, bearerToken);
  const expected = autoConfigAuth.claimAssertions.map((assertion) =>
    interpolateVariables(assertion, { node, segment: "" }),
  );
  if (!expected.every((selector) => selector !== undefined && identity.matches(selector)))
    throw new KvorumError("permission-denied", "Permission denied: Failed JWT claim assertion");
  if (!context.access.settings.enabled) return { secretId: "" };
  const ids = allocateTokenIds(context);
  const put = {
    ...ids,
    description: `Auto Config Token for Node ${JSON.stringify(node)}`,
    policies: [],
    roles: [],
    serviceIdentities: [],
    nodeIdentities: [{ nodeName: node, datacenter }],
    local: true,
    authMethod: "",
    expiresAt: undefined,
    legacyType: "",
    legacyRules: "",
  } as const;
  await writeAclRow(context, origin, { table: "aclTokens", seen: 0, put });
  return { secretId: ids.secretId };
}

async function authenticateJwt(
  { logins }: ServerContext,
  config: Readonly<Record<string, unknown>>,
  bearerToken: string,
): Promise<LoginIdentity> {
  try {
    return await logins.authenticate({ type: "jwt", config }, bearerToken);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    throw wrapError(error.code, "Permission denied: Failed JWT authorization", error);
  }
}
