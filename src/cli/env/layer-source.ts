// Runs a program with the variables of the layers that `-from` names.
import { type Environment, isTransient, StatusError } from "../../api/client/index.ts";
import {
  ConsumerReporter,
  type ConsumerStatus,
  mirrorLayers,
  parseLayers,
  toReadProblem,
} from "../../api/mirror/index.ts";
import { realClock } from "../../lib/platform/index.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import type { AdvisingClient } from "../advising-client.ts";
import type { FlagSet } from "../flags.ts";
import { readIncompleteOptions } from "../hidden-by-acls.ts";
import { parseListStyle } from "../keys/tree.ts";
import type { Job } from "../tool-config/session.ts";
import { DeferredSaves } from "./deferred-saves.ts";
import { type ProgramSettings, SettingsTrial } from "./settings-trial.ts";
import type { SourceContext } from "./source-context.ts";
import { buildVariables, type NamingOptions } from "./variables.ts";

const DEFAULT_WAIT_MS = 1_000;

/** Throws `BadRequestError` if the options are invalid. */
export function prepareLayers(context: SourceContext): Omit<Job, "words"> {
  const { flags, settings, inherited, buildEnvironment, rollout, log } = context;
  if (settings.get("upcase") === false || settings.get("sanitize") === false)
    throw new BadRequestError("With -from, names are always sanitized and in upper case");
  if (
    settings.listBlocks("prefix").length + settings.listBlocks("service").length > 0 ||
    flags.has("service-query")
  )
    throw new BadRequestError("Use either -from, or envconsul's prefixes and services");
  const naming = parseNaming(flags, inherited);
  const layers = parseLayers(flags.strings("from"), parseListStyle(flags));
  const wait = settings.getWait("wait");
  const check: Job["check"] = async (client, signal) => {
    const options = { ...readIncompleteOptions(flags), signal };
    await using _ = await mirrorLayers(client, layers, (it) => buildVariables(it, naming), options);
  };
  const run: Job["run"] = async (client, program) => {
    await using saves = new DeferredSaves();
    const isOnce = settings.get("once") === true;
    let reporter: ConsumerReporter | undefined;
    let passOnSettings: (() => void) | undefined;
    using trial = new SettingsTrial({
      ...rollout.createRules(client),
      program,
      clock: realClock,
      buildEnvironment,
      waitMs: wait?.minMs ?? DEFAULT_WAIT_MS,
      maxWaitMs: wait?.maxMs,
      turns: isOnce ? undefined : { batch: rollout.batch },
      log,
      onConfirmed: (variables) => saves.release(variables),
      onStatus: () => reporter?.update(),
    });
    try {
      await using mirror = await mirrorLayers(
        client,
        layers,
        (merged) => buildVariables(merged, naming),
        {
          ...readIncompleteOptions(flags),
          cacheFile: flags.string("cache-file"),
          signal: program.stopped,
          onStatus: () => passOnSettings?.(),
          deferSave: (variables, save) => saves.hold(variables, save),
          ...createErrorLog(client, log),
        },
      );
      const getSettings = (): ProgramSettings => ({
        variables: mirror.value,
        versions: mirror.versions.valid,
      });
      const getStatus = (): ConsumerStatus => {
        const status = trial.getStatus(mirror.versions.seen);
        return { ...status, Problem: toReadProblem(mirror.error) ?? status.Problem };
      };
      if (isOnce) await mirror[Symbol.asyncDispose]();
      else {
        const onTurn = (request: number): void => trial.takeTurn(request);
        reporter = new ConsumerReporter(client, { ...rollout, kind: "env", getStatus, onTurn });
        passOnSettings = () => trial.update(getSettings());
      }
      await using _reporter = reporter;
      // From here on, the exit code is the program's, so advice about a request would mislead.
      client.stopAdvising();
      const code = await trial.run(getSettings(), isOnce ? undefined : mirror.saved);
      // Otherwise, the change that has ended this process would seem to have no consumer.
      if (getStatus().Problem?.Cause === "rejected" && !program.stopped.aborted)
        await reporter?.abandon();
      return code;
    } catch (error) {
      if (program.stopped.aborted) return program.stopExitCode;
      if (!(error instanceof StatusError)) throw error;
      throw new KvorumError(error.code, client.describeError(error), { cause: error });
    }
  };
  return { check, run };
}

function parseNaming(flags: FlagSet, inherited: Environment): NamingOptions {
  const prefix = flags.strings("prefix").at(-1) ?? "";
  // In envconsul, this flag names the keys.
  if (prefix.includes("/"))
    throw new BadRequestError(
      `With -from, -prefix precedes the names of variables. To read a folder, use -from=${prefix.replace(/\/*$/, "/")}`,
    );
  if (flags.has("prefix") && !/^[A-Za-z_]\w*$/.test(prefix))
    throw new BadRequestError("-prefix must be a letter or _, followed by letters, digits and _");
  return { prefix, inherited, allowed: flags.strings("allow") };
}

/** Returns callbacks that log each failure once, although its request is retried every second. */
function createErrorLog(
  client: AdvisingClient,
  log: (message: string) => void,
): {
  readonly onError: (error: KvorumError) => void;
  readonly onRecovery: () => void;
} {
  const loggedKinds = new Set<string>();
  return {
    onError(error) {
      const kind = isTransient(error) ? "unavailable" : error.code;
      // The mirror reports invalid settings only if the reason is new.
      if (kind !== "config" && loggedKinds.has(kind)) return;
      loggedKinds.add(kind);
      log(`Using the last valid settings. ${client.describeError(error)}`);
    },
    onRecovery() {
      loggedKinds.clear();
      log("The settings are current again");
    },
  };
}
