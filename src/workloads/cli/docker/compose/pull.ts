import type { DockerCommand } from "../../../../cli/docker/command.ts";
import { BadRequestError, KvorumError } from "../../../../lib/util/errors.ts";
import { withDefaultTag } from "../../../../lib/util/image-reference.ts";
import { isProcessImage } from "../../../../model/workload/index.ts";
import { translateProject } from "../../../api/compose/index.ts";
import { findRegistryAuth } from "../registry-auth.ts";
import { LocalDockerClient } from "./local-engine.ts";
import { DRY_RUN_FLAG, loadProjectFromFlags, PROJECT_FLAGS } from "./project.ts";

export const composePullCommand: DockerCommand = {
  usage: "compose pull [OPTIONS] [SERVICE...]",
  writes: true,
  help: "Pull the images of services into this machine's engine\n\nThe next up deploys these versions, and the other nodes pull them then.",
  flags: [
    ...PROJECT_FLAGS,
    DRY_RUN_FLAG,
    { name: "ignore-buildable", kind: "bool", help: "Skip images that can be built" },
    { name: "ignore-pull-failures", kind: "bool", help: "Succeed even if an image fails" },
    { name: "include-deps", kind: "bool", help: "Also pull the images of dependencies" },
    { name: "policy", kind: "string", help: '"always", or "missing" to skip existing images' },
    { name: "quiet", short: "q", kind: "bool", help: "Print only errors" },
  ],
  async execute(call) {
    const { args, flags, terminal } = call;
    if (!["always", "missing"].includes(flags.string("policy", "always")))
      throw new BadRequestError("--policy must be always or missing");
    const { services } = await translateProject(await loadProjectFromFlags(call), {
      services: args,
      skipsDependencies: !flags.bool("include-deps"),
      skipsData: true,
    });
    const isQuiet = flags.bool("quiet") || flags.string("progress") === "quiet";
    const report = (line: string): void => (isQuiet ? undefined : terminal.error(line));
    using engine = new LocalDockerClient(call);
    const seen = new Set<string>();
    let hasFailed = false;
    for (const { key, service } of services) {
      const image = withDefaultTag(service.image ?? "");
      const policy = flags.string("policy", service.pull_policy ?? "always");
      const isBuildable = service.build !== undefined;
      const isSkipped =
        !service.image ||
        isProcessImage(image) ||
        ["never", "build"].includes(policy) ||
        (isBuildable && flags.bool("ignore-buildable")) ||
        (["missing", "if_not_present"].includes(policy) && (await engine.findImage(image)));
      if (isSkipped) report(`Skipping service ${key}`);
      if (isSkipped || seen.has(image)) continue;
      seen.add(image);
      report(`${flags.bool("dry-run") ? "Would pull" : "Pulling"} image ${image}`);
      if (flags.bool("dry-run")) continue;
      try {
        const auth = await findRegistryAuth(image, terminal.env);
        await engine.pull({ image, auth: auth ?? "", Platform: service.platform });
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        const hint = isBuildable ? `; build it with kvorum compose build ${key}` : "";
        terminal.error(`Failed to pull ${image}: ${error.message}${hint}`);
        hasFailed ||= !isBuildable;
      }
    }
    return hasFailed && !flags.bool("ignore-pull-failures") ? 1 : 0;
  },
};
