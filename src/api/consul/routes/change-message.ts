// The header with which a caller gives the reason for a change of keys.

import { BadRequestError } from "../../../lib/util/errors.ts";
import { CHANGE_MESSAGE_HEADER, checkChangeMessage } from "../../../lib/util/net/change-message.ts";
import type { WriteOptions } from "../../../model/index.ts";
import type { HttpApiRequest } from "../request.ts";
import type { RouteParameter } from "../route.ts";

/** Starts a percent-encoded value (RFC 8187), which can hold line breaks. */
const ENCODED_PREFIX = /^UTF-8''/i;
const HEADER_NAME = CHANGE_MESSAGE_HEADER.toLowerCase();

export const MESSAGE_PARAMETER: RouteParameter = {
  name: CHANGE_MESSAGE_HEADER,
  in: "header",
  kind: "text",
  description:
    "The reason for the change, which the history keeps. Plain text, or `UTF-8''` and percent-encoded text",
};

/** Adds the request's message to the options of a write of keys. Throws `BadRequestError`. */
export function addChangeMessage<T extends WriteOptions>(call: HttpApiRequest, options: T): T {
  const header = call.header(HEADER_NAME);
  if (header === "") return options;
  const message = decodeMessage(Buffer.from(header, "latin1").toString("utf8"));
  checkChangeMessage(message);
  return message === "" ? options : { ...options, message };
}

function decodeMessage(text: string): string {
  if (!ENCODED_PREFIX.test(text)) return text;
  try {
    return decodeURIComponent(text.replace(ENCODED_PREFIX, ""));
  } catch (cause) {
    throw new BadRequestError(`${CHANGE_MESSAGE_HEADER} is not percent-encoded UTF-8`, { cause });
  }
}
