import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LATEST_DATA_FORMAT_VERSION } from "../../src/cluster/storage/format.ts";
import { KVORUM_VERSION } from "../../src/model/index.ts";
import { readProjectFile } from "./files.ts";

/** The newest data format of each version. Never change the line of a finished version. */
const DATA_FORMATS: Readonly<Record<string, number>> = {
  "0.1.0": 4,
  "0.2.0": 5,
  "0.3.0": 6,
  "0.3.1": 6,
  "0.3.2": 6,
  "0.3.3": 6,
  "0.3.4": 6,
  "0.4.0": 9,
  "0.5.0": 10,
  "0.6.0": 11,
  "0.7.0": 11,
  "0.8.0": 11,
  "0.9.0": 12,
  "0.10.0": 13,
};

describe("the version", () => {
  it("rises when the data format does", () => {
    assert.equal(
      DATA_FORMATS[KVORUM_VERSION],
      LATEST_DATA_FORMAT_VERSION,
      `Data format ${LATEST_DATA_FORMAT_VERSION} needs a new version. Raise KVORUM_VERSION, and add it to DATA_FORMATS`,
    );
  });

  it("is that of the Helm chart and its image", () => {
    const chart = readProjectFile("packaging/helm/kvorum/Chart.yaml");
    assert.ok(chart.includes(`\nversion: ${KVORUM_VERSION}\nappVersion: ${KVORUM_VERSION}\n`));
  });

  it("has a section in the changelog", () => {
    assert.ok(readProjectFile("CHANGELOG.md").includes(`\n## ${KVORUM_VERSION}\n`));
  });
});
