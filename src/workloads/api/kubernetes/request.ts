import type { Context } from "koa";
import { createBadRequestError } from "../../../model/kubernetes/schema/index.ts";
import type { ResourceClient } from "./client.ts";
import type { KubernetesApiOptions } from "./interfaces.ts";
import type { ResourceRoute } from "./route.ts";

/** An authenticated request for a resource. */
export interface ApiRequest
  extends ResourceRoute,
    Pick<KubernetesApiOptions, "clock" | "random" | "getLocalRows"> {
  readonly http: Context;
  readonly query: URLSearchParams;
  /** Receives the name of a new object, for the audit log. */
  readonly audit: { object: string | undefined };
  readonly client: ResourceClient;
  /** Messages for `Warning` headers, which kubectl prints. */
  readonly warnings: string[];
}

export function parseBoolQueryParam(query: URLSearchParams, name: string): boolean {
  return !["0", "false"].includes(query.get(name)?.toLowerCase() ?? "false");
}

/** Returns a non-negative integer parameter, or `undefined` if it is absent or empty. */
export function parseUintQueryParam(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name) ?? "";
  if (text === "") return undefined;
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw createBadRequestError(
    `${name} must be a non-negative integer, but is ${JSON.stringify(text)}`,
  );
}

/** Returns the value if it is one of the choices or absent, and throws 400 otherwise. */
export function parseEnumParam<T extends string>(
  name: string,
  value: unknown,
  choices: readonly T[],
): T | undefined {
  const choice = choices.find((each) => each === value);
  if (choice !== undefined || (value ?? "") === "") return choice;
  const supported = choices.map((each) => `"${each}"`).join(", ");
  throw createBadRequestError(
    `${name}: Unsupported value: ${JSON.stringify(value)}: supported values: ${supported}`,
  );
}

/** Parses the values of `dryRun`. */
export function isDryRun(values: readonly unknown[]): boolean {
  return values.filter((value) => parseEnumParam("dryRun", value, ["All"])).length > 0;
}
