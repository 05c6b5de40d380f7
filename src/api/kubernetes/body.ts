import type { Context } from "koa";
import { collectBytes } from "../../lib/util/byte-collector.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import { decodeText } from "../../lib/util/text-file.ts";
import {
  createBadRequestError,
  createRequestTooLargeError,
  exceedsDepth,
  StatusError,
  type StructType,
} from "../../model/kubernetes/schema/index.ts";
import { MAX_BODY_BYTES, MAX_BODY_DEPTH, MAX_LIST_ITEMS, MAX_YAML_BYTES } from "./limits.ts";
import { decodeProtobuf } from "./protobuf.ts";

const PROTOBUF = "application/vnd.kubernetes.protobuf";
const OBJECT_TYPES = ["application/json", "application/yaml", PROTOBUF];

/** Returns the request's media type. Throws 415 unless it is one of `accepted`. */
export function getMediaType<T extends string>(http: Context, accepted: readonly T[]): T {
  const sent = http.request.type.trim().toLowerCase() || "application/json";
  const type = accepted.find((each) => each === sent);
  if (type !== undefined) return type;
  const message = `the body of the request was in an unknown format - accepted media types include: ${accepted.join(", ")}`;
  throw new StatusError(415, "UnsupportedMediaType", message);
}

/** Reads an object in JSON, YAML or protobuf. An empty body is an empty object. */
export async function readObjectBody(http: Context, type: StructType): Promise<unknown> {
  const bytes = await readBytes(http);
  if (bytes.length === 0) return {};
  const mediaType = getMediaType(http, OBJECT_TYPES);
  if (mediaType === PROTOBUF) return checkDepthAndListLimits(decodeProtobuf(bytes, type));
  return parseDocument(bytes, mediaType);
}

export async function readPatchBody(http: Context, mediaType: string): Promise<unknown> {
  return parseDocument(await readBytes(http), mediaType);
}

/**
 * Returns the value unchanged. Throws if the value is nested too deeply or contains a list that is
 * too long.
 */
export function checkDepthAndListLimits(value: unknown): unknown {
  if (exceedsDepth(value, MAX_BODY_DEPTH))
    throw createBadRequestError(`the body is nested more than ${MAX_BODY_DEPTH} levels deep`);
  if (hasLongList(value))
    throw createRequestTooLargeError(`a list or map has more than ${MAX_LIST_ITEMS} items`);
  return value;
}

function hasLongList(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  const items = Object.values(value);
  return items.length > MAX_LIST_ITEMS || items.some(hasLongList);
}

function readBytes({ req, request }: Context): Promise<Buffer> {
  const createError = (): StatusError => createRequestTooLargeError(`limit is ${MAX_BODY_BYTES}`);
  if (request.length > MAX_BODY_BYTES) throw createError();
  // Keep the connection open, so that the error response can be sent.
  const chunks = req.iterator({ destroyOnReturn: false });
  return collectBytes(chunks, MAX_BODY_BYTES, createError).catch((error: unknown) => {
    // A client that leaves is no fault of the server, and must not be logged as one.
    throw req.errored === null ? error : createBadRequestError("the connection ended early");
  });
}

async function parseDocument(bytes: Buffer, mediaType: string): Promise<unknown> {
  const text = decodeText(bytes, "the body");
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    if (!mediaType.endsWith("yaml"))
      throw createBadRequestError(`the body is not valid JSON: ${getErrorMessage(error)}`);
    value = await parseYaml(text);
  }
  return checkDepthAndListLimits(value);
}

async function parseYaml(text: string): Promise<unknown> {
  if (text.length > MAX_YAML_BYTES)
    throw createRequestTooLargeError(`limit for YAML is ${MAX_YAML_BYTES}`);
  const { parse } = await import("yaml");
  try {
    // Kubernetes parses YAML 1.1, in which `0400` is octal. Converting the result to JSON and back
    // turns dates into strings.
    const value: unknown = parse(text, { version: "1.1", logLevel: "error", uniqueKeys: false });
    return JSON.parse(JSON.stringify(value));
  } catch (error) {
    throw createBadRequestError(`the body is not valid YAML: ${getErrorMessage(error)}`);
  }
}
