import { BadRequestError } from "../../lib/util/errors.ts";
import { CHANGE_MESSAGE_HEADER, checkChangeMessage } from "../../lib/util/net/change-message.ts";

/** Returns the header for a write's message, if it has one. Throws `BadRequestError`. */
export function buildMessageHeaders(message: string | undefined): Record<string, string> {
  if (message === undefined || message === "") return {};
  if (typeof message !== "string") throw new BadRequestError("The message must be a string");
  checkChangeMessage(message);
  // The conversion replaces a lone surrogate, which cannot be percent-encoded.
  const text = Buffer.from(message).toString();
  return { [CHANGE_MESSAGE_HEADER]: `UTF-8''${encodeURIComponent(text)}` };
}
