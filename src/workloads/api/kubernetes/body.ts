import type { Context } from "koa";
import { inputQueue, readBoundedBody } from "../../../lib/platform/index.ts";
import { checkJsonValueCount } from "../../../lib/util/encoding/json-size.ts";
import { decodeText } from "../../../lib/util/encoding/text-file.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import { listValues } from "../../../lib/util/objects.ts";
import {
  createBadRequestError,
  createRequestTooLargeError,
  exceedsDepth,
  StatusError,
  type StructType,
} from "../../../model/kubernetes/schema/index.ts";
import { MAX_BODY_BYTES, MAX_BODY_DEPTH, MAX_LIST_ITEMS } from "./limits.ts";
import { decodeProtobuf } from "./protobuf.ts";

const PROTOBUF = "application/vnd.kubernetes.protobuf";
const OBJECT_TYPES = ["application/json", "application/yaml", PROTOBUF];

interface BodySource {
  readonly http: Context;
  readonly client: { readonly token: string };
}

/** Returns the request's media type. Throws 415 unless it is one of `accepted`. */
export function getMediaType<T extends string>(http: Context, accepted: readonly T[]): T {
  const sent = http.request.type.trim().toLowerCase() || "application/json";
  const type = accepted.find((each) => each === sent);
  if (type !== undefined) return type;
  const message = `the body of the request was in an unknown format - accepted media types include: ${accepted.join(", ")}`;
  throw new StatusError(415, "UnsupportedMediaType", message);
}

/** Reads an object in JSON, YAML or protobuf. An empty body is an empty object. */
export async function readObjectBody(
  { http, client }: BodySource,
  type: StructType,
): Promise<unknown> {
  const bytes = await readBytes(http);
  if (bytes.length === 0) return {};
  const mediaType = getMediaType(http, OBJECT_TYPES);
  if (mediaType === PROTOBUF)
    return inputQueue.run(client.token, parseProtobuf(bytes, type), bytes.length);
  return parseDocument(client.token, bytes, mediaType);
}

export async function readPatchBody(
  { http, client }: BodySource,
  mediaType: string,
): Promise<unknown> {
  return parseDocument(client.token, await readBytes(http), mediaType);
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
  const items = listValues(value);
  return items.length > MAX_LIST_ITEMS || items.some(hasLongList);
}

const bodies = new WeakMap<object, Promise<Buffer>>();

/** Reads the request body. Later calls return the same bytes. */
export function readBytes({ req, request }: Context): Promise<Buffer> {
  const createError = (): StatusError => createRequestTooLargeError(`limit is ${MAX_BODY_BYTES}`);
  if (request.length > MAX_BODY_BYTES) throw createError();
  const caller = req.headers.authorization ?? req.socket.remoteAddress ?? "";
  const body =
    bodies.get(req) ??
    readBoundedBody(req, { caller, maxBytes: MAX_BODY_BYTES, tooLarge: createError });
  bodies.set(req, body);
  return body;
}

function* parseProtobuf(bytes: Buffer, type: StructType): Generator<void, unknown> {
  const value = decodeProtobuf(bytes, type);
  yield;
  return checkDepthAndListLimits(value);
}

async function parseDocument(caller: string, bytes: Buffer, mediaType: string): Promise<unknown> {
  const json = await inputQueue.run(caller, parseAsJson(bytes, mediaType), bytes.length);
  if (json !== undefined) return json;
  const { parseYamlBody } = await import("./yaml.ts");
  return checkDepthAndListLimits(
    await inputQueue.run(caller, parseYamlBody(decodeText(bytes, "the body")), bytes.length),
  );
}

/** Parses a JSON body. Returns `undefined` for a YAML body that is not also JSON. */
function* parseAsJson(bytes: Buffer, mediaType: string): Generator<void, unknown> {
  checkJsonValueCount(bytes);
  const text = decodeText(bytes, "the body");
  yield;
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    if (mediaType.endsWith("yaml")) return undefined;
    throw createBadRequestError(`the body is not valid JSON: ${getErrorMessage(error)}`);
  }
  yield;
  return checkDepthAndListLimits(value);
}
