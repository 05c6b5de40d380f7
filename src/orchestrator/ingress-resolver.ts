import { diffTrees } from "../lib/util/cow-diff.ts";
import { CowTree } from "../lib/util/cow-tree.ts";
import { deepEqual } from "../lib/util/deep-equal.ts";
import {
  type IngressCertificate,
  type IngressProxyConfig,
  type IngressRoute,
  type RouteRule,
  type RouteSpec,
  type SecretSpec,
  type ServiceRow,
  toRouteSpec,
} from "../model/index.ts";
import type { SwarmStateView } from "../server/state/index.ts";

interface RouteSource {
  readonly createIndex: number;
  readonly spec: RouteSpec;
}

/** Resolves route rows and service labels to the configuration of the nodes' ingress proxies. */
export class IngressResolver {
  /** Routes from labels, by service ID. */
  readonly #labeled = new Map<string, RouteSource>();
  #ingress: IngressProxyConfig = { routes: [], certificates: [] };
  #backendIds: ReadonlySet<string> = new Set();

  /** The current configuration. Its identity changes only if its content does. */
  get ingress(): IngressProxyConfig {
    return this.#ingress;
  }

  /** IDs of the services and endpoints that routes refer to. */
  get backendIds(): ReadonlySet<string> {
    return this.#backendIds;
  }

  applyView(before: SwarmStateView | undefined, view: SwarmStateView): void {
    const oldServices = before?.services ?? new CowTree<ServiceRow>().freeze();
    const services = [...diffTrees(oldServices, view.services)];
    for (const { key, after } of services) {
      const spec = after && toRouteSpec(after.spec.Name, after.spec.Labels);
      if (after === undefined || spec === undefined) this.#labeled.delete(key);
      else this.#labeled.set(key, { createIndex: after.createIndex, spec });
    }
    const isUnchanged =
      before !== undefined &&
      services.length === 0 &&
      [...diffTrees(before.routes, view.routes)].length === 0 &&
      [...diffTrees(before.endpoints, view.endpoints)].length === 0 &&
      [...diffTrees(before.secrets, view.secrets)].length === 0;
    if (!isUnchanged) this.#resolve(view);
  }

  #resolve(view: SwarmStateView): void {
    // Sort by age. The first of several identical rules wins, so a new route cannot take over an
    // existing route's traffic.
    const specs = [...[...view.routes.entries()].map(([, row]) => row), ...this.#labeled.values()]
      .sort((a, b) => a.createIndex - b.createIndex)
      .map(({ spec }) => spec);
    const ingress = {
      routes: specs.flatMap(({ Rules }) => Rules.map((rule) => resolveRule(view, rule))),
      certificates: specs.flatMap((spec) => listCertificates(view, spec)),
    };
    if (deepEqual(ingress, this.#ingress)) return;
    this.#ingress = ingress;
    this.#backendIds = new Set(ingress.routes.flatMap(({ backend }) => backend?.id ?? []));
  }
}

function resolveRule(
  view: SwarmStateView,
  { Host, Path, Match, Backend }: RouteRule,
): IngressRoute {
  const backend = resolveBackend(view, Backend);
  return { host: Host.toLowerCase(), path: Path, match: Match, ...(backend && { backend }) };
}

function resolveBackend(
  view: SwarmStateView,
  { Kind, Name, Port }: RouteRule["Backend"],
): IngressRoute["backend"] {
  const id = view.idOf(Kind === "endpoint" ? "endpoints" : "services", Name);
  if (id === undefined) return undefined;
  if (typeof Port === "number") return { id, port: Port };
  const ports =
    Kind === "endpoint"
      ? view.endpoints.get(id)?.spec.Ports
      : view.services.get(id)?.spec.TaskTemplate.ContainerSpec?.Ports;
  const named = ports?.find((port) => port.Name === Port);
  return named && { id, port: named.Port };
}

function listCertificates(
  view: SwarmStateView,
  { Tls = [] }: RouteSpec,
): readonly IngressCertificate[] {
  return Tls.flatMap(({ Hosts, Secret }) => {
    const secret = view.secrets.get(view.idOf("secrets", Secret) ?? "");
    const pair = secret && readKeyPair(secret.spec);
    const hosts = Hosts.length === 0 ? [""] : Hosts.map((host) => host.toLowerCase());
    return pair === undefined ? [] : [{ name: Secret, hosts, ...pair }];
  });
}

/**
 * Extracts only the PEM certificates and key from a secret, so that the rest of the secret is not
 * sent to nodes. A Swarm secret stores the certificates and the key in a single value.
 */
function readKeyPair({
  Data = "",
  Entries,
}: SecretSpec): Pick<IngressCertificate, "certificate" | "key"> | undefined {
  const certificate = extractPemBlocks(Entries?.["tls.crt"] ?? Data, "CERTIFICATE");
  const key = extractPemBlocks(Entries?.["tls.key"] ?? Data, "PRIVATE KEY");
  return certificate === "" || key === "" ? undefined : { certificate, key };
}

function extractPemBlocks(base64: string, type: string): string {
  const pattern = new RegExp(`-----BEGIN (\\w+ )?${type}-----[^-]+-----END \\1${type}-----`, "g");
  return (Buffer.from(base64, "base64").toString("utf8").match(pattern) ?? []).join("\n");
}
