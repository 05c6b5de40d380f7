import type { ZoneRecords } from "../../../../model/index.ts";
import {
  ENDPOINT_DOMAIN,
  type ServiceRoutingInfo,
  type TaskRoutingInfo,
} from "../../../../model/workload/index.ts";
import type { VirtualIpBalancer } from "./interfaces.ts";

const SERVICE_SUFFIX = `.svc.${ENDPOINT_DOMAIN}`;
/**
 * Matches a pod DNS name that encodes an IP address, such as
 * `10-0-0-1.NAMESPACE.pod.cluster.local`.
 */
const ADDRESS_NAME = /^(\d{1,3}(?:-\d{1,3}){3})\.[^.]+\.pod\./;

const REVERSE_SUFFIX = ".in-addr.arpa";

const MISSING: ZoneRecords = { kind: "missing" };
const EMPTY: ZoneRecords = { kind: "records", addresses: [], services: [] };

/** Resolves the names of endpoints under `cluster.local`, following the Kubernetes DNS schema. */
export class EndpointDnsResolver {
  /** Whether any task on this node has the cluster domain in its DNS search list. */
  hasClients = false;
  readonly #virtualAddresses: Pick<VirtualIpBalancer, "work"> | undefined;
  readonly #byName = new Map<string, ServiceRoutingInfo>();
  /** Maps addresses to names. It is built by the first reverse lookup after a change. */
  #byAddress: ReadonlyMap<string, string> | undefined;

  constructor(virtualAddresses?: Pick<VirtualIpBalancer, "work">) {
    this.#virtualAddresses = virtualAddresses;
  }

  /**
   * Updates the name index after a routing table entry changes. Only endpoints are indexed, not
   * Swarm services.
   */
  update(before: ServiceRoutingInfo | undefined, after: ServiceRoutingInfo | undefined): void {
    if ((before ?? after)?.endpoint !== undefined) this.#byAddress = undefined;
    // A new endpoint may already have taken over the name.
    if (before !== undefined && this.#byName.get(before.name.toLowerCase()) === before)
      this.#byName.delete(before.name.toLowerCase());
    if (after?.endpoint !== undefined) this.#byName.set(after.name.toLowerCase(), after);
  }

  /**
   * A list that contains the ID of the network shared by all endpoints, or an empty list if there
   * is no such network.
   */
  get networkIds(): readonly string[] {
    const [first] = this.#byName.values();
    return first?.endpoint?.networkId ? [first.endpoint.networkId] : [];
  }

  /** Returns the endpoint with a name of the form `NAME.NAMESPACE`. */
  getEndpoint(name: string): ServiceRoutingInfo["endpoint"] {
    return this.#byName.get(name)?.endpoint;
  }

  clear(): void {
    this.#byName.clear();
    this.#byAddress = undefined;
  }

  /**
   * Returns the records of a name, or `undefined` if the name is outside the cluster domain. If no
   * endpoint or task uses that domain, always returns `undefined`, because the host's name servers
   * may serve the same domain.
   */
  find(query: string): ZoneRecords | undefined {
    const name = query.toLowerCase();
    if (name.endsWith(REVERSE_SUFFIX)) return this.#findPointer(name);
    const isInUse = this.hasClients || this.#byName.size > 0;
    if (!isInUse || !`.${name}`.endsWith(`.${ENDPOINT_DOMAIN}`)) return undefined;
    if (!name.endsWith(SERVICE_SUFFIX)) {
      const [, dashed] = ADDRESS_NAME.exec(name) ?? [];
      if (dashed !== undefined)
        return { kind: "records", addresses: [dashed.replaceAll("-", ".")], services: [] };
      return name === ENDPOINT_DOMAIN || `.${name}` === SERVICE_SUFFIX ? EMPTY : MISSING;
    }
    const labels = name.slice(0, -SERVICE_SUFFIX.length).split(".");
    const service = this.#byName.get(labels.slice(-2).join("."));
    return service === undefined ? MISSING : this.#findBelow(service, labels.slice(0, -2));
  }

  /** Returns the name of a virtual IP or of a headless endpoint's task, if the address is one. */
  #findPointer(name: string): ZoneRecords | undefined {
    this.#byAddress ??= new Map([...this.#byName.values()].flatMap(listAddressNames));
    const address = name.slice(0, -REVERSE_SUFFIX.length).split(".").reverse().join(".");
    const target = this.#byAddress.get(address);
    return target === undefined ? undefined : { kind: "pointer", target };
  }

  /** Resolves the labels that precede an endpoint's name. */
  #findBelow(service: ServiceRoutingInfo, labels: readonly string[]): ZoneRecords {
    const { address = "", externalName = "" } = service.endpoint ?? {};
    const [first, second] = labels;
    if (externalName !== "")
      return first === undefined
        ? { kind: "alias", target: externalName.replace(/\.$/, "") }
        : MISSING;
    if (first === undefined) {
      const isBalanced = address !== "" && this.#virtualAddresses?.work === true;
      const addresses = isBalanced ? [address] : service.tasks.map(({ host }) => host);
      return toRecords(
        addresses,
        listServices(service, () => true),
      );
    }
    if (second === undefined) {
      const tasks = service.tasks.filter((task) => listInstanceNames(task).includes(first));
      return toRecords(
        tasks.map(({ host }) => host),
        [],
      );
    }
    const wanted = labels.join(".");
    return toRecords(
      [],
      listServices(service, (label) => label === wanted),
    );
  }
}

function listAddressNames({
  name,
  endpoint,
  tasks,
}: ServiceRoutingInfo): readonly (readonly [address: string, name: string])[] {
  const domain = `${name}${SERVICE_SUFFIX}`;
  if (endpoint?.address) return [[endpoint.address, domain]];
  // Tasks without a network share their node's address, whose name is not a tenant's to choose.
  return tasks
    .filter(({ networks }) => networks.length > 0)
    .map((task) => [task.host, `${listInstanceNames(task)[0]}.${domain}`]);
}

function toRecords(
  addresses: readonly string[],
  services: readonly { readonly target: string; readonly port: number }[],
): ZoneRecords {
  return addresses.length + services.length === 0
    ? MISSING
    : { kind: "records", addresses: [...new Set(addresses)], services };
}

/**
 * Lists the SRV targets of an endpoint's ports. A port is included if `accepts` returns true for
 * its `_NAME._PROTOCOL` label.
 */
function listServices(
  { name, endpoint, tasks }: ServiceRoutingInfo,
  accepts: (label: string) => boolean,
): readonly { readonly target: string; readonly port: number }[] {
  const domain = `${name}${SERVICE_SUFFIX}`;
  const ports = (endpoint?.ports ?? []).filter((port) =>
    accepts(`_${port.name}._${port.protocol}`.toLowerCase()),
  );
  if (endpoint?.address !== "") return ports.map(({ port }) => ({ target: domain, port }));
  return tasks.flatMap((task) => {
    const target = `${listInstanceNames(task)[0]}.${domain}`;
    // A headless endpoint without ports still needs SRV records, because clients use them to
    // discover its members.
    if (endpoint.ports.length === 0) return accepts("") ? [{ target, port: 0 }] : [];
    return task.ports
      .filter((own) =>
        ports.some((one) => one.port === own.TargetPort && one.protocol === own.Protocol),
      )
      .map(({ PublishedPort = 0 }) => ({ target, port: PublishedPort }));
  });
}

/** Lists the labels under which a task resolves, with the preferred one first. */
function listInstanceNames({ hostname, name, host }: TaskRoutingInfo): readonly string[] {
  return [hostname, name, host.replaceAll(/[.:]/g, "-")]
    .filter((label) => label !== "" && !label.includes("."))
    .map((label) => label.toLowerCase());
}
