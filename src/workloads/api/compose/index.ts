export { applyWorkload, type ClusterClient, planComposeDeployment } from "./deploy-upload.ts";
export {
  ComposeError,
  createComposeError,
  type Diagnostic,
  formatDiagnostic,
} from "./diagnostics.ts";
export {
  findDeployedImage,
  followReplacements,
  hasExitedReplica,
  isAwaited,
  isTargeted,
} from "./lifecycle.ts";
export { planOneOff } from "./one-off.ts";
export {
  getDeploymentBasis,
  getProjectOwner,
  IMAGE_ID_LABEL,
  isProjectObject,
  planCleanup,
  planComposeDown,
  planComposeUp,
  planStackDeploy,
  type ResolvedImage,
  toLocatedComposeError,
} from "./plan.ts";
export { formatProject, formatUninterpolatedProject } from "./print.ts";
export { listDependencies } from "./project/dependencies.ts";
export type { ProjectOptions } from "./project/discover.ts";
export { type ComposeLoaderHost, createInMemoryLoaderHost, STDIN_PATH } from "./project/files.ts";
export { type ComposeProject, findProjectName, loadComposeProject } from "./project/load.ts";
export { loadStackProject } from "./project/load-stack.ts";
export * from "./status.ts";
export { getImageName } from "./translate/container.ts";
export {
  STACK_IMAGE_LABEL,
  STACK_NAMESPACE_LABEL,
} from "./translate/context.ts";
export { isProjectMount } from "./translate/mounts.ts";
export {
  type TranslatedProject,
  type TranslatedService,
  translateProject,
} from "./translate/project.ts";
export { buildSecretOrConfigSpec } from "./translate/secrets-configs.ts";
export { translateUploadedProject, type UploadedProject } from "./upload.ts";
