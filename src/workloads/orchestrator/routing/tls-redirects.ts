// In ingress-nginx, TLS belongs to a host, so `ssl-redirect` also applies if another Ingress has
// the `tls` entry. A route records the annotation in its labels, and the leader resolves it.
import {
  findCoveringWildcard,
  type IngressRoute,
  type IngressSettings,
  type Labels,
  listRouteHosts,
  type RouteSpec,
} from "../../../model/workload/index.ts";

const REDIRECT_LABEL = "kvorum.io/ssl-redirect";

/** Returns the route labels that mark an Ingress with `ssl-redirect: "true"`. */
export function buildRedirectLabels({ redirectsTlsHosts }: IngressSettings): Labels {
  return redirectsTlsHosts === true ? { [REDIRECT_LABEL]: "" } : {};
}

/** The hosts that have TLS, from the entries of all routes. */
export class TlsHostIndex {
  /** The hosts and wildcards that TLS entries name, as `NAMESPACE/HOST`. */
  readonly #declared = new Set<string>();

  /** Records a route. All routes must be added before any call of `addRedirect`. */
  add(spec: RouteSpec): void {
    for (const { Hosts } of spec.Tls ?? [])
      for (const host of Hosts.length > 0 ? Hosts : listRouteHosts(spec))
        this.#declared.add(`${spec.Namespace}/${host.toLowerCase()}`);
  }

  /** Adds a redirect to a marked route if its namespace declares TLS for its host. */
  addRedirect(spec: RouteSpec, route: IngressRoute): IngressRoute {
    if (!(REDIRECT_LABEL in spec.Labels)) return route;
    const names = [route.host, findCoveringWildcard(route.host) ?? route.host];
    const isDeclared = names.some((name) => this.#declared.has(`${spec.Namespace}/${name}`));
    return isDeclared ? { ...route, options: { RedirectToHttps: true, ...route.options } } : route;
  }
}
