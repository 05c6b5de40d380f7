// Runs the drill of the previous release's recovery guide, which needs a namespace of its own.
import { inNamespace } from "../../support/in-namespace.ts";
import { MINIO } from "../../support/s3-server.ts";
import { defineRestoreDrills } from "../guides/restore-drill.ts";
import { defineUnlessUnchanged, readReleasedPage } from "./released-pages.ts";

defineUnlessUnchanged(["docs/guides/store-recovery.md"], () =>
  inNamespace("the released restore drill", { file: import.meta.url, tools: [MINIO] }, () =>
    defineRestoreDrills(readReleasedPage),
  ),
);
