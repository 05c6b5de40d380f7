import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { RECORD_TYPE } from "../../../../src/api/dns/codes.ts";
import { parseQueryName } from "../../../../src/api/dns/names.ts";

const parse = (name: string) => parseQueryName(name.split("."), RECORD_TYPE.SRV, "dc1");

describe("query names", () => {
  it("accepts the label dc after a datacenter", () => {
    for (const name of ["web.service.dc2", "n1.node.dc2", "q.query.dc2", "_web._tcp.dc2"]) {
      assert.notEqual(parse(name).kind, "invalid");
      assert.deepEqual(parse(`${name}.dc`), parse(name));
    }
  });

  it("rejects peers and partitions", () => {
    for (const name of ["web.service.other.peer", "web.service.a.ap.dc2.dc"])
      assert.equal(parse(name).kind, "invalid");
  });
});
