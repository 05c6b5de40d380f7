import { collectPages, mapPages, type PageStream, prependPages } from "../lib/util/page-stream.ts";
import type { MethodProperties, PageFormat } from "./method.ts";
import { type MethodResponse, type MethodsWith, RPC_METHODS } from "./methods.ts";
import type { EngineResponse } from "./workload/calls.ts";

export type PagedMethodName = MethodsWith<{ pages: object }>;

type ResponsePage<Response> = Response extends {
  readonly more?: PageStream<infer Page> | undefined;
}
  ? Page
  : never;

/** The annotation makes the compiler check each method's format against its response. */
const PAGED_METHODS: {
  readonly [M in PagedMethodName]: { readonly pages: PageFormat<ResponsePage<MethodResponse<M>>> };
} = RPC_METHODS;

export function isPagedMethod(method: string): method is PagedMethodName {
  const methods: Readonly<Record<string, MethodProperties>> = RPC_METHODS;
  return methods[method]?.pages !== undefined;
}

export function getPageFormat(method: PagedMethodName): PageFormat<unknown> {
  return PAGED_METHODS[method].pages;
}

/** Returns the pages that follow a response, or `undefined` if the response is complete. */
export function getMorePages(response: unknown): PageStream<unknown> | undefined {
  return (response as { readonly more?: PageStream<unknown> } | null | undefined)?.more;
}

/** Returns true if the caller of this request reads `more` from the response. */
export function acceptsPages(request: object): boolean {
  const { options } = request as { readonly options?: { readonly acceptsPages?: boolean } };
  return options?.acceptsPages === true;
}

/** Returns a copy of a response without `more`, in which `pages` are joined into one result. */
function joinPages<Response extends object>(
  method: PagedMethodName,
  response: Response,
  pages: readonly unknown[],
): Response {
  const format = getPageFormat(method);
  const { more: _, ...rest } = response as Readonly<Record<string, unknown>>;
  return { ...rest, [format.field ?? "value"]: format.join(pages) } as Response;
}

/** Returns all pages of a response, including the first. */
export function streamResponsePages(
  method: PagedMethodName,
  response: object,
): PageStream<unknown> {
  const first: unknown = Reflect.get(response, getPageFormat(method).field ?? "value");
  return prependPages([first], getMorePages(response));
}

/** Reads the remaining pages of a response, for a caller that needs the whole result. */
export async function gatherPages<Response extends object>(
  method: PagedMethodName,
  response: Response,
): Promise<Response> {
  if (getMorePages(response) === undefined) return response;
  return joinPages(method, response, await collectPages(streamResponsePages(method, response)));
}

/** Returns all chunks of an Engine API response that has several, and otherwise `undefined`. */
export function streamResponseBody({ body, more }: EngineResponse): PageStream<Buffer> | undefined {
  if (more === undefined || !(body instanceof Uint8Array)) return undefined;
  return mapPages(prependPages([body], more), (chunk) =>
    Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength),
  );
}
