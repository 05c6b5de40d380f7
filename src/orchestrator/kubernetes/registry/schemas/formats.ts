import { findInvalidBase64Offset } from "../../../../lib/util/encoding/base64.ts";
import { parseIpBytes } from "../../../../lib/util/net/ip.ts";
import { parseTime } from "../../../../model/kubernetes/index.ts";
import { validateDnsLabel, validateDnsSubdomain } from "../validation/names.ts";

const matching =
  (pattern: RegExp) =>
  (text: string): boolean =>
    text.length <= 1024 && pattern.test(text);

const isDate = (text: string): boolean =>
  /^\d{4}-\d\d-\d\d$/.test(text) && !Number.isNaN(parseTime(text));
const isDateTime = (text: string): boolean =>
  /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/i.test(text) &&
  !Number.isNaN(parseTime(text));
const matchingUuid = (version: string) =>
  matching(
    new RegExp(`^[\\da-f]{8}-?[\\da-f]{4}-?${version}[\\da-f]{3}-?[\\da-f]{4}-?[\\da-f]{12}$`, "i"),
  );

export function isIpAddress(text: string): boolean {
  return parseIpBytes(text) !== undefined;
}

export function isCidr(text: string): boolean {
  const [, address = "", bits] = /^([^/]+)\/(\d{1,3})$/.exec(text) ?? [];
  return isIpAddress(address) && Number(bits) <= (address.includes(":") ? 128 : 32);
}

/** Reports whether the text is an absolute URL or an absolute path. */
export function isRequestUri(text: string): boolean {
  return text.startsWith("/") || URL.canParse(text);
}

/** The string formats that are checked. As in Kubernetes, any other format allows every string. */
export const STRING_FORMATS: Readonly<Record<string, (text: string) => boolean>> = {
  bsonobjectid: matching(/^[\da-f]{24}$/i),
  byte: (text) => findInvalidBase64Offset(text) === undefined,
  cidr: isCidr,
  date: isDate,
  "date-time": isDateTime,
  datetime: isDateTime,
  duration: matching(/^0$|\d\s?[a-zµ]/i),
  email: matching(/[^\s@]@[^\s@]+$/),
  hexcolor: matching(/^#?([\da-f]{3}){1,2}$/i),
  hostname: (text) => validateDnsSubdomain(text.toLowerCase()) === undefined,
  ipv4: (text) => isIpAddress(text) && text.includes("."),
  ipv6: (text) => isIpAddress(text) && text.includes(":"),
  "k8s-long-name": (text) => validateDnsSubdomain(text) === undefined,
  "k8s-short-name": (text) => validateDnsLabel(text) === undefined,
  mac: matching(/^[\da-f]{2}([:-][\da-f]{2}){5,19}$|^[\da-f]{4}(\.[\da-f]{4}){2,9}$/i),
  uri: isRequestUri,
  uuid: matchingUuid("[\\da-f]"),
  uuid3: matchingUuid("3"),
  uuid4: matchingUuid("4"),
  uuid5: matchingUuid("5"),
};
