// Reads the definitions in a directory.
import { basename, join } from "node:path";
import { isScalar, isSeq, type Scalar } from "yaml";
import { decodeText } from "../../../../lib/util/encoding/text-file.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import { getOwnEntry } from "../../../../lib/util/objects.ts";
import { isDirectory, readFolder } from "../../../input.ts";
import { convertSource, type SourceFile } from "../../../keys/source-file.ts";
import type { AclDefinition } from "./definitions.ts";

export interface DeclaredObject {
  readonly definition: AclDefinition;
  readonly file: string;
  /** Set for a file of rules, which says nothing about a policy's other fields. */
  readonly hasOnlyRules?: true;
}

const SECTIONS: Readonly<Record<string, (name: string, fields: Fields) => AclDefinition>> = {
  policies: (name, fields) => ({
    kind: "policy",
    name,
    description: fields.readText("description"),
    datacenters: fields.readList("datacenters", 1).flat(),
    rules: fields.requireText("rules"),
  }),
  roles: (name, fields) => ({
    kind: "role",
    name,
    description: fields.readText("description"),
    policies: fields.readList("policies", 1).flat(),
    serviceIdentities: fields
      .readList("service-identities", 2)
      .map(([serviceName = "", datacenters]) => ({
        serviceName,
        datacenters: datacenters?.split(",") ?? [],
      })),
    nodeIdentities: fields
      .readList("node-identities", 2)
      .map(([nodeName = "", datacenter = ""]) => ({ nodeName, datacenter })),
    templatedPolicies: fields
      .readList("templated-policies", 3)
      .map(([templateName = "", variable = "", datacenters]) => ({
        templateName,
        name: variable,
        datacenters: datacenters?.split(",") ?? [],
      })),
  }),
  "binding-rules": (name, fields) => ({
    kind: "binding-rule",
    name,
    authMethod: fields.requireText("method"),
    // A rule without a selector admits every identity, so a forgotten line must not mean that.
    selector: fields.requireText("selector"),
    bindType: fields.requireText("bind-type"),
    bindName: fields.requireText("bind-name"),
    bindVariable: fields.readText("bind-vars").replace(/^name=/i, ""),
  }),
};

/**
 * Reads the HCL, YAML and JSON files below a directory, and passes other files to `onSkipped`.
 * Rejects with `BadRequestError` or `FileError`.
 */
export async function readAclFiles(
  directory: string,
  onSkipped: (path: string) => void,
): Promise<readonly DeclaredObject[]> {
  if (!(await isDirectory(directory))) throw new BadRequestError(`${directory} is not a directory`);
  const { files } = await readFolder(directory, () => undefined);
  const declared = [...files.keys()].sort().flatMap((name): readonly DeclaredObject[] => {
    const file = join(directory, name);
    const readText = (): string => decodeText(files.get(name) ?? Buffer.alloc(0), file);
    if (/\.hcl$/i.test(name)) return [parseRulesFile(readText(), file)];
    if (/\.(ya?ml|json)$/i.test(name)) return parseSections(readText(), file);
    if (!/\.md$/i.test(name)) onSkipped(file);
    return [];
  });
  // A failed checkout must not prune everything.
  if (declared.length === 0)
    throw new BadRequestError(`${directory} defines no policy, role or binding rule`);
  return declared;
}

function parseRulesFile(rules: string, file: string): DeclaredObject {
  if (rules.trim() === "")
    throw new BadRequestError(`${file} is empty. For a policy without rules, write a comment`);
  const name = basename(file).slice(0, -".hcl".length);
  const definition = { kind: "policy", name, description: "", datacenters: [], rules } as const;
  return { definition, file, hasOnlyRules: true };
}

function parseSections(text: string, file: string): readonly DeclaredObject[] {
  return convertSource(text, file, {}, (source) =>
    [...source.readMembers(source.document.contents)].flatMap(([section, objects]) => {
      const parse =
        getOwnEntry(SECTIONS, section) ??
        source.fail(
          objects,
          `unknown section "${section}". Use ${Object.keys(SECTIONS).join(", ")}`,
        );
      return [...source.readMembers(objects)].map(([name, node]) => {
        const fields = new Fields(source, text, name, node);
        const definition = parse(name, fields);
        fields.rejectUnread();
        return { definition, file };
      });
    }),
  );
}

/** Reports whether a field is missing, or is null in JSON or YAML. */
function isAbsent(node: unknown): boolean {
  if (!isScalar(node)) return node === undefined;
  return node.type === "PLAIN" && /^(null|Null|NULL|~)?$/.test(String(node.value ?? ""));
}

/** The fields of one object in a file. Each method throws `BadRequestError` with a position. */
class Fields {
  readonly #source: SourceFile;
  readonly #text: string;
  readonly #name: string;
  readonly #node: unknown;
  readonly #members: ReadonlyMap<string, unknown>;
  readonly #known: string[] = [];

  constructor(source: SourceFile, text: string, name: string, node: unknown) {
    this.#source = source;
    this.#text = text;
    this.#name = name;
    this.#node = node;
    this.#members = source.readMembers(node);
  }

  readText(field: string): string {
    const node = this.#get(field);
    const text = node === undefined ? "" : this.#toText(field, node);
    return isAbsent(node) ? "" : text;
  }

  /** Reads a field that must be present. Only quotes make its value empty. */
  requireText(field: string): string {
    const node = this.#get(field);
    if (isAbsent(node))
      this.#source.fail(node ?? this.#node, `${this.#name} needs a value for "${field}"`);
    return this.#toText(field, node);
  }

  /** Reads a list whose items have up to `maxParts` parts, which colons separate. */
  readList(field: string, maxParts: number): readonly (readonly string[])[] {
    const node = this.#get(field);
    if (node === undefined) return [];
    if (!isSeq(node)) this.#source.fail(node, `"${field}" must be a list, such as [a, b]`);
    return node.items.map((item) => {
      const parts = this.#toText(field, this.#source.resolve(item)).split(":");
      if (parts.length > maxParts || parts.at(-1) === "")
        this.#source.fail(item, `"${parts.join(":")}" is not a valid item of "${field}"`);
      return parts;
    });
  }

  rejectUnread(): void {
    for (const [field, node] of this.#members)
      if (!this.#known.includes(field))
        this.#source.fail(node, `unknown field "${field}". Use ${this.#known.join(", ")}`);
  }

  #get(field: string): unknown {
    this.#known.push(field);
    return this.#members.get(field);
  }

  #toText(field: string, node: unknown): string {
    if (!isScalar(node)) this.#source.fail(node, `expected text in "${field}"`);
    this.#source.rejectTruncatedValue(field, node);
    // YAML joins the lines of such a value, so a comment would swallow the rules that follow it.
    if (field === "rules" && node.type !== "BLOCK_LITERAL" && this.#spansLines(node))
      this.#source.fail(node, 'write rules of several lines below "rules: |"');
    return String(node.value ?? "");
  }

  #spansLines({ range }: Scalar): boolean {
    return this.#text.slice(range?.[0], range?.[1]).includes("\n");
  }
}
