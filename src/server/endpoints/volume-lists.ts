// Sends the leader's lists of volumes and other objects in pages.
import { splitRows } from "../../lib/util/page-stream.ts";
import { acceptsPages, type MethodRequest, type MethodResponse } from "../../model/index.ts";
import type { PagedControlResult } from "../../model/workload/index.ts";
import type { OrchestratorService } from "../orchestrator-service.ts";
import type { ReadStreamLimiter } from "../reads/read-streams.ts";

/** A row takes about 500 bytes, so a page is near `READ_PAGE_BYTES`. */
const VOLUMES_PER_PAGE = 500;

interface VolumeListSources {
  readonly orchestrator: Pick<OrchestratorService, "query">;
  readonly streams: ReadStreamLimiter;
}

export async function listVolumes(
  { orchestrator, streams }: VolumeListSources,
  request: MethodRequest<"Volume.List">,
): Promise<MethodResponse<"Volume.List">> {
  const result = await orchestrator.query("Volume.List", request);
  if ("error" in result || !acceptsPages(request)) return result;
  const { value } = result;
  return paginate(streams, "Volume.List", value.volumes, (volumes) => ({ ...value, volumes }));
}

export async function listBackupStatuses(
  { orchestrator, streams }: VolumeListSources,
  request: MethodRequest<"Backup.Status">,
): Promise<MethodResponse<"Backup.Status">> {
  const result = await orchestrator.query("Backup.Status", request);
  if ("error" in result || !acceptsPages(request)) return result;
  return paginate(streams, "Backup.Status", result.value, (statuses) => statuses);
}

export async function summarizeObjects(
  { orchestrator, streams }: VolumeListSources,
  request: MethodRequest<"Workload.Summarize">,
): Promise<MethodResponse<"Workload.Summarize">> {
  const result = await orchestrator.query("Workload.Summarize", request);
  if ("error" in result || !acceptsPages(request)) return result;
  return paginate(streams, "Workload.Summarize", result.value, (rows) => rows);
}

export async function listApplications(
  { orchestrator, streams }: VolumeListSources,
  request: MethodRequest<"Application.List">,
): Promise<MethodResponse<"Application.List">> {
  const result = await orchestrator.query("Application.List", request);
  if ("error" in result || !acceptsPages(request)) return result;
  return paginate(streams, "Application.List", result.value, (rows) => rows);
}

export async function describeApplication(
  { orchestrator, streams }: VolumeListSources,
  request: MethodRequest<"Application.Describe">,
): Promise<MethodResponse<"Application.Describe">> {
  const result = await orchestrator.query("Application.Describe", request);
  if ("error" in result || !acceptsPages(request)) return result;
  const { value } = result;
  return paginate(
    streams,
    "Application.Describe",
    [...value.Services, ...value.Objects],
    (rows) => ({
      ...value,
      Services: rows.filter((row) => "Condition" in row),
      Objects: rows.filter((row) => "Type" in row),
    }),
  );
}

function paginate<Row, Page>(
  streams: ReadStreamLimiter,
  method: string,
  rows: readonly Row[],
  toPage: (rows: readonly Row[]) => Page,
): PagedControlResult<Page> {
  const value = toPage(rows.slice(0, VOLUMES_PER_PAGE));
  if (rows.length <= VOLUMES_PER_PAGE) return { value };
  function* produce(): Generator<Page> {
    for (const page of splitRows(rows.slice(VOLUMES_PER_PAGE), VOLUMES_PER_PAGE))
      yield toPage(page);
  }
  // The rows are summaries, so the stream holds no old version of the store.
  return { value, more: streams.open(method, produce, () => false) };
}
