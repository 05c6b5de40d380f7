import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MAX_HEADER_BYTES } from "../../../../../../src/workloads/agent/network/ingress/limits.ts";
import { ResponseParser } from "../../../../../../src/workloads/agent/network/ingress/response-parser.ts";
import { createSeededRandom } from "../../../../../support/numbers.ts";

const OK = "HTTP/1.1 200 OK\r\n";
const CHUNKED = `${OK}Transfer-Encoding: chunked\r\n\r\n`;

/** Parses the chunks and then the end of the connection. Returns the status, body and outcome. */
function parse(chunks: readonly string[], method = "GET"): string {
  let [status, body, outcome] = [0, "", ""];
  const parser = new ResponseParser(method, {
    onHead: (head) => {
      status = head.status;
    },
    onBody: (chunk) => {
      body += chunk.toString("latin1");
    },
    onEnd: (isReusable) => {
      outcome = isReusable ? "reusable" : "closed";
    },
    onUpgrade: (head, rest) => {
      [status, body, outcome] = [head.status, rest.toString(), "upgraded"];
    },
  });
  for (const chunk of chunks)
    if (outcome === "" && !parser.push(Buffer.from(chunk, "latin1"))) return "invalid";
  if (outcome === "" && !parser.finish()) return "truncated";
  return `${status} [${body}] ${outcome}`;
}

const CASES: Readonly<Record<string, readonly [response: string, expected: string]>> = {
  "a body with a length": [`${OK}content-LENGTH:  2 \r\n\r\nhi`, "200 [hi] reusable"],
  "an empty body": [`${OK}Content-Length: 0\r\n\r\n`, "200 [] reusable"],
  "chunks with extensions and trailers": [
    `${CHUNKED}2;a=b\r\n\r\n\r\nA\r\n0123456789\r\n0\r\nSum: 1\r\n\r\n`,
    "200 [\r\n0123456789] reusable",
  ],
  "a body that ends with the connection": [`${OK}\r\nhi`, "200 [hi] closed"],
  "lines without carriage returns": ["HTTP/1.1 200\nContent-Length: 1\n\nx", "200 [x] reusable"],
  "interim responses": [
    `HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Hints\r\nContent-Length: 9\r\n\r\n${OK}\r\nx`,
    "200 [x] closed",
  ],
  "status 204": ["HTTP/1.1 204 No Content\r\n\r\n", "204 [] reusable"],
  "status 304 with a length": ["HTTP/1.1 304 \r\nContent-Length: 5\r\n\r\n", "304 [] reusable"],
  "Connection: close": [`${OK}Connection: a, Close\r\nContent-Length: 0\r\n\r\n`, "200 [] closed"],
  "HTTP/1.0": ["HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n", "200 [] closed"],
  "HTTP/1.0 with keep-alive": [
    "HTTP/1.0 200 OK\r\nConnection: Keep-Alive\r\nContent-Length: 0\r\n\r\n",
    "200 [] reusable",
  ],
  "a short body": [`${OK}Content-Length: 3\r\n\r\nhi`, "truncated"],
  "a missing last chunk": [`${CHUNKED}1\r\nx\r\n`, "truncated"],
  "another protocol": ["SSH-2.0-OpenSSH\r\n", "invalid"],
  "a status below 100": ["HTTP/1.1 099 Low\r\n\r\n", "invalid"],
  "two lengths": [`${OK}Content-Length: 1\r\nContent-Length: 2\r\n\r\nhi`, "invalid"],
  "a signed length": [`${OK}Content-Length: +2\r\n\r\nhi`, "invalid"],
  "both a length and chunks": [
    `${OK}Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n`,
    "invalid",
  ],
  "a transfer coding other than chunked": [
    `${OK}Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n`,
    "invalid",
  ],
  "a transfer coding in a header of its own": [
    `${OK}Transfer-Encoding: gzip\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n`,
    "invalid",
  ],
  "the identity coding": [`${OK}Transfer-Encoding: identity\r\n\r\nhi`, "200 [hi] closed"],
  "a space before the colon": [`${OK}A : b\r\n\r\nhi`, "200 [hi] closed"],
  "a space before the colon of a coding": [`${OK}Transfer-Encoding : chunked\r\n\r\n`, "invalid"],
  "a space before the colon of a length": [`${OK}Content-Length : 2\r\n\r\nhi`, "invalid"],
  "a folded header": [`${OK}A: b\r\n c\r\n\r\n`, "200 [] closed"],
  "a folded length": [`${OK}Content-Length: 1\r\n 2\r\n\r\nhi`, "invalid"],
  "a folded status line": [`${OK} A: b\r\n\r\n`, "invalid"],
  "a repeated length": [
    `${OK}Content-Length: 2\r\nContent-Length: 2\r\n\r\nhi`,
    "200 [hi] reusable",
  ],
  "a carriage return in a value": [`${OK}A: b\rC: d\r\n\r\n`, "invalid"],
  "a malformed chunk size": [`${CHUNKED}0x1\r\nx\r\n0\r\n\r\n`, "invalid"],
  "a chunk that exceeds its size": [`${CHUNKED}1\r\nxy\r\n0\r\n\r\n`, "invalid"],
};

type Random = (below: number) => number;

/** Text that resembles framing, for generated bodies and corruptions. */
const FRAGMENTS = ["\r\n", "\n", "\r", "0", "0\r\n\r\n", "f", ";", " ", "\0", "\xff", OK];

function pick(random: Random, choices: readonly string[]): string {
  return choices[random(choices.length)] ?? "";
}

function splitRandomly(random: Random, text: string): string[] {
  const chunks: string[] = [];
  for (let at = 0; at < text.length; ) {
    const end = at + 1 + random(20);
    chunks.push(text.slice(at, end));
    at = end;
  }
  return chunks;
}

/** Generates a valid response that is delimited by a length or by chunks. */
function generateResponse(random: Random): { readonly response: string; readonly body: string } {
  const body = Array.from({ length: random(20) }, () => pick(random, FRAGMENTS)).join("");
  const interim = "HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n".repeat(random(3));
  if (random(2) === 0)
    return { response: `${interim}${OK}Content-Length: ${body.length}\r\n\r\n${body}`, body };
  const chunks = splitRandomly(random, body).map(
    (chunk) => `${chunk.length.toString(16)}${pick(random, ["", " ", ';a="b"'])}\r\n${chunk}\r\n`,
  );
  const trailers = "Content-Length: 1\r\n".repeat(random(3));
  return { response: `${interim}${CHUNKED}${chunks.join("")}0\r\n${trailers}\r\n`, body };
}

describe("ResponseParser with generated responses", () => {
  function checkSeeds(check: (random: Random, message: string) => void): void {
    for (let seed = 1; seed <= 1_000; seed++) check(createSeededRandom(seed), `seed ${seed}`);
  }

  it("returns the exact body, wherever the data is split", () =>
    checkSeeds((random, message) => {
      const { response, body } = generateResponse(random);
      assert.equal(parse(splitRandomly(random, response)), `200 [${body}] reusable`, message);
    }));

  it("never accepts a truncated response", () =>
    checkSeeds((random, message) => {
      const { response } = generateResponse(random);
      const truncated = response.slice(0, random(response.length));
      assert.equal(parse(splitRandomly(random, truncated)), "truncated", message);
    }));

  it("never reuses a connection if extra data arrives with the response", () =>
    checkSeeds((random, message) => {
      const { response, body } = generateResponse(random);
      assert.equal(parse([response + pick(random, FRAGMENTS)]), `200 [${body}] closed`, message);
    }));

  it("parses a corrupted response in the same way, wherever the data is split", () =>
    checkSeeds((random, message) => {
      const { response } = generateResponse(random);
      const at = random(response.length);
      const corrupted = response.slice(0, at) + pick(random, FRAGMENTS) + response.slice(at + 1);
      // Reusability may differ, because the parser does not see extra data in later chunks.
      const parseBody = (chunks: string[]): string => parse(chunks).replace(/ \w+$/, "");
      assert.equal(parseBody(splitRandomly(random, corrupted)), parseBody([corrupted]), message);
    }));
});

describe("ResponseParser", () => {
  for (const [name, [response, expected]] of Object.entries(CASES))
    it(`handles ${name}, wherever the data is split`, () => {
      assert.equal(parse([...response]), expected);
      for (let at = 0; at < response.length; at++)
        assert.equal(parse([response.slice(0, at), response.slice(at)]), expected, `at ${at}`);
    });

  it("expects no body in the response to HEAD", () => {
    assert.equal(parse([`${OK}Content-Length: 5\r\n\r\n`], "HEAD"), "200 [] reusable");
    assert.equal(parse([CHUNKED], "HEAD"), "200 [] reusable");
  });

  it("marks a connection as not reusable when extra data follows the response", () => {
    assert.equal(parse([`${OK}Content-Length: 1\r\n\r\nx${OK}`]), "200 [x] closed");
  });

  it("passes the bytes after a 101 response to the upgrade handler", () => {
    assert.equal(parse(["HTTP/1.1 101 Switching\r\nUpgrade: a\r\n\r\nhi"]), "101 [hi] upgraded");
  });

  it("limits the size of headers and trailers, but not the number of chunks", () => {
    const lines = "A: b\r\n".repeat(MAX_HEADER_BYTES / 4);
    assert.equal(parse([OK, lines]), "invalid");
    assert.equal(parse([OK, "a".repeat(MAX_HEADER_BYTES)]), "invalid");
    assert.equal(parse([CHUNKED, "0\r\n", lines]), "invalid");
    const chunks = "1\r\nx\r\n".repeat(MAX_HEADER_BYTES / 4);
    assert.match(parse([CHUNKED, chunks, "0\r\n\r\n"]), /x\] reusable$/);
  });
});
