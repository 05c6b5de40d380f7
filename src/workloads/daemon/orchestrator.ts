import type {
  OrchestratorContext,
  OrchestratorHandler,
  OrchestratorService,
} from "../../server/index.ts";
import { createEngineAdapter } from "../api/docker/swarm/index.ts";
import {
  createOrchestrator,
  createPreview,
  type OrchestratorOptions,
  type PreviewMethod,
} from "../orchestrator/index.ts";

/** Creates the orchestrator with its Docker API. Imported dynamically, when first needed. */
export function createDockerOrchestrator(
  context: OrchestratorContext,
  options: OrchestratorOptions,
): OrchestratorService {
  return createOrchestrator(context, options, createEngineAdapter);
}

export function createDockerPreview(
  context: OrchestratorContext,
  activate: () => Promise<OrchestratorService>,
): OrchestratorHandler<PreviewMethod> {
  return createPreview(context, activate, createEngineAdapter);
}
