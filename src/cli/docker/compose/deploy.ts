import { resolve } from "node:path";
import { BadRequestError } from "../../../lib/util/errors.ts";
import type { JsonObject, JsonValue } from "../../../lib/util/json.ts";
import { readBytes } from "../../input.ts";
import type { DockerCall } from "../command.ts";
import { EngineRefusal } from "../engine-api.ts";
import { at, numberIn, objectIn, textIn } from "../json.ts";
import { authOf } from "../registry-auth.ts";
import { said } from "../service-spec.ts";
import { compareNaturally } from "../shown.ts";
import type { Stack } from "./load.ts";
import { clusterName, isExternal, NAMESPACE, stackLabels, texts } from "./names.ts";
import type { ComposeFile, ComposeNetwork } from "./schema.ts";
import { type FileIds, networkKeysOf, serviceOfStack } from "./service.ts";
import { composeFault } from "./values.ts";

export interface Deployment {
  readonly call: DockerCall;
  readonly stack: Stack;
  /** What the stack is called. */
  readonly name: string;
  /** Takes services away that the files no longer have. */
  readonly prunes: boolean;
}

type Section = "secrets" | "configs";

/** Makes the cluster have what the files say. Everything is looked at before the first change; a refusal of the cluster ends it where it is. */
export async function deploy(deployment: Deployment): Promise<void> {
  const { stack } = deployment;
  const services = Object.entries(stack.compose.services ?? {}).sort(([a], [b]) => compareNaturally(a, b));
  const nowhere = { secrets: new Map(), configs: new Map() };
  const preview = (section: Section): ReadonlyMap<string, string> =>
    new Map(Object.entries(stack.compose[section] ?? {}).map(([key, about]) => [clusterName(deployment.name, key, about), key]));
  const trial = { ...nowhere, secrets: preview("secrets"), configs: preview("configs") };
  for (const [key, service] of services) serviceOfStack({ ...deployment, key, service }, trial);
  const existing = await present(deployment);
  const networks = await missingNetworks(deployment, new Set(services.flatMap(([, service]) => networkKeysOf(service))));
  const files = { secrets: await filesOf(deployment, "secrets"), configs: await filesOf(deployment, "configs") };
  if (deployment.prunes) await prune(deployment, existing);
  for (const body of networks) {
    const warning = textIn(await change(deployment, "Creating network", textIn(body, "Name"), "/networks/create", { body }), "Warning");
    if (warning !== "") deployment.call.terminal.error(`Warning: ${warning}`);
  }
  const ids: FileIds = { secrets: await put(deployment, "secret", files.secrets), configs: await put(deployment, "config", files.configs) };
  for (const [key, service] of services) await putService(deployment, serviceOfStack({ ...deployment, key, service }, ids), existing);
}

async function present({ call: { api }, name }: Deployment): Promise<ReadonlyMap<string, JsonObject>> {
  const services = await api.list("/services", { filters: { label: [`${NAMESPACE}=${name}`] } });
  return new Map(services.map((service) => [textIn(service, "Spec.Name"), service]));
}

async function prune({ call: { api, terminal }, name, stack }: Deployment, existing: ReadonlyMap<string, JsonObject>): Promise<void> {
  const wanted = new Set(Object.keys(stack.compose.services ?? {}).map((key) => `${name}_${key}`));
  for (const [service, row] of existing) {
    if (wanted.has(service)) continue;
    terminal.print(`Removing service ${service}`);
    await api.ask("DELETE", `/services/${textIn(row, "ID")}`);
  }
}

/** Those that services use and the cluster does not have. */
async function missingNetworks({ call: { api }, stack, name }: Deployment, used: ReadonlySet<string>): Promise<readonly JsonObject[]> {
  const known = new Map((await api.list("/networks")).map((network) => [textIn(network, "Name"), textIn(network, "Scope")]));
  const missing: JsonObject[] = [];
  for (const key of [...used].sort(compareNaturally)) {
    const about: ComposeNetwork = stack.compose.networks?.[key] ?? {};
    const named = clusterName(name, key, about);
    if (!isExternal(about)) {
      if (!known.has(named)) missing.push(networkOf(named, stackLabels(name, about.labels), about));
    } else if (!["host", "bridge", "none"].includes(named) && known.get(named) !== "swarm") {
      const why = known.has(named) ? "is one of this node alone" : "is not there";
      throw composeFault(stack.placeOf("networks", key), `the external network ${named} ${why}; make it first with network create --driver overlay`);
    }
  }
  return missing;
}

function networkOf(Name: string, Labels: JsonObject, about: ComposeNetwork): JsonObject {
  const configs = (about.ipam?.config ?? []).map(({ subnet, gateway, ip_range: range }) => said({ Subnet: subnet, Gateway: gateway, IPRange: range }));
  return {
    Name,
    Driver: about.driver ?? "overlay",
    Labels,
    ...said({
      Options: texts(about.driver_opts ?? {}),
      Attachable: about.attachable,
      Internal: about.internal,
      EnableIPv6: about.enable_ipv6,
      IPAM: about.ipam && { Driver: about.ipam.driver ?? "default", ...said({ Config: configs, Options: texts(about.ipam.options ?? {}) }) },
    }),
  };
}

/** What each secret or config is to be; `undefined`: somebody else keeps it. */
async function filesOf(deployment: Deployment, section: Section): Promise<ReadonlyMap<string, JsonObject | undefined>> {
  const all = new Map<string, JsonObject | undefined>();
  for (const [key, about] of Object.entries(deployment.stack.compose[section] ?? {})) {
    const named = clusterName(deployment.name, key, about);
    all.set(named, isExternal(about) ? undefined : await fileOf(deployment, { section, key, named, about }));
  }
  return all;
}

interface FileOfStack {
  readonly section: Section;
  readonly key: string;
  readonly named: string;
  readonly about: ComposeFile;
}

async function fileOf({ call, stack, name }: Deployment, { section, key, named, about }: FileOfStack): Promise<JsonObject> {
  const { file, content, environment, driver } = about;
  const own = environment === undefined ? content : call.terminal.env[environment];
  if (file === undefined && own === undefined && driver === undefined)
    throw composeFault(stack.placeOf(section, key), environment === undefined ? "needs a file, or external: true" : `the variable ${environment} is not set`);
  const data = file === undefined ? Buffer.from(own ?? "") : await readBytes(resolve(stack.folder, file));
  return {
    Name: named,
    Labels: stackLabels(name, about.labels),
    ...(driver === undefined ? { Data: data.toString("base64") } : { Driver: said({ Name: driver, Options: texts(about.driver_opts ?? {}) }) }),
    ...said({ Templating: said({ Name: about.template_driver }) }),
  };
}

/** Makes what is missing, gives the rest its labels, and tells the id of each. */
async function put(
  deployment: Deployment,
  kind: "secret" | "config",
  files: ReadonlyMap<string, JsonObject | undefined>,
): Promise<ReadonlyMap<string, string>> {
  const { api } = deployment.call;
  const rows = files.size === 0 ? [] : await api.list(`/${kind}s`, { filters: { name: [...files.keys()] } });
  const known = new Map(rows.map((row) => [textIn(row, "Spec.Name"), row]));
  const ids = new Map<string, string>();
  for (const [named, body] of files) {
    const row = known.get(named);
    if (row !== undefined) ids.set(named, textIn(row, "ID"));
    if (body === undefined) continue;
    if (row === undefined) ids.set(named, textIn(await change(deployment, `Creating ${kind}`, named, `/${kind}s/create`, { body }), "ID"));
    else await relabel(deployment, { kind, named, row, body });
  }
  return ids;
}

async function relabel(
  { call: { api } }: Deployment,
  { kind, named, row, body }: { readonly kind: string; readonly named: string; readonly row: JsonObject; readonly body: JsonObject },
): Promise<void> {
  try {
    await api.ask("POST", `/${kind}s/${textIn(row, "ID")}/update`, { query: { version: numberIn(row, "Version.Index") }, body });
  } catch (error) {
    if (!(error instanceof EngineRefusal)) throw error;
    const hint = error.message.includes("only updates to Labels") ? `. Its text cannot change: give the new one another name, with name: under ${kind}s` : "";
    throw new BadRequestError(`failed to update ${kind} ${named}: ${error.shown}${hint}`, { cause: error });
  }
}

async function putService(deployment: Deployment, spec: JsonObject, existing: ReadonlyMap<string, JsonObject>): Promise<void> {
  const named = textIn(spec, "Name");
  const row = existing.get(named);
  const headers = await authOf(spec, deployment.call);
  if (row === undefined) {
    await change(deployment, "Creating service", named, "/services/create", { body: spec, headers });
    return;
  }
  const id = textIn(row, "ID");
  // a task is made anew when this number changes, and only then for no other reason
  const force = numberIn(row, "Spec.TaskTemplate.ForceUpdate");
  const body = { ...spec, TaskTemplate: { ...objectIn(spec, "TaskTemplate"), ForceUpdate: force } };
  const query = { version: numberIn(row, "Version.Index"), registryAuthFrom: "spec" };
  const told = await change(deployment, "Updating service", named, `/services/${id}/update`, { body, query, headers, more: ` (id: ${id})` });
  const warnings = at(told, "Warnings");
  for (const warning of Array.isArray(warnings) ? warnings : []) deployment.call.terminal.error(String(warning));
}

interface Change {
  readonly body: JsonObject;
  readonly query?: Readonly<Record<string, string | number>>;
  readonly headers?: Readonly<Record<string, string>>;
  /** Said behind the name. */
  readonly more?: string;
}

/** Says what is done, and does it. */
async function change(
  { call: { api, terminal } }: Deployment,
  what: string,
  named: string,
  path: string,
  { body, query = {}, headers = {}, more = "" }: Change,
): Promise<JsonValue | undefined> {
  terminal.print(`${what} ${named}${more}`);
  try {
    return await api.ask("POST", path, { body, query, headers });
  } catch (error) {
    if (!(error instanceof EngineRefusal)) throw error;
    throw new BadRequestError(`failed to ${what.replace("ing ", "e ").toLowerCase()} ${named}: ${error.shown}`, { cause: error });
  }
}
