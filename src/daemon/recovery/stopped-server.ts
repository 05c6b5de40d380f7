// Recovers a server whose agent is not running. Other servers cannot be examined then.
import { join } from "node:path";
import type { RaftConfigurationServer } from "../../cluster/raft/index.ts";
import { checkSmallFiles, DataEncryption, loadLevelDb } from "../../cluster/storage/index.ts";
import { type Platform, runAsDirectoryOwner } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asNodeId } from "../../lib/util/ids.ts";
import { LOG_VERSION } from "../../model/index.ts";
import { type InstallTarget, installEpoch } from "./install.ts";
import { type InstallPlan, planRecovery } from "./plan.ts";
import {
  findReasonToStop,
  type Outcome,
  printPlan,
  type RecoveryRequest,
  type Reporter,
} from "./report.ts";
import { isRewind, previewAcls, type Rewind, readRewind } from "./rewind.ts";
import { examineDirectory, inferLogVersion } from "./sources/directory.ts";
import { examineLocations, isBackupGrowing, type LocationAccess } from "./sources/locations.ts";
import { joinSurveys, type Source, type Survey } from "./sources/source.ts";

export interface StoppedServerOptions {
  readonly platform: Pick<Platform, "files" | "log" | "random">;
  readonly access: LocationAccess;
  readonly directory: string;
  /** The file that `access.masters` were read from, or empty. */
  readonly keyFile: string;
  /** The server's new RPC address (`ip:port`), or empty to keep its last one. */
  readonly address: string;
}

export class StoppedServer {
  /** The server's current files, followed by those that it has set aside. */
  readonly survey: Survey;
  readonly own: Source;
  readonly #options: StoppedServerOptions;
  readonly #smallFiles: Awaited<ReturnType<typeof checkSmallFiles>>;

  private constructor(
    options: StoppedServerOptions,
    found: Survey,
    own: Source,
    smallFiles: Awaited<ReturnType<typeof checkSmallFiles>>,
  ) {
    const { nodeId } = smallFiles;
    this.#options = options;
    this.#smallFiles = smallFiles;
    const name = findServer(found.sources, nodeId)?.name || "local";
    this.own = { ...own, name, log: own.log && { ...own.log, nodeId } };
    const addName = <T extends { readonly name: string }>(each: T): T => ({
      ...each,
      name: name + each.name,
    });
    this.survey = {
      sources: [this.own, ...found.sources.slice(1).map(addName)],
      unseen: found.unseen.map(addName),
    };
  }

  /** Examines a data directory. Rejects with code `conflict` if it is not a server's. */
  static async open(options: StoppedServerOptions): Promise<StoppedServer> {
    const { access, directory } = options;
    const found = await examineDirectory(access, directory, { name: "", kind: "server" });
    const [own] = found.sources;
    if (own === undefined || (await access.files.list(join(directory, "raft"))).length === 0)
      throw new KvorumError(
        "conflict",
        `Cannot recover from "${directory}": this server has no log. If that is its data directory, start the agent, and run \`kvorum recover\`. If \`kvorum init\` created the lost cluster, first form a new one in the same way`,
      );
    const servers = own.configuration?.servers ?? [];
    const soleServerId = servers.length === 1 ? servers[0]?.id : undefined;
    const smallFiles = await checkSmallFiles(access.files, directory, {
      logVersion: own.log?.version ?? (await inferLogVersion(own)) ?? LOG_VERSION,
      soleServerId,
    });
    return new StoppedServer(options, found, own, smallFiles);
  }

  get damagedSmallFiles(): readonly string[] {
    return this.#smallFiles.repairs.map(({ path }) => path);
  }

  /** Returns this server as the only voter. Throws if its ID or its address is unknown. */
  describeSelf({ history }: InstallPlan): RaftConfigurationServer {
    const { directory, address: given } = this.#options;
    const { nodeId } = this.#smallFiles;
    const known = findServer([...this.survey.sources, ...history.sources], nodeId);
    const address = given || known?.address;
    if (nodeId === undefined)
      throw new KvorumError(
        "corrupt",
        `"${join(directory, "node-id")}" is damaged. Delete it, start the agent, and run \`kvorum recover\``,
      );
    if (address === undefined)
      throw new KvorumError(
        "bad-request",
        `Cannot recover from "${directory}": this server is not in the stored Raft configuration; specify its address with -address`,
      );
    return { id: asNodeId(nodeId), address, suffrage: "voter", name: known?.name ?? "" };
  }

  repairSmallFiles(): Promise<void> {
    return this.#runAsOwner(async () => {
      for (const repair of this.#smallFiles.repairs) await repair.run();
    });
  }

  /** Rejects with code `disk` if an agent uses the directory. */
  checkStopped(): Promise<void> {
    return this.#runAsOwner(async () => {
      await using _lock = await this.#options.platform.files.lock(this.#options.directory);
    });
  }

  /** Returns the state that a plan replaces, if it goes back in time and that state is readable. */
  async examineRewind(
    plan: InstallPlan,
    options: Parameters<typeof readRewind>[2],
    survey = this.survey,
  ): Promise<Rewind | undefined> {
    return isRewind(plan, this.own) ? readRewind(survey, this.own, options) : undefined;
  }

  /** Carries out a plan, and returns the number of keys. */
  async install(
    plan: InstallPlan,
    options?: Pick<InstallTarget, keyof Reporter | "rewind">,
  ): Promise<number> {
    const { platform, directory, keyFile } = this.#options;
    const servers = [this.describeSelf(plan)];
    await this.repairSmallFiles();
    // The directory's owner may be unable to read the backups, the key and Kvorum's own files.
    const state = await plan.trace.build();
    const encryption = await DataEncryption.open({ platform, directory, keyFile, keepsKeys: true });
    await loadLevelDb();
    const built = { ...plan, trace: { ...plan.trace, build: async () => state } };
    return this.#runAsOwner(() =>
      installEpoch(built, { platform, directory, encryption, own: this.own, servers, ...options }),
    );
  }

  #runAsOwner<T>(work: () => Promise<T>): Promise<T> {
    return runAsDirectoryOwner(join(this.#options.directory, "raft"), work);
  }
}

function findServer(
  sources: readonly Source[],
  id: string | undefined,
): RaftConfigurationServer | undefined {
  return sources
    .flatMap(({ configuration }) => configuration?.servers ?? [])
    .find((server) => server.id === id);
}

export async function recoverStoppedServer(
  options: StoppedServerOptions,
  request: RecoveryRequest,
  reporter: Reporter,
): Promise<Outcome> {
  const server = await StoppedServer.open(options);
  await server.checkStopped();
  if (server.damagedSmallFiles.length > 0) {
    reporter.print(`Plan: rewrite ${server.damagedSmallFiles.join(" and ")}. No write is lost.`);
    if (request.isConfirmed) await server.repairSmallFiles();
    reporter.print(
      request.isConfirmed
        ? "Done. Start the agent. If it reports more damage, run this command again."
        : "Nothing was changed. Run the command again with -yes to carry out this plan.",
    );
    return request.isConfirmed ? "done" : "unconfirmed";
  }
  const found = joinSurveys([server.survey, await examineLocations(options.access, request.from)]);
  const unseen = (server.own.configuration?.servers ?? [])
    .filter(({ id }) => !found.sources.some(({ log }) => log?.nodeId === id))
    .map(({ id, name }) => ({
      name: name || id,
      reason: "start this server's agent, which can then contact it",
      isWithinReach: true,
    }));
  const survey = joinSurveys([found, { sources: [], unseen }]);
  const plan = await planRecovery(survey, {
    ...request,
    onProgress: reporter.onProgress,
    isBackupGrowing: (sources) => isBackupGrowing(options.access, request.from, sources),
  });
  const outcome = findReasonToStop(plan, request);
  const rewinds = plan.kind === "install" && isRewind(plan, server.own);
  const rewind = rewinds
    ? await server.examineRewind(plan, { ...reporter, restoresAcls: request.restoresAcls }, survey)
    : undefined;
  const isPreview = rewinds && outcome !== undefined;
  const notes = isPreview ? await previewAcls(plan, rewind) : [];
  await printPlan(reporter, survey, plan, request, notes);
  if (outcome !== undefined || plan.kind !== "install") return outcome ?? "unneeded";
  const keys = await server.install(plan, { ...reporter, rewind });
  reporter.print("", `Recovered ${keys} keys. Start this server, and then the others.`);
  return "done";
}
