import assert from "node:assert/strict";
import { type IncomingMessage, type RequestOptions, request } from "node:http";

interface Row {
  readonly Key?: string;
  readonly KeyBase64?: string;
  readonly Node?: { readonly Node: string };
  readonly Service?: { readonly ID: string };
}

type Op =
  | { readonly Op: "set"; readonly Entry: Row }
  | {
      readonly Op: "delete";
      readonly Key?: string;
      readonly KeyBase64?: string;
      readonly Node?: string;
      readonly ServiceID?: string;
    }
  | { readonly Op: "delete-tree"; readonly Prefix: string };

interface EventData {
  readonly Index: number;
  readonly Epoch?: string;
  readonly Reason: string;
  readonly Status: number;
  readonly Entries: readonly Row[];
  readonly Changes: readonly Op[];
}

const getInstanceKey = (node = "", id = ""): string => `${node}\0${id}`.toLowerCase();
/** Tells apart names whose invalid bytes decode to the same text. */
const getName = ({ Key, KeyBase64 }: Pick<Row, "Key" | "KeyBase64">): string | undefined =>
  KeyBase64 === undefined ? Key : `${Key}\0${atob(KeyBase64)}`;
const getRowKey = (row: Row): string =>
  getName(row) ?? getInstanceKey(row.Node?.Node, row.Service?.ID);

/** Keeps a copy of a prefix or a service from the raw events of `/v1/changes`. */
export class ChangeMirror {
  readonly rows = new Map<string, Row>();
  readonly resets: string[] = [];
  /** The operations of each `change` event. */
  readonly changes: (readonly Op[])[] = [];
  /** The index that `rows` reflect, or 0 during a listing. */
  index = 0;
  /** The rest of the last event ID, if the path has `?epoch`. */
  idSuffix = "";
  epoch: string | undefined;
  /** The status of the last response, or of its `end` event. */
  status = 0;
  isSynced = false;
  response: IncomingMessage | undefined;
  onIndex: () => void = () => undefined;
  disconnect: () => void = () => undefined;
  readonly #path: string;

  /** `path` is relative to `/v1/changes/`. */
  constructor(path: string) {
    this.#path = `/v1/changes/${path}`;
  }

  /** The rows in the order of the corresponding list route. */
  get list(): readonly unknown[] {
    return [...this.rows.keys()].sort().map((key) => this.rows.get(key));
  }

  /** Follows the stream from `index`. Resolves when the connection has ended. */
  connect(target: RequestOptions, token = ""): Promise<void> {
    this.isSynced = false;
    const headers = {
      "x-consul-token": token,
      "last-event-id": `${this.index}${this.idSuffix}`,
      "accept-encoding": "gzip",
    };
    const sent = request({ ...target, path: this.#path, headers }, (response) => {
      this.response = response;
      this.status = response.statusCode ?? 0;
      let rest = "";
      response.setEncoding("utf8").on("error", () => undefined);
      response.on("data", (text: string) => {
        const events = (rest + text).split("\n\n");
        rest = events.pop() ?? "";
        for (const event of events) this.#receive(event);
      });
    });
    this.disconnect = () => void sent.destroy();
    return new Promise((resolve) =>
      sent
        .on("error", () => resolve())
        .on("close", resolve)
        .end(),
    );
  }

  #receive(event: string): void {
    const [, name, id, suffix = "", json = ""] =
      /^event: (\w+)\n(?:id: (\d+)(-\w+)?\n)?data: (.*)$/.exec(event) ?? [];
    const data = JSON.parse(json) as EventData;
    if (id !== undefined) this.idSuffix = suffix;
    this.epoch = data.Epoch ?? this.epoch;
    if (name === "end") this.status = data.Status;
    if (name === "list") for (const row of data.Entries) this.rows.set(getRowKey(row), row);
    if (name === "reset") {
      this.resets.push(data.Reason);
      this.rows.clear();
      this.index = 0;
      this.isSynced = false;
    } else if (id !== undefined) {
      const minIndex = this.index + (name === "change" ? 1 : 0);
      assert.ok(data.Index >= minIndex, `${name} at ${data.Index} follows index ${this.index}`);
      if (name === "change") this.#apply(data.Changes);
      this.index = Number(id);
      this.isSynced ||= name === "synced";
      this.onIndex();
    }
  }

  #apply(ops: readonly Op[]): void {
    this.changes.push(ops);
    for (const op of ops) {
      if (op.Op === "set") this.rows.set(getRowKey(op.Entry), op.Entry);
      else if (op.Op === "delete")
        this.rows.delete(getName(op) ?? getInstanceKey(op.Node, op.ServiceID));
      else for (const key of this.rows.keys()) if (key.startsWith(op.Prefix)) this.rows.delete(key);
    }
  }
}
