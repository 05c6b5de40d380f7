import { joinWithLengthLimit, TemplateBudget } from "../../lib/template/budget.ts";
import { TemplateError } from "../../lib/template/errors.ts";
import { executeTemplate } from "../../lib/template/run.ts";
import { parseTemplate } from "../../lib/template/syntax.ts";
import type { TemplateFunction, TemplateValue } from "../../lib/template/values.ts";
import { BadRequestError, getErrorMessage } from "../../lib/util/errors.ts";
import { mapValues } from "../../lib/util/objects.ts";
import type { TaskRow } from "./rows.ts";
import type { ContainerSpec, Labels, Mount } from "./spec.ts";

/**
 * Maximum total number of characters that a container's templates may process. Linux limits a
 * process's environment to about half of this.
 */
const MAX_SPEC_EXPANSION_LENGTH = 4 * 1024 * 1024;
/** Maximum `{{…}}` actions in a container's templates. No spec of a valid size has more. */
const MAX_SPEC_TEMPLATE_ACTIONS = 64 * 1024;

/** The values available to templates in a service spec, as documented by Docker. */
export interface SpecTemplateContext {
  readonly service: { readonly id: string; readonly name: string; readonly labels: Labels };
  readonly node: {
    readonly id: string;
    readonly hostname: string;
    readonly architecture: string;
    readonly os: string;
  };
  readonly task: Pick<TaskRow, "id" | "slot">;
}

/**
 * The values available to the template in a secret or config. The template can refer to other
 * secrets and configs by their target file names.
 */
export interface PayloadTemplateContext extends SpecTemplateContext {
  readonly env: readonly string[];
  readonly secrets: PayloadLookup;
  readonly configs: PayloadLookup;
}

/**
 * Returns the name of a task and its container: `service.slot.taskID`, or `service.nodeID.taskID`
 * for a global service.
 */
export function buildTaskName({
  serviceName,
  slot,
  nodeId,
  id,
}: Pick<TaskRow, "serviceName" | "slot" | "nodeId" | "id">): string {
  return `${serviceName}.${slot === 0 ? nodeId : slot}.${id}`;
}

/**
 * Expands the templates in the host name, environment and mounts. Throws an error with code
 * `bad-request` with Swarm's error message.
 */
export function expandContainerSpec(
  spec: ContainerSpec,
  context: SpecTemplateContext,
): ContainerSpec {
  const budget = new TemplateBudget(MAX_SPEC_EXPANSION_LENGTH);
  let actions = 0;
  const expand = (text: string): string => {
    if (!text.includes("{{")) return text;
    actions += text.split("{{", MAX_SPEC_TEMPLATE_ACTIONS + 2).length - 1;
    if (actions > MAX_SPEC_TEMPLATE_ACTIONS)
      throw new TemplateError(`template: more than ${MAX_SPEC_TEMPLATE_ACTIONS} actions`);
    const template = parseTemplate("expansion", text);
    return executeTemplate(template, buildTemplateData(context), FUNCTIONS, budget);
  };
  const { Hostname: hostname, Env: env, Mounts: mounts } = spec;
  return {
    ...spec,
    ...(hostname === undefined
      ? {}
      : { Hostname: withErrorContext("expanding hostname failed", () => expand(hostname)) }),
    ...(env === undefined
      ? {}
      : {
          Env: withErrorContext("expanding env failed", () =>
            env.map((line) => expandEnvLine(line, expand)),
          ),
        }),
    ...(mounts === undefined
      ? {}
      : {
          Mounts: withErrorContext("expanding mounts failed", () =>
            mounts.map((mount) => expandMount(mount, expand)),
          ),
        }),
  };
}

/**
 * Expands a templated secret or config. Throws an error with code `bad-request` if the template is
 * invalid.
 */
export function expandPayload(payload: string, context: PayloadTemplateContext): string {
  const env = new Map(
    context.env.map((line) => line.split(/=(.*)/s).slice(0, 2) as [string, string]),
  );
  const functions = new Map<string, TemplateFunction>([
    ...FUNCTIONS,
    ["env", (name) => env.get(String(name)) ?? ""],
    ["secret", (name) => lookupPayload(context.secrets, "secret", String(name))],
    ["config", (name) => lookupPayload(context.configs, "config", String(name))],
  ]);
  return withErrorContext("", () =>
    executeTemplate(
      parseTemplate("expansion", payload),
      buildTemplateData(context, "*template.PayloadContext"),
      functions,
    ),
  );
}

/** Template functions. `join` takes the separator as its first argument. */
const FUNCTIONS: ReadonlyMap<string, TemplateFunction> = new Map([
  ["join", (separator, ...parts) => joinWithLengthLimit(parts, String(separator), String)],
]);

function buildTemplateData(
  { service, node, task }: SpecTemplateContext,
  type = "*template.Context",
): TemplateValue {
  const slot = task.slot === 0 ? node.id : String(task.slot);
  return {
    [Symbol.toStringTag]: type,
    Service: {
      ID: service.id,
      Name: service.name,
      Labels: new Map(Object.entries(service.labels)),
    },
    Node: {
      ID: node.id,
      Hostname: node.hostname,
      Platform: { Architecture: node.architecture, OS: node.os },
    },
    Task: { ID: task.id, Name: `${service.name}.${slot}.${task.id}`, Slot: slot },
  };
}

type PayloadLookup = Pick<ReadonlyMap<string, string>, "get">;

function lookupPayload(payloads: PayloadLookup, kind: string, name: string): string {
  const payload = payloads.get(name);
  if (payload === undefined) throw new Error(`${kind} target ${name} not found`);
  return payload;
}

function expandEnvLine(line: string, expand: (text: string) => string): string {
  const at = line.indexOf("=");
  if (at < 0) return line;
  return withErrorContext(
    `expanding env ${JSON.stringify(line)}`,
    () => line.slice(0, at + 1) + expand(line.slice(at + 1)),
  );
}

function expandMount(mount: Mount, expand: (text: string) => string): Mount {
  const { Source: source, VolumeOptions: volume } = mount;
  const labels = (all: Labels): Labels => mapValues(all, (value) => expand(value));
  const driver = volume?.DriverConfig;
  return {
    ...mount,
    ...(source === undefined ? {} : { Source: expand(source) }),
    ...(volume === undefined
      ? {}
      : {
          VolumeOptions: {
            ...volume,
            ...(volume.Labels === undefined ? {} : { Labels: labels(volume.Labels) }),
            ...(driver?.Options === undefined
              ? {}
              : { DriverConfig: { ...driver, Options: labels(driver.Options) } }),
          },
        }),
  };
}

function withErrorContext<T>(prefix: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    throw new BadRequestError(
      prefix === "" ? getErrorMessage(error) : `${prefix}: ${getErrorMessage(error)}`,
      { cause: error },
    );
  }
}
