// Deploys a stack through the Docker Engine API, for `--engine-api`. Unlike the workload API, it
// stops at the first rejected request and does not roll back earlier changes.

import {
  type EngineApiClient,
  type EngineRequestOptions,
  EngineResponseError,
} from "../../../../cli/docker/engine-api.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import {
  type AppliedObject,
  type ApplyRequest,
  type ApplyResult,
  hasRestrictedRoute,
  type ServiceSpec,
} from "../../../../model/workload/index.ts";

type Kind = "network" | "secret" | "config" | "service";

/** The fields of an existing object that an update needs. A network has no version. */
interface ExistingObject {
  readonly ID: string;
  readonly Version?: { readonly Index: number };
  readonly Spec: Partial<ServiceSpec>;
}

export async function applyThroughEngineApi(
  api: EngineApiClient,
  request: ApplyRequest,
): Promise<ApplyResult> {
  const { networks = [], secrets = [], configs = [], services = [], remove = [] } = request;
  for (const spec of services) checkExpressible(spec);
  const session = new EngineSession(api);
  for (const { name } of remove) await session.removeService(name);
  for (const spec of networks) await session.put("network", spec.Name, () => ({ body: spec }));
  for (const spec of secrets) await session.put("secret", spec.Name, () => ({ body: spec }));
  for (const spec of configs) await session.put("config", spec.Name, () => ({ body: spec }));
  // Restricted routes go first, so that an open route never serves their paths.
  const others = services.filter((spec) => !hasRestrictedRoute(spec));
  for (const spec of [...services.filter(hasRestrictedRoute), ...others])
    await session.putService(spec);
  return { objects: session.applied };
}

/** Throws if a service uses a field that the Docker Engine API would drop. */
function checkExpressible({ Name, DependsOn, EndpointSpec, TaskTemplate }: ServiceSpec): void {
  const { Platform, PullPolicy, CpuShares, CpuSet, Hooks, Privileges } =
    TaskTemplate.ContainerSpec ?? {};
  const [key] =
    Object.entries({
      depends_on: DependsOn,
      "an address in ports": EndpointSpec?.Ports?.find(({ HostIp }) => HostIp !== undefined),
      platform: Platform,
      pull_policy: PullPolicy,
      cpu_shares: CpuShares,
      cpuset: CpuSet,
      network_mode: TaskTemplate.NetworkMode,
      "an AppArmor profile": Privileges?.AppArmor?.Profile,
      "lifecycle hooks": Hooks ?? TaskTemplate.InitContainers,
    }).find(([, value]) => value !== undefined) ?? [];
  if (key !== undefined)
    throw new BadRequestError(
      `The service ${Name} uses ${key}, which requires the agent's HTTP API. Omit --engine-api`,
    );
}

class EngineSession {
  readonly applied: AppliedObject[] = [];
  readonly #api: EngineApiClient;
  readonly #lists = new Map<Kind, readonly ExistingObject[]>();

  constructor(api: EngineApiClient) {
    this.#api = api;
  }

  async removeService(name: string): Promise<void> {
    const id = await this.#findId("service", name);
    await this.#api.request("DELETE", `/services/${id}`);
    this.applied.push({ kind: "service", name, id, action: "remove", warnings: [] });
  }

  async putService(spec: ServiceSpec): Promise<void> {
    const {
      PullOptions,
      Secrets = [],
      Configs = [],
      ...container
    } = spec.TaskTemplate.ContainerSpec ?? {};
    const references = { Secrets: [] as object[], Configs: [] as object[] };
    for (const each of Secrets)
      references.Secrets.push({ ...each, SecretID: await this.#findId("secret", each.SecretName) });
    for (const each of Configs)
      references.Configs.push({ ...each, ConfigID: await this.#findId("config", each.ConfigName) });
    await this.put("service", spec.Name, (row) => {
      // Changing ForceUpdate would replace the tasks even if nothing else changed.
      const ForceUpdate = row?.Spec.TaskTemplate?.ForceUpdate ?? 0;
      const TaskTemplate = {
        ...spec.TaskTemplate,
        ContainerSpec: { ...container, ...references },
        ForceUpdate,
      };
      const headers =
        PullOptions === undefined ? {} : { "x-registry-auth": PullOptions.RegistryAuth };
      return { body: { ...spec, TaskTemplate }, headers };
    });
  }

  /** Creates an object, or updates the one with the same name. Networks cannot be updated. */
  async put(
    kind: Kind,
    name: string,
    build: (existing: ExistingObject | undefined) => EngineRequestOptions,
  ): Promise<void> {
    const row = await this.#find(kind, name);
    if (row !== undefined && kind === "network") return;
    const id = row?.ID ?? "";
    const verb = row === undefined ? "create" : "update";
    const path = row === undefined ? `/${kind}s/create` : `/${kind}s/${id}/update`;
    const query = row === undefined ? {} : { version: row.Version?.Index ?? 0 };
    try {
      const response = await this.#api.request("POST", path, { ...build(row), query });
      const warnings = [response.Warning ?? "", ...(response.Warnings ?? [])];
      this.applied.push({
        kind,
        name,
        id: id || (response.ID ?? ""),
        action: row === undefined || kind === "service" ? verb : "unchanged",
        warnings: warnings.filter((warning) => warning !== ""),
      });
    } catch (error) {
      if (!(error instanceof EngineResponseError)) throw error;
      throw new BadRequestError(`failed to ${verb} ${kind} ${name}: ${error.displayMessage}`, {
        cause: error,
      });
    }
  }

  async #find(kind: Kind, name: string): Promise<ExistingObject | undefined> {
    const rows = this.#lists.get(kind) ?? (await this.#list(kind));
    this.#lists.set(kind, rows);
    return rows.find(({ Spec }) => Spec.Name === name);
  }

  async #list(kind: Kind): Promise<readonly ExistingObject[]> {
    if (kind !== "network") return this.#api.list(`/${kind}s`);
    return (await this.#api.list("/networks")).map(({ Id, Name }) => ({ ID: Id, Spec: { Name } }));
  }

  async #findId(kind: Kind, name: string): Promise<string> {
    const created = this.applied.find((object) => object.kind === kind && object.name === name);
    const id = created?.id ?? (await this.#find(kind, name))?.ID ?? "";
    if (id === "") throw new BadRequestError(`the cluster has no ${kind} ${name}`);
    return id;
  }
}
