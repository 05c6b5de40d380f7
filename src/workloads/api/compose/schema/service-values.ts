// Decoders for service settings with a custom syntax, such as `extra_hosts` and `devices`.
import { parseExposedPorts } from "../../../../model/workload/index.ts";
import { createComposeError } from "../diagnostics.ts";
import {
  formatSpellingSuggestion,
  listOf,
  mappingOf,
  oneOrMany,
  structOf,
  withRequiredKey,
  type YamlDecoder,
} from "./decoders.ts";
import { createScalarDecoder, integerDecoder, stringDecoder } from "./scalars.ts";

/** Reads host entries as `HOST=ADDRESS`. A host can have several addresses. */
export const extraHostsDecoder: YamlDecoder<readonly string[]> = (value, context) => {
  const format = (host: string, address: string): string =>
    `${host}=${address.replace(/^\[(.*)\]$/, "$1")}`;
  if (value.kind === "map")
    return Object.entries(mappingOf(oneOrMany(stringDecoder))(value, context)).flatMap(
      ([host, addresses]) => addresses.map((address) => format(host, address)),
    );
  const item = createScalarDecoder((text) => {
    const [host = "", address = ""] = text.split(text.includes("=") ? /=(.*)/s : /:(.*)/s);
    if (host === "" || address === "")
      throw new Error(`must be HOST=ADDRESS, not ${JSON.stringify(text)}`);
    return format(host, address);
  });
  return listOf(item)(value, context);
};

export const exposedPortDecoder = createScalarDecoder((text) => {
  if (parseExposedPorts(text).length === 0)
    throw new Error(`must be PORT[-PORT][/PROTOCOL], not ${JSON.stringify(text)}`);
  return text;
});

const softAndHard = withRequiredKey(
  "soft",
  structOf({ soft: integerDecoder, hard: integerDecoder }),
);

export const ulimitsDecoder = mappingOf((value, context) => {
  const { soft, hard = soft } =
    value.kind === "text" ? { soft: integerDecoder(value, context) } : softAndHard(value, context);
  return { soft, hard };
});

export const restartPolicyDecoder = createScalarDecoder((text) => {
  const words = ["no", "always", "unless-stopped", "on-failure"];
  if (text === "false" || text === "none") return "no";
  if (text === "" || words.includes(text) || /^on-failure:\d+$/.test(text)) return text;
  throw new Error(
    `${JSON.stringify(text)} is none of ${words.join(", ")}${formatSpellingSuggestion(text, words)}`,
  );
});

export const pullPolicyDecoder = createScalarDecoder((text) => {
  const words = ["always", "never", "missing", "if_not_present", "build", "daily", "weekly"];
  if (words.includes(text) || /^(refresh|every_(\d+[wdhms])+)$/.test(text)) return text;
  throw new Error(
    `${JSON.stringify(text)} is none of ${words.join(", ")}${formatSpellingSuggestion(text, words)}`,
  );
});

export interface ComposeDevice {
  readonly source: string;
  readonly target: string;
  readonly permissions: string;
}

const longDevice = withRequiredKey(
  "source",
  structOf({ source: stringDecoder, target: stringDecoder, permissions: stringDecoder }),
);

/** Reads `SOURCE[:TARGET][:PERMISSIONS]` or the long syntax. */
export const deviceDecoder: YamlDecoder<ComposeDevice> = (value, context) => {
  if (value.kind !== "text") {
    const { source, target = source, permissions = "rwm" } = longDevice(value, context);
    return { source, target, permissions };
  }
  const [, source, target = source, permissions = "rwm"] =
    /^(\/[^:]*)(?::(\/[^:]*))?(?::([rwm]{1,3}))?$/.exec(value.text) ?? [];
  if (source === undefined || target === undefined)
    throw createComposeError(value.at, "must be /SOURCE[:/TARGET][:rwm]");
  return { source, target, permissions };
};
