import type { Clock, OutboundHttpClient } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { AuthMethodService } from "../index.ts";
import { createJwtMethod } from "./jwt.ts";
import { createKubernetesMethod } from "./kubernetes.ts";
import { type AuthMethod, checkSelector, toLoginIdentity } from "./method.ts";
import { omitUnknownSettings, type RawAuthMethodConfig } from "./settings.ts";

/** Creates the server's ACL auth methods. */
export function createAuthMethods(
  clock: Pick<Clock, "wall">,
  web?: OutboundHttpClient,
): AuthMethodService {
  const jwt = createJwtMethod(clock, web);
  const kubernetes = createKubernetesMethod(web);
  // Generic because each method type has its own principal type.
  const withMethod = <T>(type: string, use: <Principal>(method: AuthMethod<Principal>) => T): T =>
    type === "kubernetes" ? use(kubernetes) : use(jwt);
  return {
    check: ({ type, config }, options = { offline: false }) =>
      withMethod(type, (method) => method.check(config, options)),
    findWarnings: ({ type, config }) => withMethod(type, (method) => findWarnings(method, config)),
    checkSelector: ({ type }, selector) =>
      withMethod(type, (method) => checkSelector(method, selector)),
    variables: ({ type, config }) =>
      withMethod(type, (method) =>
        Object.fromEntries(
          method
            .variables(omitUnknownSettings(method.settingNames, config))
            .map((name) => [name, "x"]),
        ),
      ),
    authenticate: ({ type, config }, token) =>
      withMethod(type, async (method) =>
        toLoginIdentity(
          method,
          await method.authenticate(omitUnknownSettings(method.settingNames, config), token),
        ),
      ),
  };
}

async function findWarnings<Principal>(
  method: AuthMethod<Principal>,
  stored: RawAuthMethodConfig,
): Promise<readonly string[]> {
  const config = omitUnknownSettings(method.settingNames, stored);
  try {
    await method.check(config, { offline: true });
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    return [`every login fails: ${error.message}`];
  }
  const ignored = Object.keys(stored).filter((key) => !Object.hasOwn(config, key));
  const warnings = [
    ignored.length > 0 ? `unknown settings have no effect: ${ignored.join(", ")}` : undefined,
    method.findWarning?.(config),
  ];
  return warnings.filter((warning) => warning !== undefined);
}
