import type { SendOptions } from "../replay/http.ts";
import { isObject } from "../replay/json.ts";
import { MissingVariableError } from "../replay/suite.ts";
import type { Step, Variables } from "./scenario.ts";

/** Matches a `${name}` or `${name+1}` placeholder, unless it is escaped as `$${name}`. */
const PLACEHOLDER = /\$(\$\{[^}]*\})|\$\{([A-Za-z_][\w:.]*)([+-]\d+)?\}/g;

/** Builds the HTTP request of a step. Throws MissingVariableError if a placeholder has no value. */
export function buildRequest(
  step: Step,
  variables: Variables,
  defaultToken: string | undefined,
): Omit<SendOptions, "timeoutMs"> {
  const [, method = "", target = ""] =
    /^(\S+) (.*)$/s.exec(expandText(step.do ?? "", variables)) ?? [];
  const query = Object.entries(step.q ?? {}).flatMap(([name, values]) =>
    [values]
      .flat()
      .map(
        (value) =>
          encodeURIComponent(name) +
          (value === true ? "" : `=${encodeURIComponent(expandText(String(value), variables))}`),
      ),
  );
  const path =
    query.length === 0 ? target : `${target}${target.includes("?") ? "&" : "?"}${query.join("&")}`;

  const headers = Object.fromEntries(
    Object.entries(step.headers ?? {}).map(([name, value]) => [
      name,
      expandText(String(value), variables),
    ]),
  );
  const hasHeader = (pattern: RegExp): boolean =>
    Object.keys(headers).some((name) => pattern.test(name));
  const hasOwnToken =
    step.token !== undefined ||
    hasHeader(/^(x-consul-token|authorization)$/i) ||
    /[?&]token=/.test(path);
  const token = hasOwnToken ? step.token : defaultToken;
  if (typeof token === "string") headers["X-Consul-Token"] = expandText(token, variables);

  const body = encodeBody(step.body, variables);
  if (body !== undefined && !hasHeader(/^content-type$/i)) {
    headers["Content-Type"] =
      typeof step.body === "object" ? "application/json" : "application/x-www-form-urlencoded";
  }
  return { method, path, headers, body, chunked: step.chunked };
}

export function expandText(text: string, variables: Variables): string {
  return text.replace(
    PLACEHOLDER,
    (_, escaped?: string, name = "", offset?: string) =>
      escaped ?? String(lookUp(name, offset, variables)),
  );
}

/**
 * Expands placeholders in JSON. A string that consists of one placeholder is replaced with the
 * variable's value, which keeps its JSON type.
 */
function expandJson(value: unknown, variables: Variables): unknown {
  if (Array.isArray(value)) return value.map((item) => expandJson(item, variables));
  if (isObject(value))
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [
        expandText(key, variables),
        expandJson(item, variables),
      ]),
    );
  if (typeof value !== "string") return value;
  const [first] = value.matchAll(PLACEHOLDER);
  return first?.[0] === value && first[2] !== undefined
    ? lookUp(first[2], first[3], variables)
    : expandText(value, variables);
}

function lookUp(name: string, offset: string | undefined, variables: Variables): unknown {
  const value = variables[name];
  if (value === undefined) throw new MissingVariableError(name);
  return offset === undefined ? value : Number(value) + Number(offset);
}

function encodeBody(body: unknown, variables: Variables): Buffer | undefined {
  if (body === undefined || body === null) return undefined;
  if (Buffer.isBuffer(body)) return body;
  if (typeof body === "string") return Buffer.from(expandText(body, variables));
  const { $hex, $fill, $var } = body as { $hex?: string; $fill?: [string, number]; $var?: string };
  if ($hex !== undefined) return Buffer.from($hex, "hex");
  if ($fill !== undefined) return Buffer.alloc($fill[1], $fill[0]);
  if ($var !== undefined) return Buffer.from(lookUp($var, undefined, variables) as Buffer);
  return Buffer.from(JSON.stringify(expandJson(body, variables)));
}
