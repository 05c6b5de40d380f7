import { KvorumError, messageOf } from "../../../lib/util/errors.ts";
import type { RequestOf } from "../../../model/index.ts";
import { interpolate } from "../../access/interpolate.ts";
import type { ServerContext } from "../../context.ts";
import type { Identity } from "../../logins-port.ts";
import { newIds } from "./tokens.ts";
import { writeRow } from "./write.ts";

/** A name goes into filter expressions: with quotes in it, an agent could write its own. */
const NODE_NAME = /^[\w.-]{1,128}$/;

/**
 * Checks the signed token of an agent that asks for its settings, and gives it an access token of its own, empty without access control. Consul docs,
 * `auto_config`. Throws `permission-denied` with Consul's texts.
 */
export async function introduce(context: ServerContext, { node, bearerToken }: RequestOf<"Acl.Introduce">): Promise<{ readonly secretId: string }> {
  const { introductions, datacenter } = context.settings;
  if (introductions === undefined) throw new KvorumError("permission-denied", "Permission denied: Auto Config is disabled");
  if (!NODE_NAME.test(node)) throw new KvorumError("permission-denied", `Permission denied: ${JSON.stringify(node)} is no name for an agent`);
  const who = await authenticated(context, introductions.method, bearerToken);
  const expected = introductions.claimAssertions.map((assertion) => interpolate(assertion, { node, segment: "" }));
  if (!expected.every((selector) => selector !== undefined && who.matches(selector)))
    throw new KvorumError("permission-denied", "Permission denied: Failed JWT claim assertion");
  if (!context.access.settings.enabled) return { secretId: "" };
  const ids = newIds(context);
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
  await writeRow(context, { table: "aclTokens", seen: 0, put });
  return { secretId: ids.secretId };
}

async function authenticated({ logins }: ServerContext, config: Readonly<Record<string, unknown>>, bearerToken: string): Promise<Identity> {
  try {
    return await logins.authenticate({ type: "jwt", config }, bearerToken);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    throw new KvorumError(error.code, `Permission denied: Failed JWT authorization: ${messageOf(error)}`, { cause: error });
  }
}
