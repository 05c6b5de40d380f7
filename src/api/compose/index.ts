export { applyWorkload, type ClusterClient, planUpload } from "./deploy-upload.ts";
export {
  ComposeError,
  createComposeError,
  type Diagnostic,
  formatDiagnostic,
} from "./diagnostics.ts";
export {
  isProjectObject,
  locateFailure,
  planCleanup,
  planDown,
  planStack,
  planUp,
  type ResolvedImage,
} from "./plan.ts";
export { formatProject } from "./print.ts";
export { formatUninterpolated } from "./print-uninterpolated.ts";
export type { ProjectOptions } from "./project/discover.ts";
export { type ComposeHost, createMemoryHost, STDIN_PATH } from "./project/files.ts";
export { findProjectName, loadComposeProject, type Project } from "./project/load.ts";
export { loadStackProject } from "./project/load-stack.ts";
export type { ComposeBuild } from "./schema/build.ts";
export { getServiceProgress, isTaskLive, listNewestTasks, type ServiceProgress } from "./status.ts";
export { getImageName } from "./translate/container.ts";
export {
  STACK_IMAGE_LABEL,
  STACK_NAMESPACE_LABEL,
  STACK_SERVICE_LABEL,
} from "./translate/context.ts";
export { type TranslatedService, translateProject, type Workload } from "./translate/project.ts";
export { translateUpload, type UploadedProject } from "./upload.ts";
