// The implementation of `stack deploy` and `stack config`.

import type { DockerCommandContext } from "../../../../cli/docker/command.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import type { AppliedObject, EngineService } from "../../../../model/workload/index.ts";
import {
  formatProject,
  formatUninterpolatedProject,
  loadStackProject,
  planStackDeploy,
  STACK_IMAGE_LABEL,
  STACK_NAMESPACE_LABEL,
  type TranslatedProject,
  translateProject,
} from "../../../api/compose/index.ts";
import { waitForServiceConvergence } from "../converge.ts";
import { applyThroughEngineApi } from "./engine-apply.ts";
import { type DeployedImage, type ImageResolutionOptions, resolveImages } from "./images.ts";
import { createFileSystemLoaderHost, printWarnings } from "./project.ts";
import { checkOrphanedWriters } from "./stack-orphans.ts";
import { checkExternalNetworks, printChanges, sendApplyRequest } from "./workload-api.ts";

function getFileNames({ flags }: DockerCommandContext): readonly string[] {
  const files = flags.strings("compose-file").flatMap((list) => list.split(","));
  if (files.length === 0)
    throw new BadRequestError("Please specify a Compose file (with --compose-file)");
  return files;
}

export async function printStackConfig(call: DockerCommandContext): Promise<void> {
  const { flags, terminal } = call;
  const host = createFileSystemLoaderHost(terminal);
  if (flags.bool("skip-interpolation")) {
    terminal.write(await formatUninterpolatedProject(host, getFileNames(call)));
    return;
  }
  const project = await loadStackProject(host, "", getFileNames(call), { isLenient: true });
  printWarnings(terminal, project.warnings);
  terminal.write(formatProject(project, "yaml"));
}

/** Deploys a stack and returns the exit code. */
export async function deployStack(
  call: DockerCommandContext,
  name: string,
  resolve: ImageResolutionOptions["resolve"],
): Promise<number> {
  const { api, flags, terminal } = call;
  const workload = await translateProject(
    await loadStackProject(createFileSystemLoaderHost(terminal), name, getFileNames(call)),
  );
  printWarnings(terminal, workload.warnings);
  const deployed = await listDeployedServices(call, workload);
  const specs = workload.services.map(({ spec }) => spec);
  if (!flags.bool("prune")) await checkOrphanedWriters(call, specs, deployed);
  const networks = workload.externalNetworks.length === 0 ? [] : await api.list("/networks");
  checkExternalNetworks(
    workload,
    networks.filter(({ Scope }) => Scope === "swarm").map(({ Name }) => Name),
    networks.map(({ Name }) => Name),
  );
  const images = await resolveImages(call, workload, {
    resolve,
    build: "never",
    sendsAuth: flags.bool("with-registry-auth"),
    deployed: new Map(deployed.map(summarizeService)),
  });
  if (flags.bool("with-registry-auth"))
    for (const { reference, registryAuth } of images.values())
      if (registryAuth === undefined)
        terminal.error(
          `No credentials for the registry of ${reference}; nodes will pull the image anonymously`,
        );
  const wanted = new Set(workload.services.map(({ spec }) => spec.Name));
  const unwanted = deployed.map((row) => row.Spec.Name).filter((each) => !wanted.has(each));
  const request = planStackDeploy(workload, images, flags.bool("prune") ? unwanted : []);
  const { objects } = api.isAgentApi
    ? await sendApplyRequest(api, request, workload)
    : await applyThroughEngineApi(api, request);
  printChanges(terminal, { objects: objects.map(toDockerProgress) });
  if (flags.bool("detach", true)) return 0;
  const progress = flags.bool("quiet") ? { ...terminal, print: () => undefined } : terminal;
  let code = 0;
  for (const { kind, action, id, revision } of objects)
    if (kind === "service" && action !== "remove" && code === 0)
      code = await waitForServiceConvergence(api, id, progress, { revision });
  return code;
}

/**
 * Lists the stack's deployed services. Throws if a service that the stack defines has the same name
 * as an existing service outside the stack.
 */
async function listDeployedServices(
  { api }: DockerCommandContext,
  { project, services }: TranslatedProject,
): Promise<readonly EngineService[]> {
  const all = await api.list("/services");
  const isOwn = (row: EngineService): boolean =>
    row.Spec.Labels?.[STACK_NAMESPACE_LABEL] === project.name;
  const foreign = new Set(all.filter((row) => !isOwn(row)).map((row) => row.Spec.Name));
  const conflict = services.find(({ spec }) => foreign.has(spec.Name));
  if (conflict !== undefined)
    throw new BadRequestError(
      `The service ${conflict.spec.Name} exists, but is not part of the stack`,
    );
  return all.filter(isOwn);
}

function summarizeService(row: EngineService): [string, DeployedImage] {
  const tag = row.Spec.Labels?.[STACK_IMAGE_LABEL] ?? "";
  return [row.Spec.Name, { tag, reference: row.Spec.TaskTemplate.ContainerSpec?.Image ?? "" }];
}

/** Like docker stack, reports every existing service as updated, together with its ID. */
function toDockerProgress(object: AppliedObject): AppliedObject {
  const { kind, action, name, id } = object;
  return kind === "service" && (action === "update" || action === "unchanged")
    ? { ...object, action: "update", name: `${name} (id: ${id})` }
    : object;
}
