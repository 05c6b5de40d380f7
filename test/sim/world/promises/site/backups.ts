import { generateUuid } from "../../../../../src/server/index.ts";
import type { Decisions, Ledger } from "../ledger.ts";
import type { OperatedSite } from "./operator.ts";

export const MARK_KEY = "mark";

/** The cluster whose ACLs a store has. `consul` is one without ACLs. */
type AclOrigin = "own" | "staging" | "consul";

/** What the operator knows about the state of a store. */
export interface StoreContents {
  /** The value of `MARK_KEY`, which differs in each backup. It is empty if there is no such key. */
  readonly mark: string;
  readonly acls: AclOrigin;
}

export interface Backup extends StoreContents {
  readonly path: string;
  readonly decisions?: Decisions;
}

/** The command that a restore has printed to undo it. */
export interface Undo extends Backup {
  readonly restoresAcls: boolean;
  readonly server: string;
}

/** The operator's snapshots, and what the last restore must have left in the store. */
export class Backups {
  /** Snapshots of the cluster itself, oldest first. */
  readonly own: Backup[] = [];
  /** The first of them in Consul's format. */
  inConsulFormat: Backup | undefined;
  /** `undefined` while it is changing. */
  contents: StoreContents | undefined = { mark: "", acls: "own" };
  /** Set if the latest event was a restore. */
  undo: Undo | undefined;
  /** Rises with each restore. */
  restores = 0;
  lastRestoreMs = 0;
  /** A token that only this cluster has, and the management token of the staging cluster. */
  readonly witnesses: Readonly<Record<"own" | "staging", string>>;
  readonly #cluster: OperatedSite & { readonly ledger: Ledger };
  #staging: Backup | undefined;

  constructor(cluster: OperatedSite & { readonly ledger: Ledger }) {
    const { random } = cluster.site;
    this.#cluster = cluster;
    this.witnesses = { own: generateUuid(random), staging: generateUuid(random) };
  }

  /** Gives the store a state that no backup has, and returns it. */
  async writeMark(): Promise<StoreContents> {
    const { site } = this.#cluster;
    const next = { mark: `mark-${site.nextSerial()}`, acls: this.contents?.acls ?? "own" };
    this.contents = undefined;
    await site.administer("PUT", `kv/${MARK_KEY}`, next.mark);
    this.contents = next;
    return next;
  }

  async save({ addsConsulFormat = false } = {}): Promise<void> {
    const { site, operator, ledger } = this.#cluster;
    const saved = { ...(await this.writeMark()), decisions: ledger.listInForce() };
    const agent = site.random.pick(site.running);
    const name = `${saved.mark}.snap`;
    const path = operator.getPath(name);
    if (operator.pickVia() === "cli") await operator.run(`snapshot save -plain ${path}`, { agent });
    else operator.writeFile(name, (await site.call(agent, "GET", "snapshot")).body);
    this.own.push({ ...saved, path });
    if (!addsConsulFormat) return;
    this.inConsulFormat = { ...saved, path: `${path}.consul` };
    await operator.run(`snapshot save -plain -format=consul ${path}.consul`, { agent });
  }

  /** Returns a snapshot that Consul itself has saved, in a cluster without ACLs. */
  getFromConsul(): Backup {
    const { site, operator } = this.#cluster;
    const archive = site.world.readFixture("consul-snapshots/keys-and-sessions.snap");
    return { path: operator.writeFile("consul.snap", archive), mark: "", acls: "consul" };
  }

  /** Returns a snapshot of another cluster, which was formed in the same way. */
  async getFromStaging(): Promise<Backup> {
    this.#staging ??= await this.#saveStaging();
    return this.#staging;
  }

  async #saveStaging(): Promise<Backup> {
    const { site, operator } = this.#cluster;
    const { world, kind } = site;
    const token = kind.acls === undefined ? "" : this.witnesses.staging;
    const fromFiles = {
      server: true,
      bootstrap_expect: 1,
      encrypt: site.generateGossipKey(),
      acl: { tokens: { master: token } },
    };
    world.allowNewEpochs();
    const server = world.addOutsider("staging", {
      settings: () => (kind.isSwarm ? {} : fromFiles),
    });
    server.logVersion = site.hasCurrentFormat ? undefined : world.plan.oldLogVersion;
    await site.start(server);
    const init = { ListenAddr: server.host, AccessToken: token };
    if (kind.isSwarm) await site.call(server, "POST", "engine/swarm/init", { body: init, token });
    await site.call(server, "PUT", `kv/${MARK_KEY}`, { body: "staging", token });
    const { body } = await site.call(server, "GET", "snapshot", { token });
    server.crash(true);
    return { path: operator.writeFile("staging.snap", body), mark: "staging", acls: "staging" };
  }
}
