import { request as plainRequest } from "node:http";
import { request as secureRequest } from "node:https";
import { ByteCollector } from "../base/byte-collector.ts";
import { KvorumError } from "../base/errors.ts";
import type { JsonValue } from "../base/json.ts";
import { parseJson } from "../base/json-parse.ts";

const TIMEOUT_MS = 10_000;
const MAX_BYTES = 1 << 20;

export interface Question {
  readonly url: string;
  /** PEM; empty: the authorities that Node trusts. */
  readonly authority: string;
  /** Shown as `Authorization: Bearer`; empty: none. */
  readonly bearer?: string;
  /** Sent by POST where it is there. */
  readonly body?: string;
}

/** Asks for JSON. Rejects with `unavailable` when there is none within ten seconds, or when the answer is not of status 200 or 201. */
export function askJson({ url, authority, bearer = "", body }: Question): Promise<JsonValue> {
  return new Promise((resolve, reject) => {
    const fail = (why: string, cause?: unknown): void => reject(new KvorumError("unavailable", `Cannot ask ${url}: ${why}`, { cause }));
    const headers = {
      accept: "application/json",
      ...(body === undefined ? {} : { "content-type": "application/json" }),
      ...(bearer === "" ? {} : { authorization: `Bearer ${bearer}` }),
    };
    const options = { method: body === undefined ? "GET" : "POST", headers, timeout: TIMEOUT_MS, ...(authority === "" ? {} : { ca: authority }) };
    const asking = (url.startsWith("https:") ? secureRequest : plainRequest)(url, options, (answer) => {
      const collected = new ByteCollector();
      answer.on("data", (chunk: Buffer) => {
        if (collected.size + chunk.length > MAX_BYTES) asking.destroy(new Error("the answer is too long"));
        else collected.add(chunk);
      });
      answer.on("end", () => {
        if (answer.statusCode !== 200 && answer.statusCode !== 201) return fail(`it answered ${answer.statusCode}`);
        try {
          resolve(parseJson(collected.take().toString("utf8")));
        } catch (error) {
          fail("its answer is no JSON", error);
        }
      });
    });
    asking.on("timeout", () => asking.destroy(new Error("no answer within ten seconds")));
    asking.on("error", (error) => fail(error.message, error));
    asking.end(body);
  });
}
