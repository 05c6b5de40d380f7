import { createHash } from "node:crypto";
import { type Labels, STACK_NAMESPACE_LABEL } from "../../../../model/workload/index.ts";
import type { DiagnosticCollector } from "../diagnostics.ts";
import type { ComposeProject } from "../project/load.ts";
import type { ComposeResource } from "../schema/file.ts";
import type { ComposeService } from "../schema/service.ts";

export { STACK_NAMESPACE_LABEL };

/** Service label that holds the image reference as written in the Compose file. */
export const STACK_IMAGE_LABEL = "com.docker.stack.image";

/** The longest name of a service or network, which must be a DNS label. */
const MAX_NAME_LENGTH = 63;

/** The input for translating one service. */
export interface ServiceTranslationContext {
  readonly project: ComposeProject;
  /** The service's key in the file. */
  readonly key: string;
  readonly service: ComposeService;
  readonly diagnostics: DiagnosticCollector;
}

/**
 * Converts the input to a valid object name. Valid input is returned unchanged, and different
 * inputs produce different names.
 */
export function toObjectName(text: string, maxLength = MAX_NAME_LENGTH): string {
  const valid = text.replace(/[^\w-]/g, "-");
  if (valid === text && text.length <= maxLength && /[a-z0-9]$/i.test(text)) return text;
  const hash = createHash("sha256").update(text).digest("hex").slice(0, 6);
  return `${valid.slice(0, maxLength - hash.length - 1)}-${hash}`;
}

/** Returns a service's name in the cluster. */
export function getServiceName({ name, dialect }: ComposeProject, key: string): string {
  return dialect === "stack" ? `${name}_${key}` : toObjectName(`${name}_${key}`);
}

/** Reports whether a resource is managed outside the project. */
export function isExternalResource({ external = false }: ComposeResource): boolean {
  return external !== false;
}

/**
 * Returns a resource's name in the cluster. The name is prefixed with the project name, unless the
 * resource is external or has an explicit name.
 */
export function getResourceName(
  project: ComposeProject,
  key: string,
  resource: ComposeResource,
): string {
  const legacyName = typeof resource.external === "object" ? resource.external.name : undefined;
  return (
    resource.name || legacyName || (isExternalResource(resource) ? key : `${project.name}_${key}`)
  );
}

export function withProjectLabel({ name }: ComposeProject, labels: Labels = {}): Labels {
  return { ...Object.fromEntries(Object.entries(labels)), [STACK_NAMESPACE_LABEL]: name };
}
