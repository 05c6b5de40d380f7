import type { Clock, WebClient } from "../../lib/platform/index.ts";
import type { LoginsPort } from "../index.ts";
import { createJwtMethod } from "./jwt.ts";
import { createKubernetesMethod } from "./kubernetes.ts";
import { type AuthMethod, checkSelector, identityOf } from "./method.ts";

/** The auth methods of a server. Consul docs, ACL auth methods. */
export function authMethods(clock: Pick<Clock, "wall">, web?: WebClient): LoginsPort {
  const jwt = createJwtMethod(clock, web);
  const kubernetes = createKubernetesMethod(web);
  // Each type goes with its own kind of whoever it recognises.
  const using = <T>(type: string, use: <Who>(method: AuthMethod<Who>) => T): T => (type === "kubernetes" ? use(kubernetes) : use(jwt));
  return {
    check: ({ type, config }, options = { offline: false }) => using(type, (method) => method.check(config, options)),
    checkSelector: ({ type }, selector) => using(type, (method) => checkSelector(method, selector)),
    variables: ({ type, config }) => using(type, (method) => Object.fromEntries(method.variables(config).map((name) => [name, "x"]))),
    authenticate: ({ type, config }, token) => using(type, async (method) => identityOf(method, await method.authenticate(config, token))),
  };
}
