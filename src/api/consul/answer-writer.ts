import { STATUS_CODES } from "node:http";
import { type Clock, httpDate } from "../../lib/platform/index.ts";
import { type Answer, laidOut } from "./answer.ts";
import type { HttpContext } from "./context.ts";
import { zippedOnce } from "./gzip.ts";
import { formatHeaderLines } from "./header-value.ts";
import { KEPT_LISTS_BYTES } from "./limits.ts";

/** An answer as it goes out. A short body is part of `head`. */
export interface Written {
  readonly head: Buffer;
  readonly body: Uint8Array | undefined;
}

/** What the client has asked for. */
export interface Manner {
  readonly pretty: boolean;
  readonly zip: boolean;
}

/** A promise while a long text is compressed; `undefined` for a stream. */
type Made = Written | Promise<Written> | undefined;

/** Makes bytes of answers: once for all in a row who are answered the same, as those are who waited for one change. */
export class AnswerWriter {
  readonly #extraHeaders: string;
  readonly #date: HttpDate;
  #last: { readonly answer: Answer; readonly manner: Manner; readonly date: string; readonly made: Made } | undefined;

  constructor({ routeContext, responseOptions }: HttpContext) {
    this.#extraHeaders = formatHeaderLines(responseOptions.extraHeaders);
    this.#date = new HttpDate(routeContext.platform.clock);
  }

  /** Throws when the text cannot be made. */
  write(answer: Answer, manner: Manner): Made {
    const date = this.#date.text;
    const last = this.#last;
    const { pretty, zip } = manner;
    if (last?.date === date && last.manner.pretty === pretty && last.manner.zip === zip && isSame(last.answer, answer)) return last.made;
    const text = laidOut(answer, pretty);
    const made = this.#make(answer, text, zip);
    const isLong = (typeof text === "string" || text instanceof Uint8Array) && text.length > KEPT_LISTS_BYTES;
    this.#last = isLong ? undefined : { answer, manner, date, made }; // a long one would stay in memory until somebody asks again
    return made;
  }

  #make(answer: Answer, text: Answer["body"], zip: boolean): Made {
    if (text === undefined) return { head: this.#head(answer, 0, ""), body: undefined };
    if (typeof text !== "string" && !(text instanceof Uint8Array)) return undefined;
    if (zip) return this.#zipped(answer, text);
    if (text instanceof Uint8Array) return { head: this.#head(answer, text.length, ""), body: text };
    const bytes = Buffer.byteLength(text);
    if (bytes !== text.length) return { head: this.#head(answer, bytes, ""), body: Buffer.from(text) };
    return { head: Buffer.from(this.#headText(answer, bytes, "") + text, "latin1"), body: undefined };
  }

  #zipped(answer: Answer, text: string | Uint8Array): Made {
    const written = (body: Uint8Array | undefined): Written => ({ head: this.#head(answer, body?.length ?? 0, "gzip"), body });
    if (text.length === 0) return written(undefined);
    const zipped = zippedOnce(text);
    return zipped instanceof Promise ? zipped.then(written) : written(zipped);
  }

  #head(answer: Answer, bytes: number, encoding: string): Buffer {
    return Buffer.from(this.#headText(answer, bytes, encoding), "latin1");
  }

  #headText(answer: Answer, bytes: number, encoding: string): string {
    let head = `HTTP/1.1 ${answer.status} ${STATUS_CODES[answer.status] ?? "Unknown"}\r\n`;
    if (encoding !== "") head += `Content-Encoding: ${encoding}\r\n`;
    if (answer.contentType !== "") head += `Content-Type: ${answer.contentType}\r\n`;
    head += "Vary: Accept-Encoding\r\n";
    head += formatHeaderLines(answer.headers) + this.#extraHeaders;
    return `${head}Content-Length: ${bytes}\r\nDate: ${this.#date.text}\r\n\r\n`;
  }
}

function isSame(a: Answer, b: Answer): boolean {
  if (a === b) return true;
  if (a.body !== b.body || a.status !== b.status || a.contentType !== b.contentType || a.json !== b.json) return false;
  return a.headers.length === b.headers.length && a.headers.every((part, at) => part === b.headers[at]);
}

/** The `Date` header's text, made once a second. */
class HttpDate {
  readonly #clock: Clock;
  #text = "";
  #second = -1;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get text(): string {
    const now = this.#clock.wall();
    const second = Math.floor(now / 1000);
    if (second !== this.#second) {
      this.#second = second;
      this.#text = httpDate(now);
    }
    return this.#text;
  }
}
