import { inNamespace } from "../../support/in-namespace.ts";
import { MINIO } from "../../support/s3-server.ts";
import { readCurrentPage } from "./page.ts";
import { defineRestoreDrills } from "./restore-drill.ts";

inNamespace("restore drills", { file: import.meta.url, tools: [MINIO] }, () =>
  defineRestoreDrills(readCurrentPage),
);
