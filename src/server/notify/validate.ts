import { formatDurationMs } from "../../lib/util/duration.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import type { MethodRequest, ReceiverSpec } from "../../model/index.ts";
import {
  MAX_DELAY_MS,
  MAX_RECIPIENTS,
  MAX_SETTING_LENGTH,
  MAX_SILENCE_MS,
  MIN_DELAY_MS,
} from "./limits.ts";

// The errors in this file never quote a URL or a secret, because they are logged.

const RECEIVER_NAME = /^[a-zA-Z0-9][\w.-]{0,62}$/;
const EMAIL_ADDRESS = /^[^\s@<>,;:"()]+@[^\s@<>,;:"()]+$/;

/** Throws an error with code `bad-request` if a receiver cannot be stored. */
export function validateReceiver(name: string, spec: ReceiverSpec): void {
  const { type, url, secret, from, to = [], delayMs, uiUrl } = spec;
  check(
    RECEIVER_NAME.test(name),
    "A receiver's name must have 1 to 63 letters, digits, dots, hyphens or underscores, and start with a letter or digit",
  );
  checkTexts([url, secret ?? "", from ?? "", uiUrl, ...to]);
  check(
    delayMs >= MIN_DELAY_MS && delayMs <= MAX_DELAY_MS,
    `The delay must be from ${formatDurationMs(MIN_DELAY_MS)} to ${formatDurationMs(MAX_DELAY_MS)}`,
  );
  const ui = parseUrl(uiUrl, "http");
  check(
    ui !== undefined && ui.username + ui.password === "" && !/[?#<>|]/.test(uiUrl),
    "The address of the web UI must look like https://kvorum.example.com/ui/",
  );
  if (type === "email") {
    validateEmailReceiver(spec);
    return;
  }
  const target = parseUrl(url, "http");
  check(target !== undefined, `The URL of a ${type} receiver must start with http:// or https://`);
  check(
    from === undefined && to.length === 0,
    "Only an email receiver has a sender and recipients",
  );
  check(/^[ -~]*$/.test(secret ?? ""), "A bearer token must consist of ASCII characters");
  check(
    secret === undefined || target.username === "",
    "Give either a secret, which is sent as a bearer token, or a user and password in the URL",
  );
  check(
    type !== "ntfy" || /\/[\w-]+$/.test(target.pathname),
    "The URL of an ntfy receiver must end with the topic, as in https://ntfy.sh/my-topic",
  );
}

function validateEmailReceiver({ url, secret, from = "", to = [] }: ReceiverSpec): void {
  const target = parseUrl(url, "smtp");
  check(
    target !== undefined && target.pathname.length <= 1 && target.search === "",
    "The URL of an email receiver must look like smtp://USER@HOST:587 or smtps://USER@HOST:465",
  );
  check(
    (target.username === "") === (secret === undefined && target.password === ""),
    "To log in to the mail server, give both a user in the URL and a password as the secret",
  );
  check(
    from !== "" && to.length > 0 && to.length <= MAX_RECIPIENTS,
    `An email receiver needs a sender and 1 to ${MAX_RECIPIENTS} recipients`,
  );
  check(
    to.every((address) => !address.includes(",")),
    "A list is not an email address. Give each recipient separately, as in --to A --to B",
  );
  for (const address of [from, ...to])
    check(EMAIL_ADDRESS.test(address), `${JSON.stringify(address)} is not an email address`);
}

/** Throws an error with code `bad-request` if a silence cannot be stored. */
export function validateSilence(request: MethodRequest<"Notify.SetSilence">): void {
  const { match, durationMs, comment } = request;
  check(match !== "", 'A silence needs a name, a problem ID, or "all"');
  checkTexts([match, comment]);
  check(
    durationMs > 0 && durationMs <= MAX_SILENCE_MS,
    `A silence must last for a positive time of at most ${formatDurationMs(MAX_SILENCE_MS)}`,
  );
}

/** Parses a URL that has a host, and the given scheme with or without TLS. */
function parseUrl(text: string, scheme: string): URL | undefined {
  const url = URL.canParse(text) && !text.includes(" ") ? new URL(text) : undefined;
  const isValid = [`${scheme}:`, `${scheme}s:`].includes(url?.protocol ?? "") && url?.host !== "";
  return isValid ? url : undefined;
}

function checkTexts(texts: readonly string[]): void {
  check(
    texts.every((text) => text.length <= MAX_SETTING_LENGTH && !/\p{Cc}/u.test(text)),
    `Each value must be one line of at most ${MAX_SETTING_LENGTH} characters`,
  );
}

function check(condition: boolean, message: string): asserts condition {
  if (!condition) throw new BadRequestError(message);
}
