import type { IngressProxyConfig, IngressRoute } from "../../../../model/workload/index.ts";
import type { RequestTarget } from "./paths.ts";

const CHALLENGE_PATH = "/.well-known/acme-challenge/";

/**
 * Returns the response body for one of the cluster's own HTTP-01 challenges (RFC 8555 §8.3). Other
 * tokens are routed as usual, because a task may run its own ACME client.
 */
export function findChallengeResponse(
  { challenges }: IngressProxyConfig,
  { authority, path }: RequestTarget,
): string | undefined {
  if (challenges === undefined || !path.startsWith(CHALLENGE_PATH)) return undefined;
  const name = authority.toLowerCase().replace(/:\d*$/, "");
  return challenges.find(({ host, token }) => host === name && path === CHALLENGE_PATH + token)
    ?.keyAuthorization;
}

/** Returns the routes, with a redirect for those of `httpsHosts` that do not turn it off. */
export function addDefaultRedirects({
  routes,
  httpsHosts,
}: IngressProxyConfig): readonly IngressRoute[] {
  const hosts = new Set(httpsHosts);
  return routes.map((route) =>
    hosts.has(route.host)
      ? { ...route, options: { RedirectToHttps: true, ...route.options } }
      : route,
  );
}
