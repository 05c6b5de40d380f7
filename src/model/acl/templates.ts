import type { TemplatedPolicy } from "../index.ts";

/** A built-in template from which the rules of a templated policy are generated. */
export interface PolicyTemplate {
  readonly description: string;
  /** Rules in HCL. `{{.Name}}` stands for the `name` variable. */
  readonly rules: string;
}

const NAME = "{{.Name}}";
const IDENTITY_NAME = /^[a-z0-9]([a-z0-9\-_]*[a-z0-9])?$/;
const MAX_IDENTITY_NAME_LENGTH = 256;

function formatRule(resource: string, name: string, access: "read" | "write"): string {
  return `${resource} "${name}" {\n\tpolicy = "${access}"\n}`;
}
const readAll = (resource: string): string => formatRule(`${resource}_prefix`, "", "read");
const WRITE_ALL_SERVICES = formatRule("service_prefix", "", "write");

function defineTemplate(description: string, ...rules: readonly string[]): PolicyTemplate {
  return { description, rules: rules.join("\n") };
}

/** The templates by name. They grant the same permissions as Consul's. */
export const POLICY_TEMPLATES: ReadonlyMap<string, PolicyTemplate> = new Map(
  Object.entries({
    "builtin/api-gateway": defineTemplate(
      "Registers an API gateway and discovers services.",
      'mesh = "read"',
      readAll("node"),
      readAll("service"),
      formatRule("service", NAME, "write"),
    ),
    "builtin/dns": defineTemplate(
      "Resolves all nodes, services and prepared queries.",
      readAll("node"),
      readAll("service"),
      readAll("query"),
    ),
    "builtin/node": defineTemplate(
      "Registers one node and discovers services.",
      formatRule("node", NAME, "write"),
      readAll("service"),
    ),
    "builtin/nomad-client": defineTemplate(
      "Lets a Nomad client register services and read keys.",
      readAll("agent"),
      readAll("node"),
      WRITE_ALL_SERVICES,
      readAll("key"),
    ),
    "builtin/nomad-server": defineTemplate(
      "Lets a Nomad server register services and manage ACLs.",
      'acl = "write"',
      readAll("agent"),
      readAll("node"),
      WRITE_ALL_SERVICES,
    ),
    "builtin/service": defineTemplate(
      "Registers one service and its sidecar, and discovers other services.",
      formatRule("service", NAME, "write"),
      formatRule("service", `${NAME}-sidecar-proxy`, "write"),
      readAll("service"),
      readAll("node"),
    ),
  }),
);

/** Reports whether a service or node name is safe to interpolate into policy rules. */
export function isValidIdentityName(name: string): boolean {
  return name.length <= MAX_IDENTITY_NAME_LENGTH && IDENTITY_NAME.test(name);
}

/** Reports whether a template requires the `name` variable. */
export function requiresNameVariable({ rules }: PolicyTemplate): boolean {
  return rules.includes(NAME);
}

type TemplateUse = Pick<TemplatedPolicy, "templateName" | "name">;

/** Returns the reason why a templated policy is invalid, or `undefined` if it is valid. */
export function getTemplatedPolicyError({ templateName, name }: TemplateUse): string | undefined {
  const template = POLICY_TEMPLATES.get(templateName);
  const quoted = JSON.stringify(templateName);
  if (template === undefined)
    return `no such ACL templated policy with Name ${quoted}; use one of ${[...POLICY_TEMPLATES.keys()].join(", ")}`;
  if (!requiresNameVariable(template))
    return name === "" ? undefined : `templated policy ${quoted} takes no variables`;
  if (name === "") return `templated policy ${quoted} requires the variable "name"`;
  if (isValidIdentityName(name)) return undefined;
  return `templated policy ${quoted} has the invalid name ${JSON.stringify(name)}. Only lowercase alphanumeric characters, '-' and '_' are allowed`;
}

/** Returns the rules of a templated policy. An unknown template grants nothing. */
export function renderTemplatedPolicy({ templateName, name }: TemplateUse): string {
  // Names from a restored snapshot have not been validated, so escape them.
  const escaped = JSON.stringify(name).slice(1, -1);
  return POLICY_TEMPLATES.get(templateName)?.rules.replaceAll(NAME, () => escaped) ?? "";
}
