import { parseByteSize } from "../../../../lib/util/byte-size.ts";
import { requireDuration } from "../../../../lib/util/duration.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";
import { splitShellWords } from "../../../../lib/util/shell.ts";
import { createComposeError } from "../diagnostics.ts";
import {
  describeYamlKind,
  formatSpellingSuggestion,
  listOf,
  mappingOrList,
  shortOrLongSyntax,
  type YamlDecodeContext,
  type YamlDecoder,
} from "./decoders.ts";

export const stringDecoder: YamlDecoder<string> = (value) => {
  if (value.kind !== "text")
    throw createComposeError(value.at, `must be a string, not ${describeYamlKind(value)}`);
  return value.text;
};

export const stringListDecoder = listOf(stringDecoder);

/** Returns a reader that parses a string, and adds the source location to the parser's errors. */
export function createScalarDecoder<T>(
  parse: (text: string, context: YamlDecodeContext) => T,
): YamlDecoder<T> {
  return (value, context) => {
    const text = stringDecoder(value, context);
    try {
      return parse(text, context);
    } catch (error) {
      throw createComposeError(value.at, getErrorMessage(error));
    }
  };
}

/** Returns a reader that accepts one of the specified words, ignoring case. */
export function oneOf<W extends string>(...words: readonly W[]): YamlDecoder<W> {
  return createScalarDecoder((text) => {
    const word = words.find((each) => each === text.toLowerCase());
    if (word !== undefined) return word;
    throw new Error(
      `${JSON.stringify(text)} is none of ${words.join(", ")}${formatSpellingSuggestion(text, words)}`,
    );
  });
}

export const integerDecoder = createScalarDecoder((text) => {
  if (!/^[+-]?\d+$/.test(text) || !Number.isSafeInteger(Number(text)))
    throw new Error(`must be an integer, not ${JSON.stringify(text)}`);
  return Number(text);
});

export const nonNegativeIntegerDecoder: YamlDecoder<number> = (value, context) => {
  const count = integerDecoder(value, context);
  if (count < 0) throw createComposeError(value.at, "must not be negative");
  return count;
};

export const decimalDecoder = createScalarDecoder((text) => {
  if (text.trim() === "" || !Number.isFinite(Number(text)))
    throw new Error(`must be a number, not ${JSON.stringify(text)}`);
  return Number(text);
});

export const booleanDecoder = createScalarDecoder((text) => {
  if (/^(true|t|yes|y|on|1)$/i.test(text)) return true;
  if (/^(false|f|no|n|off|0)$/i.test(text)) return false;
  throw new Error(`must be true or false, not ${JSON.stringify(text)}`);
});

/** Reads a duration as nanoseconds. Accepts days and weeks in addition to Go's units. */
export const durationDecoder = createScalarDecoder((text) => {
  const inHours = text
    .replaceAll(" ", "")
    .replace(/([\d.]{1,20})([dw])/g, (_, n, unit) => `${Number(n) * (unit === "d" ? 24 : 168)}h`);
  const message = `must be a duration such as 1m30s, not ${JSON.stringify(text)}`;
  return Number(requireDuration(inHours, () => new Error(message)));
});

/** Reads a size as bytes. -1 means unlimited. */
export const byteSizeDecoder = createScalarDecoder((text) =>
  text === "-1" ? -1 : parseByteSize(text),
);

/**
 * Reads a file mode. `0440`, `0o440` and the string `"440"` are parsed as octal. A number without a
 * prefix, such as 288, is parsed as decimal.
 */
export const fileModeDecoder: YamlDecoder<number> = (value, context) => {
  const text = stringDecoder(value, context);
  const isQuoted = value.kind === "text" && value.isQuoted;
  const octal = (isQuoted ? /^(?:0o)?([0-7]+)$/ : /^0o?([0-7]+)$/).exec(text)?.[1];
  if (octal !== undefined) return Number.parseInt(octal, 8);
  if (/^\d+$/.test(text)) return Number(text);
  throw createComposeError(value.at, `must be a mode such as 0440, not ${JSON.stringify(text)}`);
};

/** Reads a path on the client's machine, and makes it absolute. */
export const hostPathDecoder = createScalarDecoder((text, context) => context.resolvePath(text));

/** Reads a command from a list of arguments, or from a string that is split using shell rules. */
export const commandDecoder = shortOrLongSyntax(
  createScalarDecoder(splitShellWords),
  stringListDecoder,
);

/** Reads a `NAME: value` mapping or a list of `NAME=value`. A bare name maps to null. */
export const keyValuePairsDecoder = mappingOrList<string | null>(
  (value, context) => (value.kind === "empty" ? null : stringDecoder(value, context)),
  (item) => item.split(/=(.*)/s),
);

/** Like `keyValuePairsDecoder`, but a bare name maps to an empty string. */
export const labelsDecoder = mappingOrList<string>(
  (value, context) => (value.kind === "empty" ? "" : stringDecoder(value, context)),
  (item) => item.split(/=(.*)/s),
);
