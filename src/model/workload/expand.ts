import { joinBounded, TemplateBudget } from "../../lib/template/budget.ts";
import { fillTemplate } from "../../lib/template/run.ts";
import { parseTemplate } from "../../lib/template/syntax.ts";
import type { TemplateFunction, TemplateValue } from "../../lib/template/values.ts";
import { BadRequestError, messageOf } from "../../lib/util/errors.ts";
import type { TaskRow } from "./rows.ts";
import type { ContainerSpec, Labels, Mount } from "./spec.ts";

/** Characters that all templates of one container may process together. Linux limits a process's environment to about half of this. */
const MAX_SPEC_EXPANSION_LENGTH = 4 * 1024 * 1024;

/** What templates in a service's specification may name. Docker docs, create services using templates. */
export interface ExpansionContext {
  readonly service: { readonly id: string; readonly name: string; readonly labels: Labels };
  readonly node: { readonly id: string; readonly hostname: string; readonly architecture: string; readonly os: string };
  readonly task: Pick<TaskRow, "id" | "slot">;
}

/** Secrets and configs that a template may quote, by the name of their file. */
export interface PayloadContext extends ExpansionContext {
  readonly env: readonly string[];
  readonly secrets: ReadonlyMap<string, string>;
  readonly configs: ReadonlyMap<string, string>;
}

/** Name of a task, and of its container: `service.slot.taskID`, of a global service `service.nodeID.taskID`. */
export function taskName({ serviceName, slot, nodeId, id }: Pick<TaskRow, "serviceName" | "slot" | "nodeId" | "id">): string {
  return `${serviceName}.${slot === 0 ? nodeId : slot}.${id}`;
}

/** Fills in the templates of host name, environment and mounts. Throws `bad-request` in Swarm's words. */
export function expandContainerSpec(spec: ContainerSpec, context: ExpansionContext): ContainerSpec {
  const budget = new TemplateBudget(MAX_SPEC_EXPANSION_LENGTH);
  const fill = (text: string): string => (text.includes("{{") ? fillTemplate(parseTemplate("expansion", text), dataOf(context), FUNCTIONS, budget) : text);
  const { Hostname: hostname, Env: env, Mounts: mounts } = spec;
  return {
    ...spec,
    ...(hostname === undefined ? {} : { Hostname: explained("expanding hostname failed", () => fill(hostname)) }),
    ...(env === undefined ? {} : { Env: explained("expanding env failed", () => env.map((line) => expandedLine(line, fill))) }),
    ...(mounts === undefined ? {} : { Mounts: explained("expanding mounts failed", () => mounts.map((mount) => expandedMount(mount, fill))) }),
  };
}

/** Fills in a secret or config that is a template itself. Throws `bad-request`. */
export function expandPayload(payload: string, context: PayloadContext): string {
  const env = new Map(context.env.map((line) => line.split(/=(.*)/s).slice(0, 2) as [string, string]));
  const functions = new Map<string, TemplateFunction>([
    ...FUNCTIONS,
    ["env", (name) => env.get(String(name)) ?? ""],
    ["secret", (name) => quoted(context.secrets, "secret", String(name))],
    ["config", (name) => quoted(context.configs, "config", String(name))],
  ]);
  return explained("", () => fillTemplate(parseTemplate("expansion", payload), dataOf(context, "*template.PayloadContext"), functions));
}

/** The separator comes first. */
const FUNCTIONS: ReadonlyMap<string, TemplateFunction> = new Map([["join", (separator, ...parts) => joinBounded(parts, String(separator), String)]]);

function dataOf({ service, node, task }: ExpansionContext, type = "*template.Context"): TemplateValue {
  const slot = task.slot === 0 ? node.id : String(task.slot);
  return {
    [Symbol.toStringTag]: type,
    Service: { ID: service.id, Name: service.name, Labels: new Map(Object.entries(service.labels)) },
    Node: { ID: node.id, Hostname: node.hostname, Platform: { Architecture: node.architecture, OS: node.os } },
    Task: { ID: task.id, Name: `${service.name}.${slot}.${task.id}`, Slot: slot },
  };
}

function quoted(payloads: ReadonlyMap<string, string>, kind: string, name: string): string {
  const payload = payloads.get(name);
  if (payload === undefined) throw new Error(`${kind} target ${name} not found`);
  return payload;
}

function expandedLine(line: string, fill: (text: string) => string): string {
  const at = line.indexOf("=");
  if (at < 0) return line;
  return explained(`expanding env ${JSON.stringify(line)}`, () => line.slice(0, at + 1) + fill(line.slice(at + 1)));
}

function expandedMount(mount: Mount, fill: (text: string) => string): Mount {
  const { Source: source, VolumeOptions: volume } = mount;
  const labels = (all: Labels): Labels => Object.fromEntries(Object.entries(all).map(([name, value]) => [name, fill(value)]));
  const driver = volume?.DriverConfig;
  return {
    ...mount,
    ...(source === undefined ? {} : { Source: fill(source) }),
    ...(volume === undefined
      ? {}
      : {
          VolumeOptions: {
            ...volume,
            ...(volume.Labels === undefined ? {} : { Labels: labels(volume.Labels) }),
            ...(driver?.Options === undefined ? {} : { DriverConfig: { ...driver, Options: labels(driver.Options) } }),
          },
        }),
  };
}

function explained<T>(what: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    throw new BadRequestError(what === "" ? messageOf(error) : `${what}: ${messageOf(error)}`, { cause: error });
  }
}
