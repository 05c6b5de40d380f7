import type { KubeObject } from "../../../../../model/kubernetes/index.ts";
import { LABEL_PREFIX, LEVELS, VERSION_PATTERN } from "../../pod-security/policy.ts";
import type { FieldErrorCollector, StringValidator } from "./checker.ts";

const validateLevel: StringValidator = (text) =>
  LEVELS.some((level) => level === text) ? undefined : `must be one of ${LEVELS.join(", ")}`;
const validateVersion: StringValidator = (text) =>
  VERSION_PATTERN.test(text) ? undefined : 'must be "latest" or "v1.x"';

/** Validates the Pod Security labels that have changed. A stored invalid value blocks no write. */
export function validateNamespace(
  { metadata }: KubeObject,
  before: KubeObject | undefined,
  check: FieldErrorCollector,
): void {
  const validateLabel = (key: string, rule: StringValidator): void => {
    const value = metadata.labels?.[key];
    if (value !== before?.metadata.labels?.[key])
      check.at("metadata.labels").item(key).matches(value, rule);
  };
  for (const mode of ["enforce", "warn", "audit"]) {
    validateLabel(LABEL_PREFIX + mode, validateLevel);
    validateLabel(`${LABEL_PREFIX}${mode}-version`, validateVersion);
  }
}
