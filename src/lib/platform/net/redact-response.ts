import { unescape as percentDecode } from "node:querystring";
import { getUrlOrigin, redactUrl } from "../../util/net/redact-url.ts";

/** Shorter parts of a URL, such as `v1`, are too common in responses to be hidden. */
const MIN_SECRET_PART_LENGTH = 6;

/** Masks the parts of a request's URL in a response, because servers often quote the request. */
export function redactUrlParts(text: string, url: string, otherSecret = ""): string {
  if (!URL.canParse(url)) return text.replaceAll(redactUrl(url), getUrlOrigin(url));
  const { username, password, pathname, search } = new URL(url);
  const parts = [pathname + search, ...(pathname + search).split(/[/?&=]/)].filter(
    ({ length }) => length >= MIN_SECRET_PART_LENGTH,
  );
  const basic =
    password && Buffer.from(percentDecode(`${username}:${password}`)).toString("base64");
  return [otherSecret, password, basic, ...parts]
    .flatMap((part) => (part === "" ? [] : [part, percentDecode(part)]))
    .sort((a, b) => b.length - a.length)
    .reduce((masked, part) => masked.replaceAll(part, "<hidden>"), text);
}
