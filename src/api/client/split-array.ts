import { ByteCollector } from "../../lib/util/byte-collector.ts";
import { parseSingleJsonValue } from "../../lib/util/encoding/json-parse.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { isJsonArray, type JsonValue } from "../../lib/util/json.ts";
import { MAX_CLIENT_RESPONSE_BYTES } from "./limits.ts";

const [QUOTE, BACKSLASH, COMMA] = [0x22, 0x5c, 0x2c];
const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];

/**
 * Parses a JSON array of any size as it arrives, and yields its elements in batches. Throws if the
 * text is invalid or incomplete. An empty input and `null` have no elements.
 */
export async function* parseArrayInBatches(
  chunks: AsyncIterable<Buffer>,
  parse: (text: string) => JsonValue = parseSingleJsonValue,
): AsyncGenerator<readonly JsonValue[]> {
  const scanner = new ElementScanner();
  const pending = new ByteCollector();
  for await (const chunk of chunks) {
    const comma = scanner.findLastComma(chunk);
    pending.add(comma === -1 ? chunk : chunk.subarray(0, comma));
    if (pending.size > MAX_CLIENT_RESPONSE_BYTES)
      throw new KvorumError(
        "too-large",
        `A list element exceeds ${MAX_CLIENT_RESPONSE_BYTES} bytes`,
      );
    if (comma === -1) continue;
    yield toElements(parse(`${pending.take().toString()}]`));
    pending.add(Buffer.from("["));
    pending.add(chunk.subarray(comma + 1));
  }
  if (pending.size > 0) yield toElements(parse(pending.take().toString()));
}

function toElements(value: JsonValue): readonly JsonValue[] {
  return isJsonArray(value) ? value : [];
}

/** Finds the commas between the elements of the outermost array, across chunks. */
class ElementScanner {
  #depth = 0;
  #isInString = false;
  #isEscaped = false;

  /** Scans the next chunk and returns the offset of its last such comma, or -1. */
  findLastComma(chunk: Buffer): number {
    let comma = -1;
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at];
      if (this.#isEscaped) this.#isEscaped = false;
      else if (byte === QUOTE) this.#isInString = !this.#isInString;
      else if (this.#isInString) this.#isEscaped = byte === BACKSLASH;
      else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) this.#depth += 1;
      else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) this.#depth -= 1;
      else if (byte === COMMA && this.#depth === 1) comma = at;
    }
    return comma;
  }
}
