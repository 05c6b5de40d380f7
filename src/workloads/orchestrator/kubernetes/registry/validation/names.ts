import { parseIpBytes } from "../../../../../lib/util/net/ip.ts";
import type { StringValidator } from "./checker.ts";

function defineRule(maxLength: number, pattern: RegExp, message: string): StringValidator {
  return (text) => {
    if (text.length > maxLength) return `must be no more than ${maxLength} characters`;
    return pattern.test(text) ? undefined : message;
  };
}

const ALPHANUMERIC_ENDS = "must start and end with an alphanumeric character";

export const validateDnsLabel = defineRule(
  63,
  /^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/,
  `a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and ${ALPHANUMERIC_ENDS}`,
);
export const validateDnsSubdomain = defineRule(
  253,
  /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/,
  `a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and ${ALPHANUMERIC_ENDS}`,
);
export const validateServiceName = defineRule(
  63,
  /^[a-z]([-a-z0-9]*[a-z0-9])?$/,
  "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an alphabetic character, and end with an alphanumeric character",
);
export const validatePathSegment = defineRule(
  253,
  /^(?!\.\.?$)[^/%\0]+$/,
  "may not be '.' or '..' and may not contain '/' or '%'",
);
export const validatePortName = defineRule(
  15,
  /^(?=.*[a-z])[a-z0-9]+(-[a-z0-9]+)*$/,
  "must contain only alpha-numeric characters (a-z, 0-9) and single inner hyphens, with at least one letter",
);
export const validateLabelValue = defineRule(
  63,
  /^([A-Za-z0-9]([-\w.]*[A-Za-z0-9])?)?$/,
  `a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and ${ALPHANUMERIC_ENDS}`,
);
export const validateConfigMapKey = defineRule(
  253,
  /^(?!\.$|\.\.)[-.\w]+$/,
  "a valid config key must consist of alphanumeric characters, '-', '_' or '.', and must not be '.' or start with '..'",
);
export const validateEnvVarName = defineRule(
  32_768,
  /^[ -<>-~]+$/,
  "a valid environment variable name must consist only of printable ASCII characters other than '='",
);
export const validateHttpHeaderName = defineRule(
  1024,
  /^[-A-Za-z0-9]+$/,
  "a valid HTTP header must consist of alphanumeric characters or '-'",
);
export const validatePercentage = defineRule(
  8,
  /^\d+%$/,
  "a valid percent string must be a numeric string followed by an ending '%'",
);
export const validateSysctlName = defineRule(
  253,
  /^[a-z0-9]([-_a-z0-9]*[a-z0-9])?([./][a-z0-9]([-_a-z0-9]*[a-z0-9])?)*$/,
  `each part of a sysctl must consist of lower case alphanumeric characters, '-' or '_', and ${ALPHANUMERIC_ENDS}`,
);
export const validateRelativePath = defineRule(
  4096,
  /^(?!\/|(.*\/)?\.\.(\/|$))/s,
  "must be a relative path that does not contain '..'",
);
export const validateAbsolutePath = defineRule(
  4096,
  /^(?!.*\/\.\.(\/|$))\//s,
  "must be an absolute path that does not contain '..'",
);

/** A label key, annotation key or finalizer: a name with an optional DNS prefix. */
export const validateQualifiedName: StringValidator = (text) => {
  const slash = text.indexOf("/");
  const prefixProblem = slash < 0 ? undefined : validateDnsSubdomain(text.slice(0, slash));
  if (prefixProblem !== undefined) return `prefix part ${prefixProblem}`;
  const name = text.slice(slash + 1);
  if (name.length > 63) return "name part must be no more than 63 characters";
  return name !== "" && validateLabelValue(name) === undefined
    ? undefined
    : `name part must consist of alphanumeric characters, '-', '_' or '.', and ${ALPHANUMERIC_ENDS}`;
};

export const validateIpAddress: StringValidator = (text) =>
  parseIpBytes(text) === undefined ? "must be a valid IP address" : undefined;

/** A host name that may start with a wildcard label. */
export const validateWildcardHostname: StringValidator = (text) =>
  parseIpBytes(text) === undefined
    ? validateDnsSubdomain(text.replace(/^\*\./, ""))
    : "must be a DNS name, not an IP address";
