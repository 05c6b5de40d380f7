import { BadRequestError } from "../../lib/util/errors.ts";
import type { JsonObject } from "../../lib/util/json.ts";
import { FlagError } from "../flags.ts";
import type { DockerCall, DockerCommand } from "./command.ts";
import { awaitService } from "./converge.ts";
import { listIn, numberIn, objectIn, textIn } from "./json.ts";
import { authOf } from "./registry-auth.ts";
import { UPDATE_FLAGS } from "./service-flags.ts";
import { updatedSpec } from "./service-update-spec.ts";

/** What may stand beside `--rollback`. */
const WITH_ROLLBACK = new Set(["rollback", "detach", "quiet"]);

export const serviceUpdate: DockerCommand = {
  usage: "service update [OPTIONS] SERVICE",
  help: "Update a service",
  flags: UPDATE_FLAGS,
  least: 1,
  most: 1,
  async run(call) {
    const { flags, args, api, terminal } = call;
    const [name = ""] = args;
    const isRollback = flags.bool("rollback");
    if (isRollback && [...flags.values.keys()].some((flag) => UPDATE_FLAGS.some((own) => own.name === flag) && !WITH_ROLLBACK.has(flag)))
      throw new BadRequestError("other flags may not be combined with --rollback");
    const service = await api.object(`/services/${encodeURIComponent(name)}`, { query: { insertDefaults: "false" } });
    const spec = objectIn(service, "Spec");
    const changed = isRollback ? spec : await updatedSpec(spec, { flags, api, env: terminal.env });
    return changeService(call, { service, name, spec: changed, rollback: isRollback ? "previous" : undefined });
  },
};

export const serviceRollback: DockerCommand = {
  usage: "service rollback [OPTIONS] SERVICE",
  help: `Revert changes to a service's configuration

Without --to it undoes the last change, and skips versions that never became healthy.
The cluster keeps the last ten versions:

    $ kvorum service versions web
    $ kvorum service rollback --to 3 web`,
  flags: [
    ...UPDATE_FLAGS.filter(({ name }) => name === "detach" || name === "quiet"),
    { name: "to", kind: "string", value: "version", help: "Number of the version to return to; the number of replicas stays as it is" },
  ],
  least: 1,
  most: 1,
  async run(call) {
    const [name = ""] = call.args;
    const to = call.flags.string("to", "previous");
    if (to !== "previous" && !/^\d+$/.test(to)) throw new FlagError(`invalid version "${to}" for --to: it is a number that "kvorum service versions" shows`);
    const service = await call.api.object(`/services/${encodeURIComponent(name)}`, { query: { insertDefaults: "false" } });
    return changeService(call, { service, name, spec: objectIn(service, "Spec"), rollback: to });
  },
};

interface ServiceChange {
  readonly service: JsonObject;
  /** As the user called it. */
  readonly name: string;
  readonly spec: JsonObject;
  /** What to return to: `previous`, or the number of a version. */
  readonly rollback: string | undefined;
}

/** Sends the new specification, prints the service's name, and waits unless told otherwise. */
async function changeService({ flags, api, terminal }: DockerCall, { service, name, spec, rollback }: ServiceChange): Promise<number> {
  const id = textIn(service, "ID");
  const isRollback = rollback !== undefined;
  const updated = await api.ask("POST", `/services/${id}/update`, {
    query: { version: numberIn(service, "Version.Index"), ...(isRollback ? { rollback } : { registryAuthFrom: "spec" }) },
    body: spec,
    headers: isRollback ? {} : await authOf(spec, { flags, terminal }),
  });
  for (const warning of listIn(updated, "Warnings")) terminal.error(String(warning));
  terminal.print(name);
  const previousRun = numberIn(service, "JobStatus.JobIteration.Index");
  return flags.bool("detach")
    ? 0
    : awaitService(api, id, flags.bool("quiet") ? { ...terminal, print: () => undefined } : terminal, { isRollback, previousRun });
}
