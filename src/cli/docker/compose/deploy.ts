import { resolve } from "node:path";
import { BadRequestError } from "../../../lib/util/errors.ts";
import type { JsonObject, JsonValue } from "../../../lib/util/json.ts";
import { readBytes } from "../../input.ts";
import type { DockerCommandContext } from "../command.ts";
import { compareNaturally } from "../display.ts";
import { EngineResponseError } from "../engine-api.ts";
import { getAtPath, getNumberAt, getObjectAt, getStringAt } from "../json.ts";
import { buildRegistryAuthHeaders } from "../registry-auth.ts";
import { omitEmpty } from "../service-spec.ts";
import type { Stack } from "./load.ts";
import {
  buildStackLabels,
  getClusterResourceName,
  isExternal,
  STACK_NAMESPACE_LABEL,
  toStringMap,
} from "./names.ts";
import type { ComposeFileSource, ComposeNetwork } from "./schema.ts";
import { buildStackServiceSpec, getNetworkKeys, type SecretAndConfigIds } from "./service.ts";
import { createComposeError } from "./values.ts";

export interface StackDeployment {
  readonly call: DockerCommandContext;
  readonly stack: Stack;
  /** Name of the stack. */
  readonly name: string;
  /** Whether to remove services that are no longer in the Compose files. */
  readonly prunes: boolean;
}

type Section = "secrets" | "configs";

/**
 * Applies the stack to the cluster. Validates everything before making the first change. If the
 * cluster rejects a request, stops without rolling back.
 */
export async function deployStack(deployment: StackDeployment): Promise<void> {
  const { stack } = deployment;
  const services = Object.entries(stack.compose.services ?? {}).sort(([a], [b]) =>
    compareNaturally(a, b),
  );
  const emptyIds = { secrets: new Map(), configs: new Map() };
  const preview = (section: Section): ReadonlyMap<string, string> =>
    new Map(
      Object.entries(stack.compose[section] ?? {}).map(([key, definition]) => [
        getClusterResourceName(deployment.name, key, definition),
        key,
      ]),
    );
  const placeholderIds = { ...emptyIds, secrets: preview("secrets"), configs: preview("configs") };
  for (const [key, service] of services)
    buildStackServiceSpec({ ...deployment, key, service }, placeholderIds);
  const existing = await listStackServices(deployment);
  const networks = await findMissingNetworks(
    deployment,
    new Set(services.flatMap(([, service]) => getNetworkKeys(service))),
  );
  const files = {
    secrets: await buildFileSpecs(deployment, "secrets"),
    configs: await buildFileSpecs(deployment, "configs"),
  };
  if (deployment.prunes) await prune(deployment, existing);
  for (const body of networks) {
    const warning = getStringAt(
      await applyChange(
        deployment,
        "Creating network",
        getStringAt(body, "Name"),
        "/networks/create",
        { body },
      ),
      "Warning",
    );
    if (warning !== "") deployment.call.terminal.error(`Warning: ${warning}`);
  }
  const ids: SecretAndConfigIds = {
    secrets: await applyFiles(deployment, "secret", files.secrets),
    configs: await applyFiles(deployment, "config", files.configs),
  };
  for (const [key, service] of services)
    await applyService(
      deployment,
      buildStackServiceSpec({ ...deployment, key, service }, ids),
      existing,
    );
}

async function listStackServices({
  call: { api },
  name,
}: StackDeployment): Promise<ReadonlyMap<string, JsonObject>> {
  const services = await api.list("/services", {
    filters: { label: [`${STACK_NAMESPACE_LABEL}=${name}`] },
  });
  return new Map(services.map((service) => [getStringAt(service, "Spec.Name"), service]));
}

async function prune(
  { call: { api, terminal }, name, stack }: StackDeployment,
  existing: ReadonlyMap<string, JsonObject>,
): Promise<void> {
  const wanted = new Set(Object.keys(stack.compose.services ?? {}).map((key) => `${name}_${key}`));
  for (const [service, row] of existing) {
    if (wanted.has(service)) continue;
    terminal.print(`Removing service ${service}`);
    await api.request("DELETE", `/services/${getStringAt(row, "ID")}`);
  }
}

/** Returns the specs of the networks that services use but that do not exist yet. */
async function findMissingNetworks(
  { call: { api }, stack, name }: StackDeployment,
  used: ReadonlySet<string>,
): Promise<readonly JsonObject[]> {
  const known = new Map(
    (await api.list("/networks")).map((network) => [
      getStringAt(network, "Name"),
      getStringAt(network, "Scope"),
    ]),
  );
  const missing: JsonObject[] = [];
  for (const key of [...used].sort(compareNaturally)) {
    const definition: ComposeNetwork = stack.compose.networks?.[key] ?? {};
    const named = getClusterResourceName(name, key, definition);
    if (!isExternal(definition)) {
      if (!known.has(named))
        missing.push(
          buildNetworkSpec(named, buildStackLabels(name, definition.labels), definition),
        );
    } else if (!["host", "bridge", "none"].includes(named) && known.get(named) !== "swarm") {
      const reason = known.has(named) ? "has local scope" : "does not exist";
      throw createComposeError(
        stack.locate("networks", key),
        `the external network ${named} ${reason}; create it first with network create --driver overlay`,
      );
    }
  }
  return missing;
}

function buildNetworkSpec(
  Name: string,
  Labels: JsonObject,
  definition: ComposeNetwork,
): JsonObject {
  const configs = (definition.ipam?.config ?? []).map(({ subnet, gateway, ip_range: range }) =>
    omitEmpty({ Subnet: subnet, Gateway: gateway, IPRange: range }),
  );
  return {
    Name,
    Driver: definition.driver ?? "overlay",
    Labels,
    ...omitEmpty({
      Options: toStringMap(definition.driver_opts ?? {}),
      Attachable: definition.attachable,
      Internal: definition.internal,
      EnableIPv6: definition.enable_ipv6,
      IPAM: definition.ipam && {
        Driver: definition.ipam.driver ?? "default",
        ...omitEmpty({ Config: configs, Options: toStringMap(definition.ipam.options ?? {}) }),
      },
    }),
  };
}

/** Builds the spec of each secret or config. External ones map to `undefined`. */
async function buildFileSpecs(
  deployment: StackDeployment,
  section: Section,
): Promise<ReadonlyMap<string, JsonObject | undefined>> {
  const all = new Map<string, JsonObject | undefined>();
  for (const [key, definition] of Object.entries(deployment.stack.compose[section] ?? {})) {
    const named = getClusterResourceName(deployment.name, key, definition);
    all.set(
      named,
      isExternal(definition)
        ? undefined
        : await buildFileSpec(deployment, { section, key, named, about: definition }),
    );
  }
  return all;
}

interface StackFile {
  readonly section: Section;
  readonly key: string;
  readonly named: string;
  readonly about: ComposeFileSource;
}

async function buildFileSpec(
  { call, stack, name }: StackDeployment,
  { section, key, named, about: definition }: StackFile,
): Promise<JsonObject> {
  const { file, content, environment, driver } = definition;
  const own = environment === undefined ? content : call.terminal.env[environment];
  if (file === undefined && own === undefined && driver === undefined)
    throw createComposeError(
      stack.locate(section, key),
      environment === undefined
        ? "needs a file, or external: true"
        : `the variable ${environment} is not set`,
    );
  const data =
    file === undefined ? Buffer.from(own ?? "") : await readBytes(resolve(stack.directory, file));
  return {
    Name: named,
    Labels: buildStackLabels(name, definition.labels),
    ...(driver === undefined
      ? { Data: data.toString("base64") }
      : {
          Driver: omitEmpty({ Name: driver, Options: toStringMap(definition.driver_opts ?? {}) }),
        }),
    ...omitEmpty({ Templating: omitEmpty({ Name: definition.template_driver }) }),
  };
}

/**
 * Creates missing secrets or configs, updates the labels of existing ones, and returns their IDs by
 * name.
 */
async function applyFiles(
  deployment: StackDeployment,
  kind: "secret" | "config",
  files: ReadonlyMap<string, JsonObject | undefined>,
): Promise<ReadonlyMap<string, string>> {
  const { api } = deployment.call;
  const rows =
    files.size === 0 ? [] : await api.list(`/${kind}s`, { filters: { name: [...files.keys()] } });
  const known = new Map(rows.map((row) => [getStringAt(row, "Spec.Name"), row]));
  const ids = new Map<string, string>();
  for (const [named, body] of files) {
    const row = known.get(named);
    if (row !== undefined) ids.set(named, getStringAt(row, "ID"));
    if (body === undefined) continue;
    if (row === undefined)
      ids.set(
        named,
        getStringAt(
          await applyChange(deployment, `Creating ${kind}`, named, `/${kind}s/create`, { body }),
          "ID",
        ),
      );
    else await relabel(deployment, { kind, named, row, body });
  }
  return ids;
}

async function relabel(
  { call: { api } }: StackDeployment,
  {
    kind,
    named,
    row,
    body,
  }: {
    readonly kind: string;
    readonly named: string;
    readonly row: JsonObject;
    readonly body: JsonObject;
  },
): Promise<void> {
  try {
    await api.request("POST", `/${kind}s/${getStringAt(row, "ID")}/update`, {
      query: { version: getNumberAt(row, "Version.Index") },
      body,
    });
  } catch (error) {
    if (!(error instanceof EngineResponseError)) throw error;
    const hint = error.message.includes("only updates to Labels")
      ? `. Its content is immutable: give the new version a different name, using name: under ${kind}s`
      : "";
    throw new BadRequestError(`failed to update ${kind} ${named}: ${error.displayMessage}${hint}`, {
      cause: error,
    });
  }
}

async function applyService(
  deployment: StackDeployment,
  spec: JsonObject,
  existing: ReadonlyMap<string, JsonObject>,
): Promise<void> {
  const named = getStringAt(spec, "Name");
  const row = existing.get(named);
  const headers = await buildRegistryAuthHeaders(spec, deployment.call);
  if (row === undefined) {
    await applyChange(deployment, "Creating service", named, "/services/create", {
      body: spec,
      headers,
    });
    return;
  }
  const id = getStringAt(row, "ID");
  // Preserve ForceUpdate, because changing it recreates the tasks even if nothing else changed.
  const force = getNumberAt(row, "Spec.TaskTemplate.ForceUpdate");
  const body = {
    ...spec,
    TaskTemplate: { ...getObjectAt(spec, "TaskTemplate"), ForceUpdate: force },
  };
  const query = { version: getNumberAt(row, "Version.Index"), registryAuthFrom: "spec" };
  const response = await applyChange(
    deployment,
    "Updating service",
    named,
    `/services/${id}/update`,
    { body, query, headers, more: ` (id: ${id})` },
  );
  const warnings = getAtPath(response, "Warnings");
  for (const warning of Array.isArray(warnings) ? warnings : [])
    deployment.call.terminal.error(String(warning));
}

interface ChangeRequest {
  readonly body: JsonObject;
  readonly query?: Readonly<Record<string, string | number>>;
  readonly headers?: Readonly<Record<string, string>>;
  /** Text to print after the name. */
  readonly more?: string;
}

/** Prints a progress line and sends the request. */
async function applyChange(
  { call: { api, terminal } }: StackDeployment,
  action: string,
  named: string,
  path: string,
  { body, query = {}, headers = {}, more = "" }: ChangeRequest,
): Promise<JsonValue | undefined> {
  terminal.print(`${action} ${named}${more}`);
  try {
    return await api.request("POST", path, { body, query, headers });
  } catch (error) {
    if (!(error instanceof EngineResponseError)) throw error;
    throw new BadRequestError(
      `failed to ${action.replace("ing ", "e ").toLowerCase()} ${named}: ${error.displayMessage}`,
      { cause: error },
    );
  }
}
