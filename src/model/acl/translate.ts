import { type HclToken, hclTokens } from "../../lib/hcl/index.ts";
import { NAMED_RESOURCES, parseAclRules } from "./rules.ts";

/**
 * Translates legacy rules (before Consul 1.4, when every name was a prefix) to the current syntax,
 * formatted as Consul does. Drops comments. Throws `KvorumError` if the rules cannot be parsed.
 */
export function translateLegacyAclRules(text: string): string {
  parseAclRules(text);
  const lines: string[] = [];
  let depth = 0;
  let line = "";
  const end = (): void => {
    if (line.trim() !== "") lines.push(line);
    line = "";
  };
  const tokens = hclTokens(text);
  tokens.forEach((token, at) => {
    const begins =
      line.trim() === "" ||
      (startsSetting(token, tokens[at + 1], tokens[at - 1]) && tokens[at - 1]?.raw !== "=");
    if (token.raw === "}") {
      end();
      depth -= 1;
      line = `${"  ".repeat(depth)}}`;
      end();
    } else if (token.raw === "{") {
      line += " {";
      end();
      depth += 1;
    } else if (token.raw !== "" && token.raw !== ",") {
      if (begins) {
        end();
        if (depth === 0 && lines.length > 0) lines.push("");
        line = `${"  ".repeat(depth)}${depth === 0 ? toPrefixKeyword(token) : token.raw}`;
      } else line += ` ${token.raw}`;
    }
  });
  end();
  return lines.join("\n");
}

/** Returns true if the token is an identifier that starts the next setting. */
function startsSetting(
  token: HclToken,
  next: HclToken | undefined,
  before: HclToken | undefined,
): boolean {
  return /^[a-z_]/i.test(token.raw) && before?.raw !== "=" && /^["={]/.test(next?.raw ?? "");
}

function toPrefixKeyword(token: HclToken): string {
  const name = token.text.toLowerCase();
  return NAMED_RESOURCES.some((resource) => resource === name) ? `${name}_prefix` : token.raw;
}

/**
 * Converts legacy rules (HCL or JSON), in which every name is a prefix, to an equivalent policy in
 * JSON. Throws `KvorumError` if they cannot be parsed.
 */
export function convertLegacyRulesToPolicy(text: string): string {
  const { named, global: whole } = parseAclRules(text);
  const sections = NAMED_RESOURCES.map((resource) => {
    const rules = named.filter((rule) => rule.resource === resource);
    const blocks = rules.map(({ name, access, intentions }) => ({
      [name]: { policy: access, intentions },
    }));
    return [`${resource}_prefix`, blocks] as const;
  });
  return JSON.stringify({
    ...whole,
    ...Object.fromEntries(sections.filter(([, blocks]) => blocks.length > 0)),
  });
}
