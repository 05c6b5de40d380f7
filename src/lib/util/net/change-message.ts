import { BadRequestError } from "../errors.ts";

export const CHANGE_MESSAGE_HEADER = "X-Kvorum-Message";
const MAX_CHANGE_MESSAGE_LENGTH = 500;

/** Throws `BadRequestError` if a message is too long for the history. */
export function checkChangeMessage(message: string): void {
  if (message.length > MAX_CHANGE_MESSAGE_LENGTH)
    throw new BadRequestError(
      `The message has ${message.length} characters. Shorten it to ${MAX_CHANGE_MESSAGE_LENGTH}`,
    );
}
