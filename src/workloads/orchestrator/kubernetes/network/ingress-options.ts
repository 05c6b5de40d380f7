import { explain, quote } from "../../../../model/index.ts";
import type { Ingress } from "../../../../model/kubernetes/index.ts";
import {
  type BackendProtocol,
  closeRoute,
  findCoveringWildcard,
  type IngressSettings,
  type PortReference,
  type RouteOptions,
  readIngressAnnotations,
  readPasswordFile,
} from "../../../../model/workload/index.ts";
import { recordWarning } from "../events.ts";
import { qualifyName } from "../objects.ts";
import type { ReconcileContext } from "../reconcile-context.ts";

const SCHEME_ANNOTATION = "traefik.ingress.kubernetes.io/service.serversscheme";
/** Protocols by `appProtocol`, or by the value of `SCHEME_ANNOTATION`. */
const SERVICE_PROTOCOLS = new Map<string, BackendProtocol>([
  ["https", "https"],
  ["kubernetes.io/wss", "https"],
  ["h2c", "h2c"],
  ["kubernetes.io/h2c", "h2c"],
  ["grpc", "h2c"],
]);

/** Returns the settings of an Ingress, and the options that all of its rules share. */
export function readIngressOptions(
  pass: ReconcileContext,
  { metadata }: Ingress,
): { readonly settings: IngressSettings; readonly shared: RouteOptions } {
  const { settings, unenforced } = readIngressAnnotations(metadata.annotations);
  const { Allow, Deny, MaxBodyBytes } = settings;
  const [first] = unenforced;
  const shared = first
    ? closeRoute(quote(`annotation ${first.key}: ${first.reason}`))
    : {
        ...(Allow && { Allow }),
        ...(Deny && { Deny }),
        ...(MaxBodyBytes !== undefined && { MaxBodyBytes }),
        ...readBasicAuth(pass, settings),
      };
  return { settings, shared };
}

/** Returns whether a host is redirected to HTTPS, if the annotations say so. */
export function getRedirectOption(
  { spec }: Ingress,
  { requiresHttps, redirectsTlsHosts }: IngressSettings,
  host: string,
): Pick<RouteOptions, "RedirectToHttps"> {
  if (requiresHttps === true) return { RedirectToHttps: true };
  if (redirectsTlsHosts === false) return { RedirectToHttps: false };
  const names = [host, findCoveringWildcard(host)];
  const hasTls = spec.tls?.some(({ hosts = [] }) =>
    hosts.length === 0 ? true : hosts.some((name) => names.includes(name)),
  );
  return redirectsTlsHosts === true && hasTls === true ? { RedirectToHttps: true } : {};
}

/** Returns the protocol of a Service's port, and records an event if it cannot be a backend. */
export function inspectBackend(
  pass: ReconcileContext,
  ingress: Ingress,
  serviceName: string,
  port: PortReference,
): BackendProtocol | undefined {
  const service = pass.getSpec("Service", serviceName);
  const found = service?.spec.ports?.find((one) => one.name === port || one.port === port);
  if (service?.spec.type === "ExternalName") {
    const message = `Service ${serviceName} has the type ExternalName, but the proxy forwards only to pods. Its requests get status 503`;
    recordWarning(pass, ingress, "UnsupportedBackend", message);
  } else if (found === undefined) {
    const cause = service === undefined ? "does not exist" : `has no port ${port}`;
    const message = `Service ${serviceName} ${cause}, so its requests fail`;
    recordWarning(pass, ingress, "BackendNotFound", message);
  }
  const scheme = service?.metadata.annotations?.[SCHEME_ANNOTATION] ?? found?.appProtocol;
  return SERVICE_PROTOCOLS.get(scheme?.toLowerCase() ?? "");
}

function readBasicAuth(
  pass: ReconcileContext,
  { hasBasicAuth, authSecret, isAuthMap, authRealm }: IngressSettings,
): RouteOptions {
  if (hasBasicAuth === undefined && authSecret === undefined) return {};
  if (hasBasicAuth === undefined || authSecret === undefined)
    return closeRoute(explain("closed-auth-pair"));
  const ownPrefix = `${pass.namespace}/`;
  const name = authSecret.startsWith(ownPrefix) ? authSecret.slice(ownPrefix.length) : authSecret;
  if (name.includes("/"))
    return closeRoute(
      explain("closed-auth-namespace", { secret: authSecret, name: pass.namespace }),
    );
  const BasicAuth = {
    Secret: qualifyName(pass.namespace, name),
    ...(isAuthMap === true && { IsMap: true }),
    ...(authRealm !== undefined && { Realm: authRealm }),
  };
  const secret = pass.get("Secret", name);
  const file = readPasswordFile(BasicAuth, secret && { Entries: secret.data ?? {} });
  return "error" in file ? closeRoute(file.error) : { BasicAuth };
}
