import type { DockerCommand, DockerCommandContext } from "../../../cli/docker/command.ts";
import { FlagError } from "../../../cli/flags.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import { waitUnlessDetached } from "./converge.ts";
import { buildRegistryAuthHeaders } from "./registry-auth.ts";
import { SERVICE_UPDATE_FLAGS } from "./service-flags.ts";
import { applyUpdateFlags } from "./service-update-spec.ts";

/** Flags that may be combined with `--rollback`. */
const WITH_ROLLBACK = new Set(["rollback", "detach", "quiet"]);

export const serviceUpdateCommand: DockerCommand = {
  usage: "service update [OPTIONS] SERVICE",
  writes: true,
  help: "Update a service",
  flags: SERVICE_UPDATE_FLAGS,
  async execute(call) {
    const { flags } = call;
    const isRollback = flags.bool("rollback");
    if (
      isRollback &&
      [...flags.values.keys()].some(
        (flag) => SERVICE_UPDATE_FLAGS.some((own) => own.name === flag) && !WITH_ROLLBACK.has(flag),
      )
    )
      throw new BadRequestError("other flags may not be combined with --rollback");
    return changeService(call, isRollback ? "previous" : undefined);
  },
};

export const serviceRollbackCommand: DockerCommand = {
  usage: "service rollback [OPTIONS] SERVICE",
  writes: true,
  help: `Revert changes to a service's configuration

Without --to it undoes the last change, and skips versions that never became healthy.
The cluster keeps the last ten versions:

    $ kvorum service versions web
    $ kvorum service rollback --to 3 web`,
  flags: [
    ...SERVICE_UPDATE_FLAGS.filter(({ name }) => name === "detach" || name === "quiet"),
    {
      name: "to",
      kind: "string",
      value: "version",
      help: "Version to roll back to; the replica count is not changed",
    },
  ],
  async execute(call) {
    const to = call.flags.string("to", "previous");
    if (to !== "previous" && !/^\d+$/.test(to))
      throw new FlagError(
        `invalid version "${to}" for --to: expected a number listed by "kvorum service versions"`,
      );
    return changeService(call, to);
  },
};

/**
 * Applies the flags to a service, or rolls it back to `previous` or a version number. Then waits
 * for convergence unless `--detach` is set.
 */
async function changeService(
  { args: [name = ""], flags, api, terminal }: DockerCommandContext,
  rollback: string | undefined,
): Promise<number> {
  const service = await api.inspect("/services", name, { query: { insertDefaults: "false" } });
  const { ID: id, Spec } = service;
  const isRollback = rollback !== undefined;
  const spec = isRollback ? Spec : await applyUpdateFlags(Spec, { flags, api, env: terminal.env });
  const updated = await api.request("POST", `/services/${id}/update`, {
    query: {
      version: service.Version.Index,
      revision: 1,
      ...(isRollback ? { rollback } : { registryAuthFrom: "spec" }),
    },
    body: spec,
    headers: isRollback ? {} : await buildRegistryAuthHeaders(spec, { flags, terminal }),
  });
  for (const warning of updated.Warnings ?? []) terminal.error(warning);
  terminal.print(name);
  const previousRun = service.JobStatus?.JobIteration?.Index ?? 0;
  return waitUnlessDetached({ api, flags, terminal }, id, {
    isRollback,
    previousRun,
    revision: updated.Revision,
  });
}
