import { posix } from "node:path";
import { createComposeError } from "../diagnostics.ts";
import type { YamlValue } from "../syntax/yaml.ts";
import {
  declareIgnoredKey,
  declareRejectedKey,
  formatSpellingSuggestion,
  structOf,
  withRequiredKey,
  type YamlDecodeContext,
  type YamlDecoder,
  type YamlDecoderResult,
} from "./decoders.ts";
import {
  booleanDecoder,
  byteSizeDecoder,
  fileModeDecoder,
  labelsDecoder,
  oneOf,
  stringDecoder,
} from "./scalars.ts";
import { getKeyLocation } from "./source-info.ts";

const PROPAGATIONS = ["private", "rprivate", "shared", "rshared", "slave", "rslave"];
/**
 * Short-syntax mount options that can be ignored, because they are the default or apply only to
 * Docker Desktop.
 */
const NEUTRAL_OPTIONS = ["", "rw", "consistent", "cached", "delegated", "default"];

const longMount = withRequiredKey(
  "target",
  structOf({
    type: oneOf("volume", "bind", "tmpfs", "image", "cluster", "npipe"),
    source: stringDecoder,
    target: stringDecoder,
    read_only: booleanDecoder,
    consistency: stringDecoder,
    bind: structOf({
      propagation: oneOf(...PROPAGATIONS),
      create_host_path: booleanDecoder,
      recursive: oneOf("enabled", "disabled", "writable", "readonly"),
      selinux: declareIgnoredKey("SELinux labels of mounts are not changed; use chcon on the node"),
    }),
    volume: structOf({ nocopy: booleanDecoder, subpath: stringDecoder, labels: labelsDecoder }),
    tmpfs: structOf({ size: byteSizeDecoder, mode: fileModeDecoder }),
    image: declareRejectedKey("images cannot be mounted"),
  }),
);
export type ComposeMount = YamlDecoderResult<typeof longMount>;

type TextValue = Extract<YamlValue, { readonly kind: "text" }>;
interface Fields {
  [key: string]: string | Fields;
}

/** Converts `[SOURCE:]TARGET[:OPTIONS]` to the fields of the long syntax. */
function parseShortSyntax(
  { text, at }: TextValue,
  { dialect, diagnostics }: YamlDecodeContext,
): Fields {
  const [source = "", target, options = "", ...more] = text.split(":");
  if (source === "" || target === "" || more.length > 0)
    throw createComposeError(at, `must be SOURCE:TARGET[:ro], not ${JSON.stringify(text)}`);
  if (target === undefined) return { type: "volume", target: source };
  const isBind = /^[./~]/.test(source);
  const bind: Fields = isBind && dialect === "compose" ? { create_host_path: "true" } : {};
  const fields: Fields = { type: isBind ? "bind" : "volume", source, target };
  for (const option of options.split(",")) {
    if (option === "ro") fields["read_only"] = "true";
    else if (option === "nocopy") fields["volume"] = { nocopy: "true" };
    // The engine gives every named volume the shared SELinux label.
    else if (option === "z" && !isBind) continue;
    else if (option === "z" || option === "Z") bind["selinux"] = option;
    else if (PROPAGATIONS.includes(option)) bind["propagation"] = option;
    else if (/^(read[-_]?only|r[o0]|r)$/i.test(option.trim()))
      throw createComposeError(at, `unknown option ${JSON.stringify(option)}; did you mean "ro"?`);
    else if (!NEUTRAL_OPTIONS.includes(option)) {
      const advice = formatSpellingSuggestion(option, ["nocopy", ...PROPAGATIONS]);
      diagnostics.warn(at, `ignoring the unknown option ${JSON.stringify(option)}${advice}`);
    }
  }
  return Object.keys(bind).length === 0 ? fields : { ...fields, bind };
}

function toYamlValue(fields: string | Fields, origin: TextValue): YamlValue {
  if (typeof fields === "string") return { ...origin, text: fields };
  const entries = Object.entries(fields).map(
    ([key, field]) => [key, toYamlValue(field, origin)] as const,
  );
  return { at: origin.at, kind: "map", entries: new Map(entries) };
}

/** Reads an item of a service's `volumes`, and makes the source of a bind mount absolute. */
export const mountDecoder: YamlDecoder<ComposeMount> = (value, context) => {
  const long = value.kind === "text" ? toYamlValue(parseShortSyntax(value, context), value) : value;
  const mount = longMount(long, context);
  const { type = "volume", source = "" } = mount;
  if (!mount.target.startsWith("/"))
    throw createComposeError(
      getKeyLocation(mount, "target"),
      `the target ${JSON.stringify(mount.target)} must be an absolute path`,
    );
  const target = context.dialect === "stack" ? mount.target : posix.resolve("/", mount.target);
  if (type !== "bind") return { ...mount, type, target };
  if (source === "") throw createComposeError(value.at, "a bind mount requires a source");
  // An uploaded project has no directory to resolve relative sources against. Leave them unchanged,
  // so that validation rejects them later.
  const isFinal = context.isUpload || (context.dialect === "compose" && source.startsWith("/"));
  return { ...mount, target, source: isFinal ? source : context.resolvePath(source) };
};
