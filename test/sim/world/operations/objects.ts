import { Api, mayBeRestoredSince, select } from "../api.ts";
import { defineCases } from "../cases.ts";
import type { Feature } from "../interfaces.ts";

const countRead = defineCases("objects", ["objects"]);

/** An object with one field that serves as a register. */
interface ObjectKind {
  readonly build: (value: string) => object;
  readonly field: string;
  /** The path that creates the object. */
  readonly path: string;
  readonly createMethod?: string;
  /** The field of the creation's response that names the object below `path`. */
  readonly idField?: string;
  readonly readPath?: string;
}

const MEAN_PAUSE_MS = 1_500;
const Name = "edited";

const KINDS: readonly ObjectKind[] = [
  {
    path: "catalog/register",
    readPath: `catalog/service/${Name}`,
    field: "0.ServiceMeta.value",
    build: (value) => ({
      Node: Name,
      Address: "192.0.2.9",
      Service: { Service: Name, Meta: { value } },
    }),
  },
  {
    path: "config",
    readPath: `config/service-defaults/${Name}`,
    field: "ExternalSNI",
    build: (ExternalSNI) => ({ Kind: "service-defaults", Name, ExternalSNI }),
  },
  {
    path: "query",
    createMethod: "POST",
    idField: "ID",
    field: "0.Service.Service",
    build: (Service) => ({ Name, Service: { Service } }),
  },
  {
    path: "acl/policy",
    idField: "ID",
    field: "Description",
    build: (Description) => ({
      Name,
      Description,
      Rules: `key "${Description}" { policy = "read" }`,
    }),
  },
  {
    path: "acl/role",
    idField: "ID",
    field: "Description",
    build: (Description) => ({ Name, Description, Policies: [{ Name }] }),
  },
  {
    path: "acl/token",
    idField: "AccessorID",
    field: "Description",
    build: (Description) => ({ Description, Roles: [{ Name }] }),
  },
];

/** Edits objects other than keys during the faults. A read returns the last acknowledged edit. */
export const objectsFeature: Feature = {
  name: "objects",
  share: 0.3,
  create(world, random) {
    const kinds = KINDS.filter(({ path }) => world.plan.acls || !path.startsWith("acl/"));
    const editors = kinds.map((kind) => new ObjectEditor(new Api(world, random), kind));
    return {
      async setUp() {
        for (const editor of editors) await editor.create();
      },
      async run(signal) {
        await Promise.all(editors.map((editor) => editor.run(signal)));
      },
      async check() {
        for (const editor of editors) await editor.checkFinalValue();
      },
    };
  },
};

class ObjectEditor {
  readonly #api: Api;
  readonly #kind: ObjectKind;
  #path: string;
  readonly #written = ["v0"];
  /** Values whose writes may take effect at any time. */
  readonly #unconfirmed: string[] = [];
  #acknowledged = { value: "v0", sentMs: 0 };

  constructor(api: Api, kind: ObjectKind) {
    this.#api = api;
    this.#kind = kind;
    this.#path = kind.path;
  }

  async create(): Promise<void> {
    const { createMethod = "PUT", path, build, idField } = this.#kind;
    const created = await this.#api.expectStatus(200, createMethod, path, build("v0"));
    if (idField !== undefined) this.#path = `${path}/${select(created, idField)}`;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { world, random } = this.#api;
    while (!signal.aborted) {
      const write = { value: `v${this.#written.length}`, sentMs: world.scheduler.now };
      this.#written.push(write.value);
      const { status, outcome } = await this.#api.send(
        "PUT",
        this.#path,
        this.#kind.build(write.value),
      );
      if (status === 200) this.#acknowledged = write;
      else if (outcome !== "refused" && status !== 507) this.#unconfirmed.push(write.value);
      const read = await this.#api.send("GET", this.#readPath);
      if (read.status === 200) this.#checkValue(select(read.json(), this.#kind.field));
      if (read.status === 404) this.#checkValue(undefined);
      await world.scheduler.sleep(random.exponential(MEAN_PAUSE_MS));
    }
  }

  async checkFinalValue(): Promise<void> {
    this.#checkValue(await this.#api.get(this.#readPath, this.#kind.field));
  }

  get #readPath(): string {
    return `${this.#kind.readPath ?? this.#path}?consistent`;
  }

  #checkValue(actual: unknown): void {
    const { world } = this.#api;
    const { value, sentMs } = this.#acknowledged;
    const allowed = mayBeRestoredSince(world, sentMs)
      ? this.#written
      : [value, ...this.#unconfirmed];
    if (allowed.length < this.#written.length) countRead();
    if (!allowed.includes(String(actual)))
      world.scheduler.fail("objects", `${this.#readPath} has ${actual} instead of ${allowed}`);
  }
}
