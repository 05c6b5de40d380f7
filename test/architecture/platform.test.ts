import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { listProjectFiles, omitTypeImports, parseImports, readProjectFile } from "./files.ts";

/** Ways to reach a private API, and the undocumented members that Node's types declare. */
const PRIVATE_APIS = [
  /[\w)\]?]\._[a-z]\w*/,
  /"_[a-z]\w*" in |\w\["_[a-z]\w*"\]|\{ (readonly )?_[a-z]\w*\??:/,
  /\b(setFlagsFromString|getOwnPropertySymbols|process\.binding|ts-expect-error|ts-ignore)\b/,
  /\b(httpAllowHalfOpen|shouldKeepAlive|chunkedEncoding|assignSocket)\b/,
  /\.listeners\(|\b(socket|server) as (\{|unknown)/,
];
const IO_MODULE =
  /^(node:)?(child_process|cluster|dgram|dns|fs|http|http2|https|net|tls|tty|worker_threads|koffi|level)(\/|$)/;
/** An import of only types and of helpers that perform no I/O. */
const PURE_IMPORT =
  /^import \{(\s*(type \w+( as \w+)?|isIP|isIPv4|isIPv6|BlockList|METHODS|STATUS_CODES|constants),?)+\s*\}[^;]*;/gm;

const sources = listProjectFiles().filter((path) => /^src\/.*\.(tsx?|[cm]js)$|^bin\//.test(path));

function findPrivateApis(source: string): readonly string[] {
  const code = source.replace(/^\s*\/?\*.*/gm, "");
  return PRIVATE_APIS.flatMap((pattern) => pattern.exec(code)?.[0] ?? []);
}

function importsIo(source: string): boolean {
  const specifiers = parseImports(omitTypeImports(source).replace(PURE_IMPORT, ""));
  return specifiers.some((specifier) => IO_MODULE.test(specifier));
}

describe("private APIs", () => {
  it("are used only in lib/platform/internals", () => {
    const uses = sources
      .filter((path) => !path.startsWith("src/lib/platform/internals/"))
      .flatMap((path) => findPrivateApis(readProjectFile(path)).map((use) => `${path}: ${use}`));
    assert.deepEqual(uses, []);
  });

  it("are detected in each form of access", () => {
    for (const use of ["a?._handle", 'a["_handle"]', '"_handle" in a', "const { _handle: b } = a"])
      assert.equal(findPrivateApis(use).length, 1, use);
  });
});

describe("direct I/O outside lib/platform", () => {
  const allowed =
    readProjectFile("test/architecture/direct-io.txt")
      .match(/^src\/.*/gm)
      ?.slice() ?? [];
  const actual = sources.filter(
    (path) => !path.startsWith("src/lib/platform/") && importsIo(readProjectFile(path)),
  );

  it("occurs only in the files of direct-io.txt", () => {
    assert.deepEqual(
      actual.filter((path) => !allowed.includes(path)),
      [],
    );
  });

  it("occurs in every file of direct-io.txt, so that the list shrinks with the code", () => {
    assert.deepEqual(
      allowed.filter((path) => !actual.includes(path)),
      [],
    );
  });

  it("is detected among imports of types and pure helpers", () => {
    assert.equal(importsIo('import { isIP, type Socket } from "node:net";'), false);
    assert.equal(importsIo('import { connect, isIP } from "node:net";'), true);
    assert.equal(importsIo('await import("node:fs/promises");'), true);
  });
});
