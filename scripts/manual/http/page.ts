// What a page of the HTTP reference adds to the definitions of its routes and decoders.
import type { ConfigObjectSchema } from "../../../src/daemon/config/schema/kinds.ts";
import type { HeaderName } from "./common.ts";
import { INTEGER, type Schema, STRING } from "./schema.ts";

export interface Page {
  /** If true, the page only names its routes and fields, and the OpenAPI file has the details. */
  readonly isBrief?: boolean;
  /** The name of the Markdown file without its extension, and the OpenAPI tag. */
  readonly name: string;
  /** The keys have the form `GET /v1/kv/*key`. The examples run in this order, on a new agent. */
  readonly routes: Readonly<Record<string, RouteText>>;
  readonly requests: Readonly<Record<string, RequestObject>>;
  readonly responses: Readonly<Record<string, ResponseObject>>;
}

export interface RouteText {
  readonly details?: string;
  /** The ACL rules that the caller needs. */
  readonly permission: string;
  /** The name of the request object that describes the route's decoder. */
  readonly request?: string;
  /** By default, status 200 has no body, and other statuses have a message in plain text. */
  readonly bodies?: Readonly<Record<number, Content>>;
  /** Response headers, apart from those that follow from the route's parameters. */
  readonly headers?: readonly HeaderName[];
  readonly examples: readonly [Example, ...Example[]];
}

/** The schemas of a body, by media type. */
export type Content = Readonly<Record<string, { readonly schema: Schema }>>;

export interface Example {
  /** Introduces the example, and identifies its recorded response within the page. */
  readonly title: string;
  /**
   * The method and URL path. `$SESSION` stands for the ID of the last created session, and
   * `$INDEX` for the last `X-Consul-Index`.
   */
  readonly request: string;
  readonly body?: string | object;
  /** Defaults to 200. */
  readonly status?: number;
  /** Set if another example shows the same objects. The response is still recorded and compared. */
  readonly omitsResponse?: boolean;
}

/** Describes the fields of a decoder, which itself supplies their names and types. */
export interface RequestObject {
  readonly description: string;
  readonly fields: Readonly<Record<string, RequestField>>;
  /** Fields that the decoder accepts, and that have no effect. */
  readonly ignored?: readonly string[];
  /** The pages show only the fields that differ from those of this object. */
  readonly base?: string;
  /** The keys of the same object in configuration files. */
  readonly config?: ConfigObjectSchema;
}

type RequestField = string | RequestFieldDetails;

export interface RequestFieldDetails {
  readonly text: string;
  /** Omitted if the default is the empty value of the field's type. */
  readonly default?: string;
  readonly isRequired?: boolean;
  /** The name of the request object that describes the field's value, or its elements. */
  readonly object?: string;
  readonly values?: readonly string[];
}

export interface ResponseObject {
  readonly description: string;
  readonly fields: Readonly<Record<string, ResponseField>>;
}

type ResponseField = readonly [schema: Schema, text: string, presence?: "optional"];

export const TEXT: Content = { "text/plain": { schema: STRING } };
export const NO_BODY: Content = {};
export const INDEX_FIELDS = {
  CreateIndex: [INTEGER, "The index of the write that created it"],
  ModifyIndex: [INTEGER, "The index of the write that last changed it"],
} as const;

export function json(schema: Schema): Content {
  return { "application/json": { schema } };
}
